package testrun

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"golang.org/x/mod/modfile"
)

// Locate finds out which package runs, and where a relative out is. go test runs each package in the package's own folder,
// but the reports of all packages belong together. So a relative out counts from the module's root there. In a program it
// counts from the working directory. inTest says that the program is a test binary.
func Locate(out string, inTest bool) (absoluteOut, importPath string, err error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", "", fmt.Errorf("the working directory: %w", err)
	}
	info, _ := debug.ReadBuildInfo()
	importPath = packageOf(info, inTest, dir)
	if out == "" || filepath.IsAbs(out) {
		return out, importPath, nil
	}
	if inTest {
		dir = moduleRoot(dir)
	}
	return filepath.Join(dir, out), importPath, nil
}

// moduleRoot is the nearest folder above dir that has a go.mod, or else dir.
func moduleRoot(dir string) string {
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "go.mod")); err == nil {
			return at
		}
		if at == filepath.Dir(at) {
			return dir
		}
	}
}

// namedFiles is the import path that go gives to files on its command line.
const namedFiles = "command-line-arguments"

// packageOf is the import path of the package under test, or of the program. The caller's own package will not do: a test
// may call the kit from a helper in another one.
func packageOf(info *debug.BuildInfo, inTest bool, dir string) string {
	if info == nil || info.Path == "" { // built by another tool than go
		return packageOfStack()
	}
	if !inTest {
		return info.Path
	}
	found := strings.TrimSuffix(info.Path, ".test")
	root := moduleRoot(dir)
	below, err := filepath.Rel(root, dir)
	module := modulePath(root)
	if found == namedFiles && module != "" && err == nil {
		return path.Join(module, filepath.ToSlash(below))
	}
	return found
}

// modulePath is the path that a folder's go.mod declares; empty: there is none.
func modulePath(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, "go.mod")) // a missing file declares none
	return modfile.ModulePath(text)
}

// packageOfStack is the package of the outermost function that is not part of Go itself.
func packageOfStack() string {
	const maxFrames = 200
	pcs := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	outermost := ""
	for {
		frame, more := frames.Next()
		name := packageOfFunction(frame.Function)
		if name != "testing" && name != "runtime" && name != "" {
			outermost = name
		}
		if !more {
			return outermost
		}
	}
}

// packageOfFunction returns the import path in a function's full name. An external test counts as the package that it tests.
func packageOfFunction(function string) string {
	folder, last := path.Split(function)
	name, _, _ := strings.Cut(last, ".")
	importPath := folder + strings.TrimSuffix(name, "_test")
	return strings.ReplaceAll(importPath, "%2e", ".") // the linker escapes the dots of the last element
}
