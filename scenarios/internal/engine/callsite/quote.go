package callsite

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Quote adds the code of its line to a reason, and the line's caller.
func (r Requests) Quote(reason *checker.Reason) {
	reason.SourceCode = codeAt(reason.Source)
	reason.Caller = r.callerOf(reason.Source)
	reason.CallerCode = codeAt(reason.Caller)
}

// callerOf is empty unless all requests from a line have the same caller. It is also empty for the test's own glue.
func (r Requests) callerOf(line string) string {
	callers := map[string]bool{}
	caller := ""
	for _, sent := range r {
		at := slices.Index(sent.Callers, line)
		if at < 0 {
			continue
		}
		caller = ""
		if at+1 < len(sent.Callers) {
			caller = sent.Callers[at+1]
		}
		callers[caller] = true
	}
	if len(callers) != 1 || namesKit(locate(caller)) {
		return ""
	}
	return caller
}

// locate returns the file of a line such as "billing/charge.go:17". That name begins at the root of a repository, which is the test's
// or that of a replaced module. The path is empty unless exactly one of them has such a file.
func locate(line string) (onDisk string, number int) {
	colon := strings.LastIndex(line, ":")
	number, err := strconv.Atoi(line[colon+1:])
	if colon < 0 || err != nil {
		return "", 0
	}
	l := findLayout()
	for _, module := range append(slices.Collect(maps.Values(l.replaced)), l.moduleOnDisk) {
		file := filepath.Join(cmp.Or(folderWith(".git", module), module), line[:colon])
		if !exists(file) || file == onDisk {
			continue
		}
		if onDisk != "" {
			return "", 0
		}
		onDisk = file
	}
	return onDisk, number
}

// codeAt is empty if the line says nothing by itself. A deferred call, for one, runs at the brace that ends its function.
func codeAt(line string) string {
	onDisk, number := locate(line)
	text, err := os.ReadFile(onDisk)
	lines := strings.Split(string(text), "\n")
	if err != nil || number < 1 || number > len(lines) {
		return ""
	}
	code := strings.TrimSpace(lines[number-1])
	if strings.Trim(code, "})(,") == "" {
		return ""
	}
	if last := endOfCall(text, number); last > number {
		const longest = 160 // the steps have the statement, and its arguments come last
		call := strings.Join(strings.Fields(strings.Join(lines[number-1:last], " ")), " ")
		return wording.WithoutMiddleWords(secrets.Hide(call), longest)
	}
	return secrets.Hide(code)
}

// endOfCall returns the last line of the calls whose arguments begin on a line. It ignores a call that takes a function literal.
func endOfCall(source []byte, line int) (last int) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, "", source, parser.SkipObjectResolution)
	if err != nil {
		return line
	}
	isFunction := func(argument ast.Expr) bool {
		_, isLiteral := argument.(*ast.FuncLit)
		return isLiteral
	}
	for node := range ast.Preorder(file) {
		call, isCall := node.(*ast.CallExpr)
		if isCall && positions.Position(call.Lparen).Line == line && !slices.ContainsFunc(call.Args, isFunction) {
			last = max(last, positions.Position(call.Rparen).Line)
		}
	}
	return last
}
