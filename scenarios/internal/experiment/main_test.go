package experiment_test

import (
	"os"
	"testing"

	"github.com/effectonce/effectonce/ci/quick"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

var servers = testservers.NewServers()

func TestMain(m *testing.M) {
	quick.Only("TestPlanPredictsEffects", "TestSameSeedGivesSameFigures", "TestFiveSigmaRanges")
	os.Exit(servers.RunTests(m))
}
