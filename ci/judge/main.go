// Command judge judges recorded histories. It takes those of this kit, and those that a program in any language has written:
//
//	go run github.com/effectonce/effectonce/ci/judge history.txt
//
// README.md in this folder documents the format. If you build the command, its exit codes are those of the gate: 0 pass,
// 1 violated, 2 unusable, 3 undecided, 4 inconclusive. If several files have a problem, the lowest code wins.
package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/textfile"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// unusable is the verdict on a file that cannot be read.
const unusable checker.Verdict = "unusable"

// verdicts are in the order of their exit codes.
func verdicts() []checker.Verdict {
	return []checker.Verdict{checker.Pass, checker.Violated, unusable, checker.Undecided, checker.Inconclusive}
}

func run(paths []string, stdout, stderr io.Writer) (code int) {
	if len(paths) == 0 || slices.ContainsFunc(paths, func(p string) bool { return strings.HasPrefix(p, "-") }) {
		fmt.Fprintln(stderr, "usage: judge history.txt...")
		return slices.Index(verdicts(), unusable)
	}
	for _, path := range paths {
		verdict, err := judgeFile(path, stdout)
		if err != nil {
			fmt.Fprintf(stderr, "judge: %v\n", err)
		}
		if found := slices.Index(verdicts(), verdict); code == 0 || found > 0 && found < code {
			code = found
		}
	}
	return code
}

// judgeFile prints the verdict on one file. An error names the line that is wrong, and says what to do.
func judgeFile(path string, to io.Writer) (checker.Verdict, error) {
	text, err := textfile.ReadText(path)
	if err != nil {
		if at, found := errors.AsType[*fs.PathError](err); found {
			err = at.Err
		}
		return unusable, fmt.Errorf("%s: %w; name a file that holds a whole history", path, err)
	}
	r, err := judge.Text(text)
	if err != nil {
		return unusable, fmt.Errorf("%s; %s", place(path, err), advice(text))
	}
	if r.Verdict == checker.Pass && r.Counts.Operations == 0 {
		r.Verdict, r.Limit = checker.Inconclusive, "the history has no operation, so it shows nothing"
	}
	fmt.Fprintf(to, "%s: %s (operations: %d)\n", path, r.Verdict, r.Counts.Operations)
	for _, gap := range r.Gaps {
		fmt.Fprintf(to, "  not checked: %s\n", gap)
	}
	if r.Verdict != checker.Pass {
		_, err = fmt.Fprintf(to, "\n%s", r.Explain())
	}
	return r.Verdict, err
}

// place puts the file and the line in front of an error.
func place(path string, err error) string {
	if line, found := errors.AsType[*textfile.LineError](err); found {
		return fmt.Sprintf("%s:%d: %v", path, line.Line, line.Err)
	}
	return fmt.Sprintf("%s: %v", path, err)
}

// advice says what to do about a text that cannot be read.
func advice(text string) string {
	version := regexp.MustCompile(`(?m)^\s*effectonce (?:history|deliveries) (\d+)`).FindStringSubmatch(text)
	switch {
	case text == "":
		return "the program that should write the history has written nothing"
	case version != nil && version[1] != "1":
		return "this is format " + version[1] + ", and this command reads format 1; use the version of effectonce that wrote the file, or write it again"
	case !regexp.MustCompile(`(?m)^\s*end\s+\d+`).MatchString(text):
		return "a history ends with the line \"end\" and the number of operations; write or copy the whole file again"
	}
	return "the format is documented in ci/judge/README.md"
}
