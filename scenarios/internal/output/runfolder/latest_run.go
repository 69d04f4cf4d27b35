package runfolder

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

// shortcutOf returns OUT/TEST, where the first release left the files of a test. It is empty if the name leads out of the folder.
func shortcutOf(out, test string) string {
	name := filepath.Clean(regexp.MustCompile(`[^-./0-9A-Za-z]`).ReplaceAllString(test, "_"))
	if !filepath.IsLocal(name) || name == "." {
		return ""
	}
	return filepath.Join(out, name)
}

// link makes the shortcut lead to this run. It links the whole folder, because a search for reports does not follow such a link,
// and so finds each run once. If the shortcut is a folder, for example of subtests, it links each file.
//
// Errors are ignored, because the run is complete without a link, and some file systems have none.
func (f *Folder) link() {
	if f.shortcut == "" || os.MkdirAll(filepath.Dir(f.shortcut), 0o755) != nil {
		return
	}
	if info, err := os.Lstat(f.shortcut); err != nil || !info.IsDir() {
		replaceLink(f.shortcut, f.Path)
		return
	}
	if isTaken(filepath.Join(f.shortcut, "report.json")) {
		return // links beside it would be of another run
	}
	for _, name := range []string{"plan.txt", "history.txt", "distinct-plans.bin", "report.json"} {
		path, file := filepath.Join(f.shortcut, name), filepath.Join(f.Path, name)
		if _, err := os.Stat(file); err == nil {
			replaceLink(path, file)
		} else if !isTaken(path) {
			_ = os.Remove(path) // it is of an earlier run
		}
	}
}

// replaceLink replaces only a link. The new one is relative, so that the folders may be moved together.
func replaceLink(path, target string) {
	if isTaken(path) {
		return
	}
	from, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err == nil {
		target, err = filepath.EvalSymlinks(target)
	}
	if err == nil {
		target, err = filepath.Rel(from, target)
	}
	unfinished := filepath.Join(from, "."+rand.Text())
	if err == nil && os.Symlink(target, unfinished) == nil && os.Rename(unfinished, path) != nil {
		_ = os.Remove(unfinished)
	}
}

// isTaken reports whether something other than a link has this name.
func isTaken(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink == 0
}
