// Command gate decides in CI whether a change may be merged. It reads the reports of a test run, checks them against
// the rules given as flags, and writes a Markdown summary for the pull request:
//
//	runs=$(mktemp -d)
//	EFFECTONCE_OUT=$runs go test -count=1 ./...
//	go tool gate -promised NoLostEffect -require TestStore,TestDo "$runs"
//
// The flag -require takes the names of tests. The flag -promised takes invariants, which the comment of model.InvariantID explains.
// Each store's test must have checked them, and no test may allow or count the harm of one. A relay may repeat an event.
//
// A file in the repository can hold the rules (-policy). The reports of several machines that share a campaign are added up, if
// each of them had its own EFFECTONCE_SHARD.
//
// Flags come before the folders. The gate reads every report below them, so use a new folder for each run of the tests: a
// report of an earlier run still counts. Files that contradict each other are unusable, and a history that proves a
// violation is one, whatever the report beside it says.
//
// The summary begins with each file or rule that the command line has turned off. Each test's verdict and effect count follow, and
// the invariants that were checked. The details are folded. A terminal gets a line for each test and each finding instead.
//
// The gate refuses a partial pass and a skipped test. The flags -complete=false and -forbid-skips=false allow them. Even then, a
// skipped test satisfies neither -require nor a baseline, also if the folder has an earlier report of it.
//
// Exit codes:
//   - 0: every report passed
//   - 1: violated: a report has a violation, or a waiver or a risk that the rules forbid; or a promised invariant was given up or not checked
//   - 2: unusable: a report or a shard is missing or unreadable, files contradict each other, a flag or the policy file is wrong,
//     or a test was skipped
//   - 3: undecided: the checker reached a time limit
//   - 4: inconclusive: a run did too little, as a partial pass does, or its process died
//
// go tool passes the code on. go run turns every failure into 1.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/effectonce/effectonce/model/textfile"
)

func main() { os.Exit(int(run(os.Args[1:], os.Stdout, os.Stderr))) }

func run(args []string, stdout, stderr io.Writer) outcome {
	o, err := parse(args)
	if err != nil {
		// Also for -h, because exit code 0 would mean that all reports passed.
		complain(stderr, err)
		o.usage(stderr)
		return unusable
	}
	if o.policyFile != "" {
		file, err := readPolicyFile(o.policyFile, time.Now())
		if err != nil {
			complain(stderr, err)
			return unusable
		}
		o.policy.fillIn(file, o.isSet)
	}
	reports := readReports(o.paths)
	skipped := readSkips(o.paths, reports)
	inputs := mergeShards(reports)
	result := o.policy.judge(inputs, skipped)
	if o.baseline != "" {
		result.baseline = compare(o.baseline, inputs, skipped)
	}
	if o.failIfWorse {
		result.outcome = worse(result.outcome, result.baseline.outcome())
	}
	for _, problem := range slices.Concat(result.unusable, result.expired, result.forbiddenSkips) {
		complain(stderr, errors.New(problem))
	}
	if os.Getenv("GITHUB_ACTIONS") != "" {
		result.annotate(stderr)      // stdout may go to a file
		result.annotateSkips(stderr) // after the violations, because GitHub shows only ten errors
	}
	text := fitSummary(result.summary(forMarkdown).markdown(), maxSummary)
	printed := text
	if isTerminal(stdout) {
		printed = result.summary(forTerminal).plainText()
	}
	if _, err := io.WriteString(stdout, printed); err != nil {
		fmt.Fprintf(stderr, "gate: write summary: %v\n", err)
		result.outcome = worse(result.outcome, unusable)
	}
	if err := o.append(text); err != nil {
		fmt.Fprintf(stderr, "gate: -o: %v\n", err)
		result.outcome = worse(result.outcome, unusable)
	}
	return result.outcome.exitCode()
}

// isTerminal is false in CI, where a runner may record its log through a terminal.
func isTerminal(w io.Writer) bool {
	file, isFile := w.(*os.File)
	return isFile && os.Getenv("CI") == "" && term.IsTerminal(int(file.Fd()))
}

func complain(stderr io.Writer, err error) {
	fmt.Fprintf(stderr, "gate: %s\n", visible(textfile.Shorten(err).Error()))
}

type options struct {
	flags  *flag.FlagSet
	policy policy
	out    string
	paths  []string

	policyFile  string
	baseline    string
	failIfWorse bool
}

func (o *options) isSet(name string) bool {
	set := false
	o.flags.Visit(func(f *flag.Flag) { set = set || f.Name == name })
	return set
}

func parse(args []string) (*options, error) {
	flags := flag.NewFlagSet("gate", flag.ContinueOnError)
	flags.SetOutput(io.Discard) // run prints the error
	o := &options{flags: flags}
	flags.Func("require", "`TEST,...` that must have a report; a test with a Harness.Name goes by that name", list(&o.policy.require))
	flags.IntVar(&o.policy.minPlans, "min-plans", defaultMinPlans, "minimum number of distinct plans in each report; use 0 and -complete=false to accept the replay of one plan or history")
	flags.BoolVar(&o.policy.complete, "complete", true, "every pass must be complete; -complete=false allows a partial pass, and a replay")
	flags.BoolVar(&o.policy.forbidsSkips, "forbid-skips", true, "no test may be skipped; -forbid-skips=false allows that")
	flags.Func("forbid-risk", "`RISK,...` that no test may accept; also AtLeastOnce, a fact such as LosesOnCrash, or a stated line such as OneUser", list(&o.policy.forbidden))
	flags.Func("allow-waiver", "`INVARIANT,...` that a store may waive; all other waivers fail", list(&o.policy.allowed))
	flags.Func("promised", "`INVARIANT,...` that no test may give up, and that every store's test must check", list(&o.policy.promised))
	flags.StringVar(&o.policyFile, "policy", "", "`FILE` with these rules, one a line, such as \"require postgres\"; a flag replaces all lines of its name")
	flags.StringVar(&o.baseline, "baseline", "", "`DIR` with the reports of an earlier run; the summary says what got worse since")
	flags.BoolVar(&o.failIfWorse, "fail-if-worse", false, "fail if something got worse since the baseline, or if it cannot be read")
	flags.StringVar(&o.out, "o", "", "append the summary to this `FILE`, such as $GITHUB_STEP_SUMMARY")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	o.paths = flags.Args()
	o.policy.unused = unusedValues(flags, args)
	for _, p := range o.paths {
		if strings.HasPrefix(p, "-") {
			return o, fmt.Errorf("%s comes after a folder; put flags first", p)
		}
	}
	if len(o.paths) == 0 {
		return o, errors.New("name at least one folder or report")
	}
	if o.failIfWorse && o.baseline == "" {
		return o, errors.New("-fail-if-worse needs -baseline")
	}
	return o, o.policy.validate()
}

func (o *options) usage(to io.Writer) {
	fmt.Fprintln(to, "usage: gate [flags] DIR-or-report.json...")
	o.flags.SetOutput(to)
	o.flags.PrintDefaults()
	fmt.Fprintln(to, "exit code: 0 pass, 1 violated or not checked, 2 unusable, 3 undecided, 4 inconclusive")
}

// list parses a flag with names separated by commas. The flag may be repeated. An empty name is an error, because an
// unset variable in a CI script would otherwise turn the rule off.
func list(to *[]string) func(string) error {
	return func(value string) error {
		for name := range strings.SplitSeq(value, ",") {
			if name = strings.TrimSpace(name); name == "" {
				return errors.New("a name is empty")
			}
			*to = append(*to, name)
		}
		return nil
	}
}

// append keeps the old content of the file, because earlier steps of the workflow may have written their summary there.
func (o *options) append(text string) error {
	if o.out == "" {
		return nil
	}
	file, err := os.OpenFile(o.out, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		text = fitSummary(text, maxSummary-int(min(info.Size(), maxSummary)))
	}
	if _, err := file.WriteString(text); err != nil {
		file.Close()
		return err
	}
	return file.Close()
}
