package callsite

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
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
	return secrets.Hide(code)
}
