package chaostier_test

import (
	"os"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

var servers = testservers.NewServers()

func TestMain(m *testing.M) {
	os.Exit(servers.RunTests(m))
}
