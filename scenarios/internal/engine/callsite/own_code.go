package callsite

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"golang.org/x/mod/modfile"
)

// This file tells the user's code from the rest by where a file lies, so it knows no driver and no ORM by name.

// ownLines leaves out the standard library, dependencies, generated code and the kit. On the way to a wrapper's work it also notes
// the lines of the test's adapter.
func (r *Recorder) ownLines(stack []uintptr) (lines Callers) {
	frames := runtime.CallersFrames(stack)
	leadsToWork := false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name := r.nameOf(frame.File)
		if name == "" {
			leadsToWork = leadsToWork || isWork(frame.Function)
			continue
		}
		line := fmt.Sprintf("%s:%d", name, frame.Line)
		if leadsToWork {
			r.noteIfAdapter(line, frame)
		}
		lines = append(lines, line)
	}
	return lines
}

// nameOf returns the path of a file in its repository; empty: the user has not written it.
func (r *Recorder) nameOf(file string) string {
	if name, isKnown := r.files.Load(file); isKnown {
		return name.(string)
	}
	name := ""
	if onDisk, isOwn := r.layout().find(file); isOwn && !isGenerated(onDisk) {
		name = inRepository(onDisk)
	}
	r.files.Store(file, name)
	return name
}

// layout has the beginnings of file names as the runtime knows them, each with a final slash. Under -trimpath, a name begins with the
// path of its module, and a version follows unless that is the test's module.
type layout struct {
	standard, kit, module string
	moduleOnDisk          string
	replaced              map[string]string // the folders of modules that go.mod replaces, by path
}

func findLayout() (l layout) {
	var stack [2]uintptr
	runtime.Callers(0, stack[:])
	frames := runtime.CallersFrames(stack[:])
	inRuntime, _ := frames.Next()
	here, _ := frames.Next()
	l.standard = path.Dir(path.Dir(inRuntime.File)) + "/"
	l.kit = strings.TrimSuffix(path.Dir(here.File), "scenarios/internal/engine/callsite")
	if build, isKnown := debug.ReadBuildInfo(); isKnown {
		l.module = build.Main.Path + "/"
	}
	if dir, err := os.Getwd(); err == nil {
		l.moduleOnDisk = folderWith("go.mod", dir)
	}
	l.replaced = replacedByFolders(l.moduleOnDisk)
	return l
}

// replacedByFolders reads go.mod, because a test binary does not list its modules.
func replacedByFolders(module string) map[string]string {
	text, _ := os.ReadFile(filepath.Join(module, "go.mod")) // without it, nothing is known to be replaced
	file, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		return nil
	}
	folders := map[string]string{}
	for _, directive := range file.Replace {
		folder := directive.New.Path
		if !modfile.IsDirectoryPath(folder) {
			continue
		}
		if !filepath.IsAbs(folder) {
			folder = filepath.Join(module, folder)
		}
		folders[directive.Old.Path] = folder
	}
	return folders
}

func (l layout) find(file string) (onDisk string, isOwn bool) {
	if l.isOfKit(file) || strings.HasPrefix(file, l.standard) {
		return "", false
	}
	module, versioned, _ := strings.Cut(file, "@")
	if folder, isReplaced := l.replaced[module]; isReplaced {
		_, rest, _ := strings.Cut(versioned, "/")
		return filepath.Join(folder, rest), true
	}
	if isDependency(file) {
		return "", false
	}
	if filepath.IsAbs(file) {
		return filepath.FromSlash(file), true
	}
	rest, isOwn := strings.CutPrefix(file, l.module)
	return filepath.Join(l.moduleOnDisk, rest), isOwn
}

// isOfKit is false for the kit's tests, and for another module in its folder.
func (l layout) isOfKit(file string) bool {
	if !strings.HasPrefix(file, l.kit) || strings.HasSuffix(file, "_test.go") {
		return false
	}
	return !filepath.IsAbs(file) || folderWith("go.mod", filepath.Dir(file)) == filepath.Clean(l.kit)
}

// isDependency reports whether a file lies in the module cache, as in pgx/v5@v5.7.6/conn.go, or in a vendor folder.
func isDependency(file string) bool {
	for _, rest := range strings.Split(file, "@v")[1:] {
		if rest != "" && '0' <= rest[0] && rest[0] <= '9' {
			return true
		}
	}
	parent, _, mayBeVendored := strings.Cut(file, "/vendor/")
	return mayBeVendored && exists(filepath.Join(parent, "vendor", "modules.txt"))
}

// isGenerated is true for the code of sqlc, ent and the like.
func isGenerated(file string) bool {
	head, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments)
	return err == nil && ast.IsGenerated(head)
}

// inRepository returns the path that a code host knows, and that tells nothing about this machine.
func inRepository(file string) string {
	for _, mark := range []string{".git", "go.mod"} {
		if root := folderWith(mark, filepath.Dir(file)); root != "" {
			return strings.TrimPrefix(filepath.ToSlash(strings.TrimPrefix(file, root)), "/")
		}
	}
	return filepath.Base(file)
}

// folderWith returns the nearest folder from dir upwards that has an entry; empty: none has it.
func folderWith(entry, dir string) string {
	for !exists(filepath.Join(dir, entry)) {
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}
