// Package namespaces names the namespaces in which tests run. On a server that a user lends, a name tells which process
// made it, so that the next run can remove what a killed one left there.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package namespaces

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
)

// process is random, because process ids are used again and differ between machines.
var process = strings.ToLower(rand.Text()[:12])

// OfThisProcess is how all names that this process makes begin, and no others.
func OfThisProcess() string { return "effectonce_" + process + "_" }

// New returns the n-th name of a run.
func New(run uint64, n int64) string { return fmt.Sprintf("%s%x_%d", OfThisProcess(), run, n) }

// Owner returns how all names of the process begin that made this one. It is empty if this package did not make the name.
func Owner(name string) string {
	return regexp.MustCompile(`^effectonce_[a-z2-7]{12}_`).FindString(name)
}
