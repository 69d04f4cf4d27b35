package scenarios_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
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
	t.T.Skip(withoutCacheAdvice(fmt.Sprint(reason...)))
}

// withoutCacheAdvice removes the last line of a [backend.Absent], which is true only for the tests of other packages.
func withoutCacheAdvice(reason string) string {
	reason, _, _ = strings.Cut(reason, "\nThen run go test with -count=1")
	return reason
}

func TestSkipOfMainCommandHasNoCacheAdvice(t *testing.T) {
	absent := &backend.Absent{Server: backend.NamePostgres, Remedy: "install it,\nor start Docker"}
	if got := withoutCacheAdvice(absent.Error()); !strings.HasSuffix(got, absent.Remedy) {
		t.Errorf("the skip does not end with its remedy: %q", got)
	}
}
