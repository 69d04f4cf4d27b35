package pgtest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/examples"
)

// exampleT is the test that runs an Example, because an Example cannot have a parameter.
var exampleT *testing.T

func TestExample(t *testing.T) {
	testlevel.CI(t, "it plays a whole test on a real server")
	runExample(t, Example)
}

func TestExampleOfStore(t *testing.T) {
	testlevel.Long(t, "it plays a whole test on a real server")
	runExample(t, Example_store)
}

func runExample(t *testing.T, example func()) {
	t.Helper()
	t.Cleanup(examples.IgnoreSettings())
	exampleT = t
	example()
}
