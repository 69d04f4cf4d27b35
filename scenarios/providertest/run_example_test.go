package providertest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/examples"
)

// testOfExample is the test in which the Example runs. Go passes no test to an Example, and the kit needs one.
var testOfExample *testing.T

func TestExample(t *testing.T) {
	testlevel.CI(t, "it plays a whole test of a handler")
	t.Cleanup(examples.IgnoreSettings())
	testOfExample = t
	Example()
}
