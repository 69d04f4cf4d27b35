package scenarios

import (
	"testing"

	"github.com/effectonce/effectonce/adapters/testrun"
)

// MustRun makes the test fail instead of being skipped. Without it, a test that finds no server is skipped, and go test prints ok.
// Call it first in the test that asks for the server. The failure says what to install. A skip in a subtest needs a call in
// that subtest.
//
// With EFFECTONCE_OUT, the gate names the skipped test, also if the test has called t.Skip itself.
func MustRun(t testing.TB) {
	t.Helper()
	testrun.RecordSkip(t, "")
	t.Cleanup(func() {
		t.Helper()
		if t.Skipped() {
			t.Error("the test was skipped, so it has checked nothing")
		}
	})
}
