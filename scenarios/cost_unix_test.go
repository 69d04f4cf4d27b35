//go:build unix

package scenarios_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// BenchmarkLeastWork measures each tier of the main command's stores. The CPU time leaves out the servers.
func BenchmarkLeastWork(b *testing.B) {
	for _, store := range []struct {
		name string
		open func(testing.TB) scenarios.Harness
	}{
		{"memory", func(testing.TB) scenarios.Harness { return memoryHarness() }},
		{"redis", func(b testing.TB) scenarios.Harness { return redisHarness(testservers.StartRedis(b)) }},
		{"postgres", func(b testing.TB) scenarios.Harness { return postgresHarness(b, testservers.StartPostgres(b)) }},
	} {
		b.Run(store.name, func(b *testing.B) {
			h := store.open(b)
			for _, tier := range []scenarios.Tier{scenarios.Handwritten, scenarios.Stepped, scenarios.Concurrent, scenarios.Chaos} {
				b.Run(string(tier), func(b *testing.B) { measureTier(b, h, tier) })
			}
		})
	}
}

func measureTier(b *testing.B, h scenarios.Harness, tier scenarios.Tier) {
	before, calls := cpuTime(b), 0
	for b.Loop() {
		r, err := scenarios.Explore(b.Context(), h, complete(scenarios.Only(tier), scenarios.Seed(1))...)
		if err != nil || r.Verdict == checker.Violated {
			b.Fatal(err, r.Explain())
		}
		calls = r.Counts.Operations
	}
	b.ReportMetric((cpuTime(b)-before).Seconds()/float64(b.N), "cpu-s/op")
	b.ReportMetric(float64(calls), "calls/op")
}

func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
