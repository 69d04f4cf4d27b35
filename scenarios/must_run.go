package scenarios

import "testing"

// MustRun makes the test fail instead of being skipped. Without it, a test that finds no server is skipped, and go test prints ok.
// Call it first in the test that asks for the server. The failure says what to install.
func MustRun(t testing.TB) {
	t.Helper()
	t.Cleanup(func() {
		t.Helper()
		if t.Skipped() {
			t.Error("the test was skipped, so it has checked nothing")
		}
	})
}
