package server

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// SearchPath returns the folders in PATH, then the usual ones. Services are often outside of a user's PATH.
func SearchPath(o Options, usual ...string) []string {
	if o.folders != nil {
		return o.folders
	}
	var dirs []string
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if filepath.IsAbs(dir) { // the server runs in another folder, where a relative path would name another program
			dirs = append(dirs, dir)
		}
	}
	return append(dirs, usual...)
}

// Homebrew returns the folders that match the patterns below Homebrew's prefix. A formula with a version, such as postgresql@17, is
// not linked into PATH.
func Homebrew(patterns ...string) (folders []string) {
	for _, prefix := range []string{os.Getenv("HOMEBREW_PREFIX"), "/opt/homebrew", "/usr/local"} {
		if !filepath.IsAbs(prefix) {
			continue
		}
		for _, pattern := range patterns {
			folders = append(folders, NewestFirst(filepath.Join(prefix, pattern))...)
		}
	}
	return folders
}

// NewestFirst returns the folders that match a pattern, ordered by the version at the end of their parent's name.
func NewestFirst(pattern string) []string {
	folders, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
	version := func(folder string) float64 {
		parent := filepath.Base(filepath.Dir(folder))
		suffix := parent[strings.LastIndexAny(parent, "@-")+1:]
		v, _ := strconv.ParseFloat(suffix, 64) // 0, the lowest version, if it is not a number
		return v
	}
	slices.SortStableFunc(folders, func(a, b string) int { return cmp.Compare(version(b), version(a)) })
	return folders
}

// FindProgram returns the path of a server binary, or an empty string.
func FindProgram(o Options, name string) string {
	usual := Homebrew("bin", "opt/mariadb*/bin", "opt/redis*/bin")
	usual = append(usual, "/usr/local/bin", "/usr/bin", "/usr/local/sbin", "/usr/sbin")
	for _, dir := range SearchPath(o, usual...) {
		if path := filepath.Join(dir, name); IsExecutable(path) {
			return path
		}
	}
	return ""
}

// IsExecutable reports whether the file exists and may be run.
func IsExecutable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0
}
