package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/textfile"
)

// reportFile is the name of the reports in a folder. A report given by its own path can have any name.
const reportFile = "report.json"

// input is one report, or the error from reading it.
type input struct {
	path    string
	report  checker.Report
	running []string // the plans that ran when the process died
	err     error

	isOutdated bool // its test was skipped later

	shards int     // how many of them the report adds up; 0: it is that of one run
	failed []input // the shards that did not pass
}

// readReports reads all reports in these folders. It reads each report once, even if the folders overlap.
func readReports(paths []string) []input {
	var all [][]input // each report, with what contradicts it
	seen := map[string]bool{}
	add := func(in input) {
		if absolute, err := filepath.Abs(in.path); err == nil && in.err == nil {
			if seen[absolute] {
				return
			}
			seen[absolute] = true
		}
		if in.err == nil {
			if in.report, in.err = load(in.path); in.err == nil {
				in.err = readHashes(in.path, &in.report)
			}
			in.running = runningPlans(filepath.Dir(in.path))
		}
		all = append(all, append([]input{in}, contradictions(&in)...))
	}
	for _, p := range paths {
		info, err := os.Stat(p)
		switch {
		case err != nil:
			add(input{path: p, err: withoutPath(err)})
		case !info.IsDir():
			add(input{path: p})
		default:
			addFolder(p, add)
		}
	}
	return withoutShortcuts(all)
}

// withoutShortcuts leaves out OUT/TEST if the run that it leads to was read, too. An upload turns that link into a copy, and a
// download of several uploads may mix the files of their copies.
func withoutShortcuts(all [][]input) (kept []input) {
	originals := map[string]checker.Verdict{}
	for _, read := range all {
		if run, isThere := read[0].runFolder(); isThere {
			originals[run] = read[0].report.Verdict
		}
	}
	for _, read := range all {
		run, isThere := read[0].runFolder()
		if verdict, found := originals[run]; isThere || !found || verdict != read[0].report.Verdict {
			kept = append(kept, read...)
		}
	}
	return kept
}

// runFolder returns the folder that the run wrote, and whether the report was read from a folder of that random name.
func (in *input) runFolder() (folder string, isThere bool) {
	if len(in.report.Files) == 0 {
		return "", true
	}
	folder = filepath.Dir(in.report.Files[0])
	return folder, filepath.Base(folder) == filepath.Base(filepath.Dir(in.path))
}

// addFolder adds every report in a folder. A folder without a report is an error, because an empty run must not pass.
func addFolder(dir string, add func(input)) {
	found := false
	// DirFS, because filepath.WalkDir does not follow a symbolic link.
	fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		path := filepath.Join(dir, filepath.FromSlash(name))
		switch {
		case err != nil:
			found = true
			add(input{path: path, err: withoutPath(err)})
			return fs.SkipDir
		case !d.IsDir() && d.Name() == reportFile:
			found = true
			add(input{path: path})
		case !d.IsDir() && (d.Name() == historyFile || d.Name() == planFile) && !exists(filepath.Join(filepath.Dir(path), reportFile)):
			found = true
			add(input{path: path, err: errors.New("a run without a " + reportFile)})
		}
		return nil
	})
	if !found {
		add(input{path: dir, err: errors.New("the folder has no " + reportFile)})
	}
}

func load(path string) (checker.Report, error) {
	text, err := textfile.ReadText(path)
	if err != nil {
		return checker.Report{}, withoutPath(err)
	}
	return decode([]byte(text))
}

// runningPlans reads which plans ran when the process of a run died.
func runningPlans(dir string) []string {
	var plans []string
	entries, _ := os.ReadDir(dir) // what cannot be read was reported before
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "running-plan-") {
			continue
		}
		if text, err := textfile.ReadText(filepath.Join(dir, e.Name())); err == nil {
			plans = append(plans, strings.TrimSpace(text))
		}
	}
	return plans
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// decode rejects unknown fields. It checks the schema number first, because a newer schema may use the same field with
// another meaning.
func decode(text []byte) (checker.Report, error) {
	var head struct {
		Schema *int `json:"schema"`
	}
	if err := json.Unmarshal(text, &head); err != nil {
		return checker.Report{}, fmt.Errorf("not valid JSON, or incomplete: %w", err)
	}
	switch {
	case head.Schema == nil:
		return checker.Report{}, errors.New("not a report: it has no schema number")
	case *head.Schema != checker.Schema:
		return checker.Report{}, fmt.Errorf("the report has schema %d, but this gate reads %d; use the gate of the version that wrote the report", *head.Schema, checker.Schema)
	}
	var r checker.Report
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&r); err != nil {
		return checker.Report{}, fmt.Errorf("not a report of schema %d: %w", checker.Schema, err)
	}
	r.Upgrade()
	return r, checkConsistency(&r)
}

// checkConsistency returns an error if a report contradicts itself, because then its verdict cannot be trusted. A
// violation always counts.
func checkConsistency(r *checker.Report) error {
	c, e := r.Counts, r.Effects
	if r.Shard != "" && !regexp.MustCompile(`^[1-9][0-9]{0,4}/[1-9][0-9]{0,4}$`).MatchString(r.Shard) {
		return fmt.Errorf("the shard is %q instead of two numbers such as 2/8", r.Shard)
	}
	switch r.Verdict {
	case checker.Pass, checker.Undecided, checker.Inconclusive, checker.Violated:
	default:
		return fmt.Errorf("unknown verdict %q", r.Verdict)
	}
	switch {
	case r.Store == "":
		return errors.New("the report names no store")
	case r.Verdict == checker.Violated:
		return nil
	case r.Verdict == checker.Pass && (len(r.Reasons) > 0 || len(r.MissedSituations) > 0 || r.Limit != ""):
		return errors.New("the verdict is pass, but the report lists a violation, a missed situation or a limit")
	case r.Verdict == checker.Pass && slices.ContainsFunc(r.Matrix, func(c checker.MatrixCell) bool { return c.Guaranteed && c.Lost+c.Repeated > 0 }):
		return errors.New("the verdict is pass, but guaranteed effects were lost or repeated")
	case len(r.Reasons) > 0:
		return fmt.Errorf("the verdict is %s, but the report lists a violation", r.Verdict)
	case min(c.Plans, c.Distinct, c.Operations, c.Takeovers, c.Faults, e.None, e.Once, e.More) < 0:
		return errors.New("a count is negative")
	case c.Distinct > c.Plans:
		return fmt.Errorf("%d distinct plans, but only %d plans", c.Distinct, c.Plans)
	}
	return nil
}

// withoutPath removes the file name from an error, because the summary prints it anyway.
func withoutPath(err error) error {
	if at, found := errors.AsType[*fs.PathError](err); found {
		return at.Err
	}
	return err
}
