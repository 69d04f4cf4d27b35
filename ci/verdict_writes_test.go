package ci_test

import (
	"go/ast"
	"strings"
	"testing"
)

// An executor that takes a verdict back hides that from the stored log.
func TestExecutorsWriteNoVerdict(t *testing.T) {
	const delivery = "scenarios/internal/delivery/"
	allowed := 0
	for _, file := range sources(t) {
		if file.test || !strings.HasPrefix(file.name, delivery) {
			continue
		}
		for _, field := range assignedFields(file.syntax) {
			switch {
			case field != "Verdict" && field != "Report":
			case file.name == delivery+"playscenes/verdict.go":
				allowed++
			default:
				t.Errorf("%s writes a %s; log a fact, and give it a row in checker/internal/deliveries/excuses.go", file.name, field)
			}
		}
	}
	if allowed == 0 {
		t.Error("the test finds no write at all")
	}
}

func assignedFields(file *ast.File) (names []string) {
	for node := range ast.Preorder(file) {
		assignment, is := node.(*ast.AssignStmt)
		if !is {
			continue
		}
		for _, target := range assignment.Lhs {
			if field, is := target.(*ast.SelectorExpr); is {
				names = append(names, field.Sel.Name)
			}
		}
	}
	return names
}
