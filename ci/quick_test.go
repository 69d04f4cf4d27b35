package ci_test

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"strconv"
	"testing"
)

// A name that matches no test would leave the quick check without a word.
func TestQuickTestsExist(t *testing.T) {
	declared, named := map[string]bool{}, []string{}
	for _, f := range sources(t) {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				declared[filepath.Join(filepath.Dir(f.name), n.Name.Name)] = true
			case *ast.CallExpr:
				for _, name := range quickTestsIn(n) {
					named = append(named, filepath.Join(filepath.Dir(f.name), name))
				}
			}
			return true
		})
	}
	if len(named) == 0 {
		t.Error("no package calls quick.Only")
	}
	for _, test := range named {
		if !declared[test] {
			t.Errorf("quick.Only names %s, which does not exist", test)
		}
	}
}

func quickTestsIn(call *ast.CallExpr) (names []string) {
	if types.ExprString(call.Fun) != "quick.Only" {
		return nil
	}
	for _, arg := range call.Args {
		name, _ := strconv.Unquote(types.ExprString(arg))
		names = append(names, name)
	}
	return names
}
