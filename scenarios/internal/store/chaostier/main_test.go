package chaostier_test

import (
	"os"
	"testing"

	"github.com/effectonce/effectonce/ci/quick"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

var servers = testservers.NewServers()

func TestMain(m *testing.M) {
	quick.Only(
		"TestLostCompletionRepeatsExternalEffect", "TestAckBeforeProcessingLosesEffect", "TestRedeliveryAfterWindowRepeatsEffect", "TestBoundaryTableNamesAllTests",
	)
	os.Exit(servers.RunTests(m))
}
