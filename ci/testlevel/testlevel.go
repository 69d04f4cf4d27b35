// Package testlevel sorts the tests of the kit's own repository into three levels. It is of no use in other modules.
//
// Plain go test runs the tests that call none of [CI], [Alone] and [Long]. The variable TEST_EFFECTONCE_LEVEL raises the level to ci or
// long. Without the variable, -run takes the highest level, so a test that you name is never skipped.
//
// A test binary that imports this package skips the tests whose server is missing, unless EFFECTONCE_REQUIRE is set. The tests
// of a user fail in that case, but those of a clone must pass on any machine.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package testlevel

import (
	"flag"
	"os"
	"slices"
)

// levelVariable begins with TEST_, because the kit refuses each unknown variable that begins with EFFECTONCE_.
const levelVariable = "TEST_EFFECTONCE_LEVEL"

const (
	plain = "plain"
	ci    = "ci"
	long  = "long"
)

func init() {
	const requireVariable = "EFFECTONCE_REQUIRE"
	if os.Getenv(requireVariable) == "" {
		os.Setenv(requireVariable, "none")
	}
}

// TB is the part of testing.TB that this package uses.
type TB interface {
	Helper()
	Skip(args ...any)
	Fatal(args ...any)
}

// CI skips the test unless .ci/run runs it. The reason says what makes the test slow.
func CI(t TB, reason string) {
	t.Helper()
	if current(t) == plain {
		t.Skip(reason + "; .ci/run runs it, and so does " + levelVariable + "=ci")
	}
}

// Long skips the test unless .ci/run -long runs it. The reason says what makes the test slow.
func Long(t TB, reason string) {
	t.Helper()
	if !IsLong(t) {
		t.Skip(reason + "; .ci/run -long runs it, and so does " + levelVariable + "=long")
	}
}

// Alone is [CI] for a test that needs punctual timers, or that occupies all cores. .ci/run runs it with nothing beside it. The script
// finds such a test by its text, so call Alone in the test's own function, and do not call t.Parallel there. A slow test calls [Long], too.
func Alone(t TB, reason string) {
	t.Helper()
	CI(t, reason)
}

// IsLong is for a test that runs at each level, and takes a larger sample at the highest one.
func IsLong(t TB) bool {
	t.Helper()
	return current(t) == long
}

func current(t TB) string {
	t.Helper()
	level := os.Getenv(levelVariable)
	switch {
	case level == "" && hasRunFlag():
		return long
	case level == "":
		return plain
	case !slices.Contains([]string{plain, ci, long}, level):
		t.Fatal(levelVariable + " is " + level + "; it must be plain, ci or long")
	}
	return level
}

func hasRunFlag() bool {
	run := flag.Lookup("test.run")
	return run != nil && run.Value.String() != ""
}
