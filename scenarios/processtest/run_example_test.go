package processtest_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/examples"
)

// Go's documentation shows the whole file of an Example only if that file has no Test function.
func TestExample(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Cleanup(examples.IgnoreSettings())
	if program := python(t, "flask, psycopg2"); filepath.IsAbs(program) {
		t.Setenv("PATH", filepath.Dir(program)+string(os.PathListSeparator)+os.Getenv("PATH"))
	}
	testOrderService(t)
}
