package callsite

import (
	"go/ast"
	"go/parser"
	"go/token"
	"runtime"
	"slices"
	"strings"
)

// A test plugs a wrapper in with a few lines of its own, which call the wrapper and hand it the work. No bug is there. These lines
// differ from the code under test in that their function names the kit.

const kit = "github.com/effectonce/effectonce/"

// isWork reports whether a function of the kit is the work of a wrapper, or the endpoint behind a middleware.
func isWork(function string) bool {
	name, isOfKit := strings.CutPrefix(function, kit+"scenarios")
	return isOfKit && (strings.HasPrefix(name, ".Work.") || strings.HasSuffix(name, "handlertest.(*httpServer).endpoint"))
}

func (r *Recorder) noteIfAdapter(line string, frame runtime.Frame) {
	if _, isKnown := r.adapter.Load(line); !isKnown {
		onDisk, _ := r.layout().find(frame.File)
		r.adapter.Store(line, namesKit(onDisk, frame.Line))
	}
}

// WithoutAdapter returns the requests without the lines of the adapter. The recorder may be nil.
func (r *Recorder) WithoutAdapter(all Requests) (rest Requests) {
	if r == nil {
		return all
	}
	for i, sent := range all {
		sent.Callers = slices.DeleteFunc(slices.Clone(sent.Callers), func(line string) bool {
			isAdapter, _ := r.adapter.Load(line)
			return isAdapter == true
		})
		rest.Add(i, sent)
	}
	return rest
}

// namesKit reports whether the declaration around a line uses the package scenarios.
func namesKit(file string, line int) bool {
	positions := token.NewFileSet()
	parsed, err := parser.ParseFile(positions, file, nil, parser.SkipObjectResolution)
	if err != nil {
		return false
	}
	for _, declaration := range parsed.Decls {
		if line < positions.Position(declaration.Pos()).Line || line > positions.Position(declaration.End()).Line {
			continue
		}
		for node := range ast.Preorder(declaration) {
			if name, isName := node.(*ast.Ident); isName && name.Name == "scenarios" {
				return true
			}
		}
	}
	return false
}
