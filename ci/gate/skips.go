package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/adapters/testrun"
	"github.com/effectonce/effectonce/model/textfile"
)

// skip is the file that a skipped test leaves in OUT/IMPORT-PATH/TEST. The test's next run removes it, so it is newer than each
// report of that test in the same OUT.
type skip struct {
	testrun.Skip
	packageFolder string // OUT/IMPORT-PATH, without links
}

// skips is what the skip files of a run say.
type skips struct {
	tests      []skip
	unreadable []string // files, with the reason
}

// readSkips reads the skip files below the paths, and marks each report that is older than a skip of its test.
func readSkips(paths []string, reports []input) skips {
	var found skips
	seen := map[string]bool{}
	for _, path := range skipFiles(slices.Concat(paths, foldersBehindShortcuts(reports))) {
		resolved := resolve(path)
		if seen[resolved] {
			continue
		}
		seen[resolved] = true
		s, err := loadSkip(path)
		if err != nil {
			found.unreadable = append(found.unreadable, fmt.Sprintf("%s: %v; delete the file, and run its test again", path, err))
			continue
		}
		s.packageFolder = filepath.Dir(filepath.Dir(resolved))
		found.tests = append(found.tests, s)
	}
	for i := range reports {
		in := &reports[i]
		in.isOutdated = slices.ContainsFunc(found.tests, func(s skip) bool { return s.outdates(in) })
	}
	return found
}

// foldersBehindShortcuts returns the test's own folder for each report that was read through the link OUT/TEST. That link leads to
// the latest run, so a later skip is outside of it.
func foldersBehindShortcuts(reports []input) (folders []string) {
	for i := range reports {
		in := &reports[i]
		run, isInRunFolder := in.runFolder()
		resolved := filepath.Dir(resolve(in.path))
		if !isInRunFolder && filepath.Base(resolved) == filepath.Base(run) {
			folders = append(folders, filepath.Dir(resolved))
		}
	}
	return folders
}

// skipFiles ignores a folder that it cannot read, because readReports complains about it.
func skipFiles(folders []string) (files []string) {
	skipName := regexp.MustCompile(`^effectonce-skip(-\d+-of-\d+)?\.json$`)
	for _, dir := range folders {
		fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && skipName.MatchString(d.Name()) {
				files = append(files, filepath.Join(dir, filepath.FromSlash(name)))
			}
			return nil
		})
	}
	return files
}

// resolve returns the absolute path without links, as far as that is possible.
func resolve(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return path
}

func loadSkip(path string) (skip, error) {
	text, err := textfile.ReadText(path)
	if err != nil {
		return skip{}, withoutPath(err)
	}
	var head struct {
		Format string `json:"format"`
	}
	if err := json.Unmarshal([]byte(text), &head); err != nil {
		return skip{}, fmt.Errorf("not a skip file, or incomplete: %w", err)
	}
	if head.Format != testrun.SkipFormat {
		return skip{}, fmt.Errorf("the file has the format %.80q, but this gate reads %q", head.Format, testrun.SkipFormat)
	}
	var s skip
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil {
		return skip{}, fmt.Errorf("not a skip file: %w", err)
	}
	if s.Test == "" {
		return skip{}, errors.New("the skip file names no test")
	}
	return s, nil
}

// outdates reports whether a report is from an earlier run than the skip. A report in another OUT stays valid, because another
// job wrote it.
func (s *skip) outdates(in *input) bool {
	if !s.covers(testOf(&in.report)) {
		return false
	}
	run := filepath.Dir(resolve(in.path))
	return filepath.Dir(filepath.Dir(run)) == s.packageFolder && !slices.Contains(s.Runs, filepath.Base(run))
}

// covers reports whether this is the skipped test, or one of its subtests.
func (s *skip) covers(of sameTest) bool {
	if of.importPath != "" && of.importPath != s.Package { // older reports name no package
		return false
	}
	return of.test == s.Test || strings.HasPrefix(of.test, s.Test+"/")
}

// cover reports whether a skip file covers the test.
func (s *skips) cover(of sameTest) bool {
	return slices.ContainsFunc(s.tests, func(skipped skip) bool { return skipped.covers(of) })
}

// name returns the test and its shard as plain text. The caller escapes it for Markdown.
func (s *skip) name() string {
	name := sameTest{importPath: s.Package, test: s.Test}.String()
	if s.Shard != "" {
		name += ", shard " + s.Shard
	}
	return name
}

// markdown returns a line for each skipped test.
func (s *skips) markdown() (lines []string) {
	for i := range s.tests {
		lines = append(lines, inlineCode(s.tests[i].name())+": "+inlineCode(s.tests[i].Reason))
	}
	return lines
}
