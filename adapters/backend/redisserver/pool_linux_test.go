package redisserver

import (
	"context"
	"flag"
	"runtime"
	"strconv"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

func TestStoreBesideOtherTestsGetsFaults(t *testing.T) {
	testlevel.CI(t, "it has to start servers")
	cases := []struct {
		name       string
		parallel   int
		otherTests int
		wantFaults bool
	}{
		{name: "more parallel tests than cores", parallel: 6, otherTests: 5, wantFaults: true},
		{name: "more tests hold a server than run", parallel: 6, otherTests: 6},
		{name: "too many for a small machine", parallel: 100, otherTests: 16},
	}
	t.Setenv("EFFECTONCE_BACKEND", "process")
	coresBefore := runtime.GOMAXPROCS(2)
	defer runtime.GOMAXPROCS(coresBefore)
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			setParallel(t, c.parallel)
			pool := Pool()
			var last *server.Taken
			for number := range c.otherTests + 1 {
				taken := pool.Take(numberedTest{T: t, number: number})
				t.Cleanup(func() { _ = taken.Close() })
				last = taken
			}
			faults, gaps := last.AllFaults(func() {})
			if hasFaults := faults.Kill != nil; hasFaults != c.wantFaults {
				t.Errorf("the store has faults: %t, want %t", hasFaults, c.wantFaults)
			}
			if hasGap := len(gaps) > 0; hasGap == c.wantFaults {
				t.Errorf("want a gap only for a store without faults, got %q", gaps)
			}
		})
	}
}

// A run leaves its namespace to a call that does not return.
func TestNamespaceOfEndedTestPreventsNoFault(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Setenv("EFFECTONCE_BACKEND", "process")
	pool := Pool()
	takeWithNamespace := func(sub *testing.T, namespace string) *server.Taken {
		taken := pool.Take(sub)
		t.Cleanup(func() { _ = taken.Close() })
		prepare := taken.Prepare(func(context.Context, string) error { return nil })
		if err := prepare(sub.Context(), namespace); err != nil {
			sub.Fatal(err)
		}
		return taken
	}
	t.Run("stuck store", func(t *testing.T) { takeWithNamespace(t, "stuck_1") })
	t.Run("right store", func(t *testing.T) {
		faults, _ := takeWithNamespace(t, "right_1").AllFaults(func() {})
		if err := faults.Kill(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// numberedTest lets one test hold several servers, because a pool tells tests apart by comparing them.
type numberedTest struct {
	*testing.T
	number int
}

func setParallel(t *testing.T, testsAtOnce int) {
	t.Helper()
	parallel := flag.Lookup("test.parallel").Value
	before := parallel.String()
	t.Cleanup(func() { _ = parallel.Set(before) })
	if err := parallel.Set(strconv.Itoa(testsAtOnce)); err != nil {
		t.Fatal(err)
	}
}
