package scenarios_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// testOfExample is the test in which ExampleTest runs. Go passes no test to an Example, and the kit needs one.
var testOfExample *testing.T

func TestExample(t *testing.T) {
	testlevel.CI(t, "it would lengthen the README's main command")
	testOfExample = t
	ExampleTest()
}
