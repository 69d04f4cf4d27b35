package ci_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

const root = ".."

// allowedVariables lists the allowed global variables and init functions by folder and name, with the reason. The tests also check that no
// code writes to them. Error values, embedded files and interface assertions are always allowed.
func allowedVariables() map[string]string {
	const (
		table   = "a read-only table"
		instant = "Go has no constants of type time.Time"
		script  = "a Lua script with its hash"
	)
	const server = "one server for all tests of a process; it ends with the process"
	return map[string]string{
		"ci/testlevel.init":                                 "one import lets all tests of a package skip without their server",
		"scenarios/pgtest.server":                           server,
		"scenarios/rabbittest.server":                       server,
		"scenarios/redistest.server":                        server,
		"scenarios/redistest.tenants":                       "the namespaces on those servers",
		"scenarios/mariadbtest.server":                      server,
		"adapters/testrun.ownRuns":                          "the run folders of all tests of a process",
		"adapters/backend/internal/server.shownWarnings":    "all tests of a process share its terminal",
		"adapters/backend.ErrAbsent":                        "the public name of an error value of another package",
		"chaos/internal/pgpool.idle":                        "all tests of a process share the connections of its servers",
		"chaos/proxy.readBuffers":                           "spare memory, because a test of crashes opens thousands of connections",
		"scenarios/internal/engine/instance.watched":        "the connections of all clients that the kit has opened, which the proxy knows only by their ports",
		"chaos/shortage.latest":                             "all tests of a process share the machine",
		"chaos/shortage.known":                              table,
		"chaos/rabbit.countersByServer":                     "a probe of each server, which runs once",
		"checker/internal/tell.statementParts":              "a compiled pattern",
		"checker/internal/tell.confirmation":                "a compiled pattern",
		"checker/internal/tell.plainBegin":                  "a compiled pattern",
		"scenarios/internal/delivery/observe.instants":      "a compiled pattern",
		"scenarios/internal/delivery/observe.words":         "a compiled pattern",
		"scenarios/internal/engine/statement.sources":       "a compiled pattern",
		"scenarios/internal/engine/statement.listsTables":   "a compiled pattern",
		"scenarios/internal/engine/child.reserved":          "the ports of the processes of all tests",
		"scenarios/internal/engine/child.prlimit":           "a probe of the machine, which runs once",
		"scenarios/internal/engine/statement.keptByBackend": "a compiled pattern",
		"scenarios/internal/engine/statement.asksSession":   "a compiled pattern",
		"scenarios/internal/engine/statement.readsSchema":   "a compiled pattern",
		"scenarios/internal/engine/instance.faultTable":     table,
		"checker/internal/messagelog.selectsFromFunction":   "a compiled pattern",
		"checker/internal/messagelog.ReadsRedis":            "a compiled pattern",
		"checker/internal/messagelog.removesElements":       "a compiled pattern",
		"checker/internal/messagelog.mayRemoveElements":     "a compiled pattern",
		"checker/internal/deliveries.storesJob":             "a compiled pattern",
		"checker/internal/messagelog.blocksRedis":           "a compiled pattern",
		"checker/internal/tell.quoted":                      "a compiled pattern",
		"scenarios/internal/delivery/handlertest.receipts":  "a compiled pattern",
		"scenarios/internal/store/run.eventTexts":           table,
		"checker/internal/messagelog.changesNothing":        "a compiled pattern",
		"checker/page.capitals":                             "a compiled pattern",
		"checker/page.cutOut":                               "a compiled pattern",
		"checker/internal/messagelog.HTTPRequest":           "a compiled pattern",
		"scenarios/internal/delivery/observe.longWords":     "a compiled pattern",
		"scenarios/internal/delivery/observe.uuids":         "a compiled pattern",
		"scenarios/internal/delivery/observe.messageNames":  "a compiled pattern",
		"scenarios/internal/delivery/observe.decimals":      "a compiled pattern",
		"scenarios/internal/engine/secrets.patterns":        "compiled patterns",
		"scenarios/internal/engine/secrets.known":           "a password is secret in all tests of a process",
		"scenarios/internal/store/run.racing":               "all tests of a process share its cores",
		"scenarios/internal/delivery/rig.backgroundRoom":    "all tests of a process share the connections of its servers",
		"scenarios/internal/engine/goroutines.plumbing":     table,
		"model.invariants":                                  table,
		"model/spec.situationNames":                         table,
		"model/history.oldNames":                            table,
		"model/history.shapes":                              table,
		"adapters/namespaces.process":                       "a random name for this process",
		"model/spec.anytime":                                "Go has no constants of a struct type",
		"scenarios/internal/plan.Epoch":                     instant,
		"adapters/postgres.firstInstant":                    instant,
		"adapters/postgres.endOfTime":                       instant,
		"scenarios/internal/fixture/flawed.beginScript":     script,
		"scenarios/internal/fixture/flawed.indexScript":     script,
		"scenarios/internal/fixture/flawed.completeScript":  script,
		"scenarios/internal/fixture/flawed.pruneScript":     script,
		"scenarios/internal/fixture/flawed.releaseScript":   script,
		"scenarios/internal/fixture/flawed.ttlScript":       script,
		"scenarios/internal/fixture/flawed.effectScript":    script,
	}
}

type source struct {
	name   string // relative to the repository, with slashes
	test   bool
	syntax *ast.File
}

func TestNoGlobalVariables(t *testing.T) {
	found, used := findState(sources(t), allowedVariables())
	for _, f := range found {
		t.Error(f)
	}
	for name := range allowedVariables() {
		if !used[name] {
			t.Errorf("allowedVariables lists %s, but this variable no longer exists", name)
		}
	}
}

func TestGlobalVariablesAreFound(t *testing.T) {
	for text, want := range map[string]int{
		`var count int`:                                                1,
		`var cache = map[string]int{}`:                                 1,
		`var a, b = 1, 2`:                                              2,
		`func init() { println() }`:                                    1,
		`var errLate = load()`:                                         1,
		`var late = errors.New("late")`:                                1,
		`var table = [2]int{1, 2}`:                                     0,
		`var table = [2]int{}; func f() { table[0] = 1 }`:              1,
		`var table = [2]int{}; func f() { table = [2]int{} }`:          1,
		`var table = [2]int{}; func f() { g(&table) }`:                 1,
		`var table = [2]int{}; func f() { table[1]++ }`:                1,
		`var errLate = errors.New("late")`:                             0,
		`var ErrLate = fmt.Errorf("late: %w", e)`:                      0,
		`var errLate = errors.New("late"); func f() { errLate = nil }`: 1,
		`var _ fmt.Stringer = (*thing)(nil)`:                           0,
		"//go:embed a.lua\nvar script string":                          0,
		"var (\n//go:embed a.lua\nscript string\n)":                    0,
		`func f() { var count int; _ = count }`:                        0,
		`type thing struct{}; func (thing) init() {}`:                  0,
	} {
		syntax, err := parser.ParseFile(token.NewFileSet(), "p.go", "package p\n"+text, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		found, _ := findState([]source{{name: "p/p.go", syntax: syntax}}, map[string]string{"p.table": "a table"})
		if len(found) != want {
			t.Errorf("%s\nfound %q, want %d", text, found, want)
		}
	}
}

// findState finds init functions, global variables that are not allowed, and writes to those that are. Test files may
// have global variables, but no init functions.
func findState(files []source, allow map[string]string) (found []string, used map[string]bool) {
	used = map[string]bool{}
	kept := map[string]bool{} // all allowed variables, by folder and name
	for _, f := range files {
		for _, d := range f.syntax.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				key := path.Dir(f.name) + "." + d.Name.Name
				if allow[key] != "" {
					used[key] = true
				} else if d.Name.Name == "init" && d.Recv == nil {
					found = append(found, f.name+": func init is not allowed; call a function where you need it")
				}
			case *ast.GenDecl:
				if d.Tok != token.VAR || f.test {
					continue
				}
				for _, s := range d.Specs {
					spec := s.(*ast.ValueSpec)
					for i, n := range spec.Names {
						key := path.Dir(f.name) + "." + n.Name
						_, listed := allow[key]
						if listed {
							used[key] = true
						}
						if listed || embedded(d, spec) || isError(spec, i) {
							kept[key] = true
						} else if n.Name != "_" {
							found = append(found, fmt.Sprintf("%s: the global variable %s is not allowed", f.name, n.Name))
						}
					}
				}
			}
		}
	}
	for _, f := range files {
		if !f.test {
			found = append(found, writes(f, kept)...)
		}
	}
	return found, used
}

func embedded(d *ast.GenDecl, spec *ast.ValueSpec) bool {
	for _, doc := range []*ast.CommentGroup{d.Doc, spec.Doc} {
		if doc == nil {
			continue
		}
		for _, c := range doc.List {
			if strings.HasPrefix(c.Text, "//go:embed ") {
				return true
			}
		}
	}
	return false
}

// isError reports whether a variable is an error value: named err or Err, and made by errors.New or fmt.Errorf.
func isError(spec *ast.ValueSpec, i int) bool {
	name := spec.Names[i].Name
	if !strings.HasPrefix(name, "err") && !strings.HasPrefix(name, "Err") || i >= len(spec.Values) {
		return false
	}
	call, ok := spec.Values[i].(*ast.CallExpr)
	if !ok {
		return false
	}
	made, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	from, ok := made.X.(*ast.Ident)
	return ok && (from.Name == "errors" && made.Sel.Name == "New" || from.Name == "fmt" && made.Sel.Name == "Errorf")
}

// writes finds code that assigns to an allowed global variable or takes its address. It compares names only, so it also
// reports a local variable of the same name. Rename the local variable then.
func writes(f source, kept map[string]bool) (found []string) {
	check := func(e ast.Expr, problem string) {
		if name := rootOf(e); kept[path.Dir(f.name)+"."+name] {
			found = append(found, fmt.Sprintf("%s: the global variable %s %s", f.name, name, problem))
		}
	}
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, e := range n.Lhs {
				if n.Tok != token.DEFINE {
					check(e, "is assigned to")
				}
			}
		case *ast.IncDecStmt:
			check(n.X, "is assigned to")
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				check(n.X, "has its address taken")
			}
		}
		return true
	})
	return found
}

func rootOf(e ast.Expr) string {
	for {
		switch x := e.(type) {
		case *ast.Ident:
			return x.Name
		case *ast.IndexExpr:
			e = x.X
		case *ast.SelectorExpr:
			e = x.X
		case *ast.ParenExpr:
			e = x.X
		case *ast.StarExpr:
			e = x.X
		default:
			return ""
		}
	}
}

// sources returns every Go file of the module. The tests share them, so a test must not change one.
func sources(t *testing.T) []source {
	t.Helper()
	all, err := parsedSources()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var parsedSources = sync.OnceValues(parseSources)

func parseSources() (all []source, err error) {
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != root && (strings.HasPrefix(d.Name(), ".") || strings.HasPrefix(d.Name(), "_") || d.Name() == "testdata"):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(name, ".go"):
			return nil
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		all = append(all, source{filepath.ToSlash(relative), strings.HasSuffix(name, "_test.go"), syntax})
		return nil
	})
	return all, err
}
