package testrun

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model/textfile"
)

// SkipFormat must change with the fields of [Skip], because the gate refuses a field that it does not know.
const SkipFormat = "effectonce skip 1"

// Skip is the content of a skip file.
type Skip struct {
	Format  string    `json:"format"`
	Test    string    `json:"test"`
	Package string    `json:"package"`
	Shard   string    `json:"shard,omitempty"`
	Reason  string    `json:"reason"`
	Time    time.Time `json:"time"`
	// Runs names the folders of the reports that the test or its subtests wrote before the skip, in the same process.
	Runs []string `json:"runs,omitempty"`
}

// ownRuns has the name of the test for each run folder that this process has made.
var ownRuns sync.Map

// Test is the part of testing.TB that RecordSkip uses.
type Test interface {
	Helper()
	Name() string
	Cleanup(func())
	Skipped() bool
	Failed() bool
	Errorf(format string, args ...any)
}

// RecordSkip leaves a skip file below EFFECTONCE_OUT. A reason says that the test ends without its server, as a skip or as a failure.
// Without a reason, the file is written only if the test skips itself; package testing does not reveal the text of t.Skip.
// If the test passes, the file of an earlier skip is removed. Of several calls in one test, the last one gives the reason.
func RecordSkip(t Test, reason string) {
	t.Helper()
	out := os.Getenv("EFFECTONCE_OUT")
	if out == "" {
		return
	}
	out, importPath, err := Locate(out, true)
	if err != nil {
		t.Errorf("effectonce: find EFFECTONCE_OUT: %v", err)
		return
	}
	lacksServer := reason != ""
	if !lacksServer {
		reason = "the test called t.Skip; go test -v shows why"
	}
	s := Skip{Format: SkipFormat, Test: t.Name(), Package: importPath, Reason: hideSecrets(reason), Time: time.Now().UTC()}
	if number, total := shard(); total > 0 {
		s.Shard = fmt.Sprintf("%d/%d", number, total)
	}
	path := skipPath(out, importPath, t.Name())
	t.Cleanup(func() {
		t.Helper()
		switch {
		case lacksServer || t.Skipped():
			s.Runs = runsOf(t.Name())
			if err := s.write(path); err != nil {
				t.Errorf("effectonce: the gate will miss that this test was skipped: %v; set EFFECTONCE_OUT to a writable folder", err)
			}
		case !t.Failed(): // a failed test may have left no report, and an older one must not count in its place
			if err := removeSkip(path); err != nil {
				t.Errorf("effectonce: %v", err)
			}
		}
	})
}

// RecordRun says that the test has a new report in the folder run. It removes the file of an earlier skip. The report also stays
// valid if the test goes on and is then skipped.
func RecordRun(out, importPath, test, run string) error {
	ownRuns.Store(filepath.Base(run), test)
	return removeSkip(skipPath(out, importPath, test))
}

// runsOf returns the run folders of the test and of its subtests.
func runsOf(test string) (runs []string) {
	for run, owner := range ownRuns.Range {
		if strings.HasPrefix(owner.(string)+"/", test+"/") {
			runs = append(runs, run.(string))
		}
	}
	slices.Sort(runs)
	return runs
}

// skipPath is beside the runs of the test. Each shard has its own file, because shards may share a volume.
func skipPath(out, importPath, test string) string {
	name := "effectonce-skip.json"
	if number, total := shard(); total > 0 {
		name = fmt.Sprintf("effectonce-skip-%d-of-%d.json", number, total)
	}
	return filepath.Join(Folder(out, importPath, test), name)
}

// shard reads EFFECTONCE_SHARD. A wrong value counts as none here, and is refused by the first test that runs.
func shard() (number, total int) {
	_, err := fmt.Sscanf(os.Getenv("EFFECTONCE_SHARD"), "%d/%d", &number, &total)
	if err != nil || number < 1 || number > total {
		return 0, 0
	}
	return number, total
}

// write renames a temporary file, so that a crash cannot leave half a file.
func (s Skip) write(path string) error {
	if s.isOlderThan(path) {
		return nil // cleanups run in reverse order, so a later call of RecordSkip has written its reason
	}
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return textfile.Write(path, append(text, '\n'))
}

func (s Skip) isOlderThan(path string) bool {
	text, err := os.ReadFile(path)
	if err != nil {
		return false
	}
	var written Skip
	if err := json.Unmarshal(text, &written); err != nil {
		return false
	}
	return !written.Time.Before(s.Time)
}

func removeSkip(path string) error {
	if _, err := os.Lstat(path); err != nil {
		return nil // also if a parent is no folder, which os.Remove reports as another error
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove the file of an earlier skip: %w", err)
	}
	return nil
}
