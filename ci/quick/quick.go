// Package quick keeps go test -short ./... quick.
//
// Deprecated: The kit's own tests use package testlevel, which shows each skipped test with its reason.
package quick

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// Only names the tests that a slow package runs under -short, unless the command line has -run. Call it in TestMain.
func Only(tests ...string) {
	choosesTests := func(arg string) bool { return strings.HasPrefix(arg, "-test.run") }
	if slices.Contains(os.Args, "-test.short=true") && !slices.ContainsFunc(os.Args, choosesTests) {
		fmt.Printf("-short runs only %d tests of this package: %v\n", len(tests), tests)
		os.Args = append(os.Args, "-test.run=^("+strings.Join(tests, "|")+")$")
	}
}
