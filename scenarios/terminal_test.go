package scenarios_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// Without -v, go test hides all output of a package that passes. The main command is the first thing that a newcomer runs, so its
// tests also write to the terminal.

// onTerminal is the option that shows a store's progress and its result.
func onTerminal(c *config.Config) { c.OnTerminal = true }

// shown is a test that tells the terminal why it is skipped. The skip also stays out of Go's test cache.
type shown struct{ *testing.T }

func (t shown) Skip(reason ...any) {
	t.Helper()
	machineFellShort.Store(true)
	if !testing.Verbose() {
		cause, _, _ := strings.Cut(fmt.Sprint(reason...), "\n") // if a container has failed, a warning has shown the rest
		scenarios.LiveLine(t.T)(fmt.Sprintf("%s: SKIPPED: %s\n", t.Name(), cause))
	}
	t.T.Skip(reason...)
}
