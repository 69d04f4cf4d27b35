package scenarios

import (
	"testing"

	"github.com/effectonce/effectonce/adapters/testrun"
)

// MustRun states that the test is never skipped: it fails instead. That holds for a missing server under EFFECTONCE_REQUIRE=none,
// and for a call of t.Skip. Call it first in the test. A skip in a subtest needs a call in that subtest.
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
