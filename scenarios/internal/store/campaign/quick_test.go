package campaign_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/quick"
)

func TestMain(m *testing.M) {
	quick.Only("TestInvalidHarnessIsRefused", "TestInvalidOptionIsRefused", "TestInvalidVariableIsRefused", "TestLateOwnerNeedsADecision")
	m.Run()
}
