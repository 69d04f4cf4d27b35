// Package keptplan keeps failing plans in the testdata of the package under test. Later runs of the same test begin with them.
//
// A plan outlives changes of your code. For a handler, a loop or a relay, it names a request by number and by kind, as in
// request=6 sent=COMMIT-785c. The kit looks for the kind first, because the number can change: a new connection may send more
// requests than a used one. If your code no longer sends that kind, the kit goes by the number.
package keptplan

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/adapters/testrun"
	"github.com/effectonce/effectonce/model/textfile"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// File is a plan that was kept.
type File struct {
	Path string // from the folder of the package, in which go test runs
	Plan *plan.Plan
	text string
}

// extension ends the name of each plan. Other files in the folder may be notes.
const extension = ".txt"

// folderOf returns the folder of a test. A function has one of its own name, so that a person can rename the two together. Only a
// subtest needs more than that.
func folderOf(test string) string {
	name := test
	if !regexp.MustCompile(`^Test\w{0,100}$`).MatchString(test) {
		name = testrun.FolderName(test)
	}
	return filepath.Join("testdata", "effectonce", name)
}

// Read returns the plans that were kept for a test. Without a test there are none.
func Read(test string) ([]File, error) {
	dir := folderOf(test)
	if info, err := os.Stat(dir); test == "" || err != nil || !info.IsDir() {
		return nil, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("scenarios: read the kept plans: %w", err)
	}
	var files []File
	for _, e := range entries {
		if !strings.EqualFold(filepath.Ext(e.Name()), extension) || strings.HasPrefix(e.Name(), "._") { // macOS keeps metadata in ._NAME
			continue
		}
		path := filepath.Join(dir, e.Name())
		text, err := textfile.ReadText(path)
		if err != nil {
			return nil, fmt.Errorf("scenarios: read the kept plan %s: %w", path, err)
		}
		p, err := plan.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("scenarios: the kept plan %s cannot be read: %w; correct the file, or delete it", path, err)
		}
		files = append(files, File{path, p, text})
	}
	return files, nil
}

// Misplaced is the error for a plan that cannot run in this test, because of one of its lines.
func (f *File) Misplaced(line, why string) error {
	before, _, _ := strings.Cut(f.text, line)
	return fmt.Errorf("scenarios: the kept plan %s cannot run in this test: line %d, %q: %s; delete the file, or move it to the folder of its test",
		f.Path, strings.Count(before, "\n")+1, line, why)
}

// smallPlan is how many steps a person can still follow.
const smallPlan = 20

// IsSmall reports whether a kept plan is so short that there is no need to shrink it.
func (f *File) IsSmall() bool { return f.Plan != nil && len(f.Plan.Steps) <= smallPlan }
