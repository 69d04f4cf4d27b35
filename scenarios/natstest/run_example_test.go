package natstest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/examples"
)

// Go's documentation shows the whole file of an Example only if that file has no Test function.
func TestExample(t *testing.T) {
	testlevel.Long(t, "it plays a whole test of a loop")
	t.Cleanup(examples.IgnoreSettings())
	testConsumeLoop(t)
}
