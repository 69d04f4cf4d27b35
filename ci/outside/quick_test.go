package outside_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/quick"
)

func TestMain(m *testing.M) {
	quick.Only("TestHandlerTestsAreShort", "TestExceptionsAreOnUpgradePage")
	m.Run()
}
