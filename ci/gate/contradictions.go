package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/textfile"
)

// The files that a run leaves beside its report. The report contains their text, too.
const (
	planFile    = "plan.txt"
	historyFile = "history.txt"
)

// contradictions returns what the files of a report's folder say against it: files of another run, and histories of
// violations that it does not report.
func contradictions(in *input) []input {
	r, dir, name := &in.report, filepath.Dir(in.path), filepath.Base(in.path)
	var found []input
	if in.err == nil && r.Verdict == checker.Pass && r.History != "" {
		found = judgeHistory(in.path, r.History)
	}
	if name != reportFile && name != historyFile {
		return found
	}
	for _, f := range []struct{ name, reported string }{{planFile, r.Plan}, {historyFile, r.History}} {
		path := filepath.Join(dir, f.name)
		text, err := textfile.ReadText(path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && in.err == nil && slices.Equal(content(text), content(f.reported)) {
			continue // a report may also be read alone
		}
		if err == nil && f.name == historyFile {
			found = append(found, judgeHistory(path, text)...)
		}
		if in.err == nil {
			found = append(found, input{path: path, err: errors.New("this file and the report beside it are of different runs")})
		}
	}
	return found
}

// judgeHistory returns an input for a history that does not pass. That settles it, whatever a report says.
func judgeHistory(path, text string) []input {
	r, err := judge.Text(text)
	switch {
	case err != nil:
		return []input{{path: path, err: fmt.Errorf("the history cannot be read: %w", err)}}
	case r.Verdict != checker.Pass:
		return []input{{path: path, report: r}}
	}
	return nil
}

// content leaves out what an editor or a checkout may have changed.
func content(text string) (lines []string) {
	for _, line := range textfile.Lines(text) {
		lines = append(lines, line)
	}
	return lines
}
