package scenarios_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// Without -v, go test hides all output of a package that passes. The main command is the first thing that a newcomer runs, so its
// tests also write to the terminal.

// onTerminal is the option that shows a store's progress and its result.
func onTerminal(c *config.Config) { c.OnTerminal = true }

// shown is a test that tells the terminal why it is skipped.
type shown struct{ *testing.T }

func (t shown) Skip(reason ...any) {
	t.Helper()
	if !testing.Verbose() {
		scenarios.LiveLine(t.T)(fmt.Sprintf("%s: SKIPPED: %s\n", t.Name(), fmt.Sprint(reason...)))
	}
	t.T.Skip(reason...)
}
