package pgtest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/examples"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// Go's documentation shows the whole file of an Example only if that file has no Test function.
func TestExample(t *testing.T) {
	testlevel.CI(t, "it plays a whole test on a real server")
	t.Cleanup(examples.IgnoreSettings())
	pgtest.Database[string](t, "") // skips this test without a server; the Example would fail
	testOrderHandler(t)
}
