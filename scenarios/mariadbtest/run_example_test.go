package mariadbtest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/examples"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
)

// testOfExample is the test in which the Example runs. Go passes no test to an Example, and the kit needs one.
var testOfExample *testing.T

func TestExample(t *testing.T) {
	testlevel.Long(t, "it plays a whole test on a real server")
	t.Cleanup(examples.IgnoreSettings())
	mariadbtest.Database[string](t, "") // skips this test without a server; the Example would fail
	testOfExample = t
	Example()
}
