package runfolder

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

// shortcutOf returns OUT/TEST, which leads to the latest run of a test. It is empty if the name leads out of the folder.
func shortcutOf(out, test string) string {
	name := filepath.Clean(regexp.MustCompile(`[^-./0-9A-Za-z]`).ReplaceAllString(test, "_"))
	if !filepath.IsLocal(name) || name == "." {
		return ""
	}
	return filepath.Join(out, name)
}

// link makes the shortcut lead to this run. It links the whole folder, because a search for reports does not follow such a link,
// and so finds each run once. A folder of that name, for example of subtests, stays.
//
// Errors are ignored, because the run is complete without a link, and some file systems have none.
func (f *Folder) link() {
	if f.shortcut == "" {
		return
	}
	if err := os.MkdirAll(filepath.Dir(f.shortcut), 0o755); err != nil {
		return
	}
	replaceLink(f.shortcut, f.Path)
}

// replaceLink makes path a link to target, unless a file or a folder is there. The link is relative, so that the folders may be
// moved together.
func replaceLink(path, target string) {
	if isTaken(path) {
		return
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return
	}
	target, err = filepath.EvalSymlinks(target)
	if err != nil {
		return
	}
	relative, err := filepath.Rel(dir, target)
	if err != nil {
		return
	}
	// Symlink cannot overwrite the old link, but Rename can.
	temporary := filepath.Join(dir, "."+rand.Text())
	if err := os.Symlink(relative, temporary); err != nil {
		return
	}
	if err := os.Rename(temporary, path); err != nil {
		_ = os.Remove(temporary)
	}
}

// isTaken reports whether something other than a link has this name.
func isTaken(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink == 0
}
