package ci_test

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const remediesPage = "scenarios/manual/remedies.md"

// A shorter text is only a joint between the parts of a message, and a shorter quote would match other messages by accident.
const leastWordsOfMessage, leastWordsOfQuote = 5, 3

func TestEachDoubtHasRemedy(t *testing.T) {
	quotes := quotesWithRemedy(t)
	var texts []string
	for _, code := range productPackages(t) {
		for _, file := range code.files {
			texts = append(texts, textsIn(file.syntax)...)
			for _, message := range code.doubtsIn(file.syntax) {
				if !slices.ContainsFunc(quotes, func(quote string) bool { return strings.Contains(message, quote) }) {
					t.Errorf("%s has a message without a remedy:\n\t%s\nAdd a row to %s: | `some words of the message` | what the user can do |",
						file.name, message, remediesPage)
				}
			}
		}
	}
	all := strings.Join(texts, "\n")
	for _, quote := range quotes {
		if !strings.Contains(all, quote) {
			t.Errorf("%s quotes %q, which no message has; update or delete that row", remediesPage, quote)
		}
	}
}

// quotesWithRemedy returns the code spans in the first column of the page's tables.
func quotesWithRemedy(t *testing.T) (quotes []string) {
	t.Helper()
	for _, row := range regexp.MustCompile("(?m)^\\| (`.*`) \\| .+ \\|$").FindAllStringSubmatch(readText(t, remediesPage), -1) {
		for _, span := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(row[1], -1) {
			if len(strings.Fields(span[1])) < leastWordsOfQuote {
				t.Errorf("%s quotes only %q; quote at least %d words", remediesPage, span[1], leastWordsOfQuote)
			}
			quotes = append(quotes, span[1])
		}
	}
	return quotes
}

// carriesDoubt knows the functions, fields and variables through which a text makes a pass partial, or a test inconclusive or
// undecided. The test misses a text that only travels under other names.
func carriesDoubt(name ast.Expr) bool {
	return slices.Contains([]string{
		"Beyond", "Doubt", "Doubts", "ForbidPass", "Inconclusive", "Lacks", "Limit", "Shortfall", "Spoil", "Undecided", "UnmetIf",
		"doubt", "doubtAboutAgeing", "doubts", "inconclusive", "limit", "unconfirmed", "unsearchable", "withdraw",
	}, lastName(name))
}

func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.ArrayType:
		return lastName(e.Elt)
	}
	return ""
}

// productPackage is a package without its tests.
type productPackage struct {
	files []source
	named map[string][]ast.Node // constants, and functions that return one string
}

func productPackages(t *testing.T) map[string]productPackage {
	t.Helper()
	all := map[string]productPackage{}
	for _, file := range sources(t) {
		if file.test || strings.Contains(file.name, "/fixture/") || strings.HasPrefix(file.name, "checker/page/") {
			continue
		}
		code, known := all[path.Dir(file.name)]
		if !known {
			code.named = map[string][]ast.Node{}
		}
		code.add(file)
		all[path.Dir(file.name)] = code
	}
	return all
}

func (p *productPackage) add(file source) {
	p.files = append(p.files, file)
	for node := range ast.Preorder(file.syntax) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			if n.Type.Results.NumFields() == 1 && lastName(n.Type.Results.List[0].Type) == "string" {
				p.named[n.Name.Name] = append(p.named[n.Name.Name], n)
			}
		case *ast.ValueSpec:
			if len(n.Values) == 1 {
				p.named[n.Names[0].Name] = append(p.named[n.Names[0].Name], n)
			}
		}
	}
}

// doubtsIn returns the messages of a file, also those that it takes from a constant or a function of its package.
func (p *productPackage) doubtsIn(file *ast.File) (messages []string) {
	for node := range ast.Preorder(file) {
		for _, value := range doubtsAt(node) {
			messages = append(messages, textsIn(p.resolve(value))...)
		}
	}
	slices.Sort(messages)
	return slices.DeleteFunc(slices.Compact(messages), func(text string) bool { return len(strings.Fields(text)) < leastWordsOfMessage })
}

// resolve follows a name to its declaration, if the package has only one of that name.
func (p *productPackage) resolve(value ast.Node) ast.Node {
	name, _ := value.(ast.Expr)
	if call, is := value.(*ast.CallExpr); is {
		name = call.Fun
	}
	if declared := p.named[lastName(name)]; len(declared) == 1 && textsIn(value) == nil {
		return declared[0]
	}
	return value
}

// doubtsAt returns the parts of a node that hold messages.
func doubtsAt(node ast.Node) (values []ast.Node) {
	take := func(isDoubt bool, value ast.Node) {
		if isDoubt {
			values = append(values, value)
		}
	}
	switch n := node.(type) {
	case *ast.CallExpr:
		for _, argument := range n.Args {
			take(carriesDoubt(n.Fun), argument)
		}
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			take(carriesDoubt(n.Lhs[i]), value)
		}
	case *ast.KeyValueExpr:
		take(carriesDoubt(n.Key), n.Value)
	case *ast.FuncDecl:
		take(returnsDoubt(n), n)
	case *ast.CompositeLit:
		take(carriesDoubt(n.Type) || slices.ContainsFunc(n.Elts, isResultOfExcuse), n)
	}
	return values
}

func returnsDoubt(f *ast.FuncDecl) bool {
	return f.Type.Results != nil && slices.ContainsFunc(f.Type.Results.List, func(result *ast.Field) bool {
		isNamedSo := carriesDoubt(f.Name) || len(result.Names) == 1 && carriesDoubt(result.Names[0])
		return carriesDoubt(result.Type) || isNamedSo && lastName(result.Type) == "string"
	})
}

// isResultOfExcuse recognises a row of the tables in checker/excuses.go.
func isResultOfExcuse(e ast.Expr) bool {
	return lastName(e) == "partialPass" || lastName(e) == "inconclusive"
}

// textsIn returns the strings below a node. A sum of strings is one text.
func textsIn(node ast.Node) (texts []string) {
	ast.Inspect(node, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil {
				texts = append(texts, text)
			}
		case *ast.BinaryExpr:
			if n.Op == token.ADD {
				texts = append(texts, strings.Join(slices.Concat(textsIn(n.X), textsIn(n.Y)), ""))
				return false
			}
		}
		return true
	})
	return texts
}
