package pgtest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestMissingServerFailsOnlyWithMustRun(t *testing.T) {
	const variable = "TEST_EFFECTONCE_WANT"
	if want := os.Getenv(variable); want != "" {
		if want == "FAIL" {
			scenarios.MustRun(t)
		}
		pgtest.Database[string](t, schema)
		return
	}
	for _, want := range []string{"SKIP", "FAIL"} {
		cmd := exec.Command(os.Args[0], "-test.v", "-test.run="+t.Name())
		cmd.Env = []string{variable + "=" + want, "EFFECTONCE_BACKEND=dsn"}
		out, err := cmd.Output()
		if (err != nil) != (want == "FAIL") || !strings.Contains(string(out), "--- "+want) || !strings.Contains(string(out), "EFFECTONCE_POSTGRES_DSN") {
			t.Errorf("want %s, got %v\n%s", want, err, out)
		}
	}
}
