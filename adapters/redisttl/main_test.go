package redisttl

import (
	"fmt"
	"os"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
)

// realRedis is a real Redis server, shared by all tests of the package and started by the first one that needs it. It
// never falls back to miniredis, because these tests run on miniredis separately.
var realRedis = backend.Share(backend.RealRedis)

func TestMain(m *testing.M) {
	code := m.Run()
	if err := realRedis.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}
