package outside_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestServiceOnLibpq(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	for _, version := range []string{"v1.10.9", "v1.12.3"} {
		t.Run(version, func(t *testing.T) { checkLibpq(t, version) })
	}
}

func checkLibpq(t *testing.T, version string) {
	s := newModule(t, map[string]string{"orders_test.go": readFile(t, "testdata/libpq/orders_test.go")})
	s.useServersOfCaller()
	s.mustBuild("go mod edit -require github.com/lib/pq@" + version)
	out, _ := s.run("EFFECTONCE_ONLY=handwritten go test -count=1 -json .") // some must fail
	if lacksServer(out) {
		t.Skip(out)
	}
	results := resultsOf(out)
	for _, want := range []struct {
		test, action, text string
		notices            int
	}{
		{"TestRightOnLibpq", "pass", "exactly once", 0},
		{"TestStoreOnLibpq", "pass", "invariants held", 0},
		{"TestWrongOnLibpq", "fail", "Look at orders_test.go:53", 0},
		{"TestWrongOnPgx", "pass", "server errors", 0},
		{"TestWrongOnDefault", "fail", "the pass is not complete: this test links lib/pq", 1},
		{"TestPortableStoreOnDefault", "fail", "the pass is not complete: this test links lib/pq", 1},
		{"TestStoreOnDefault", "fail", "SQLSTATE 23505", 1},
		{"TestTwoDrivers", "fail", "names no driver yet", 0},
	} {
		t.Run(want.test, func(t *testing.T) {
			got := results[want.test]
			if got.action == "" {
				t.Fatalf("the test did not run:\n%s", out)
			}
			unwrapped := strings.Join(strings.Fields(got.output), " ")
			if got.action != want.action || !strings.Contains(unwrapped, want.text) {
				t.Errorf("%s, want %s with %q:\n%s", got.action, want.action, want.text, got.output)
			}
			if notices := strings.Count(unwrapped, "uses pgx, not lib/pq"); notices != want.notices {
				t.Errorf("the default driver is named %d times, want %d:\n%s", notices, want.notices, got.output)
			}
		})
	}
}
