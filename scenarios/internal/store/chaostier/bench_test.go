package chaostier_test

import (
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// BenchmarkStepped draws, runs and judges one plan per iteration.
func BenchmarkStepped(b *testing.B) {
	b.ReportAllocs()
	runPlans(b, testharness.Memory(), scenarios.Only(scenarios.Stepped), scenarios.Plans(b.N))
}

// BenchmarkConcurrent reports plans a second, and pairs of calls on one key that overlapped.
func BenchmarkConcurrent(b *testing.B) {
	for name, open := range map[string]func(testing.TB) scenarios.Harness{
		"memory":             func(testing.TB) scenarios.Harness { return testharness.Memory() },
		"redis":              servers.Redis,
		"postgres":           servers.Postgres,
		"redis-processes":    servers.Redis,
		"postgres-processes": servers.Postgres,
	} {
		b.Run(name, func(b *testing.B) {
			h := open(b)
			kind := scenarios.Goroutines
			if strings.HasSuffix(name, "-processes") {
				testservers.NeedProcess(b, h)
				kind = scenarios.Processes
			}
			const concurrentShare = 5 // one of five plans is concurrent
			r := runPlans(b, h, scenarios.Only(scenarios.Concurrent), scenarios.Workers(kind), scenarios.Plans(concurrentShare*b.N))
			b.ReportMetric(float64(r.Counts.Overlaps)/b.Elapsed().Seconds(), "pairs/s")
		})
	}
}

func runPlans(b *testing.B, h scenarios.Harness, opts ...scenarios.Option) checker.Report {
	b.Helper()
	b.ResetTimer()
	r := testharness.Explore(b, h, append(opts, scenarios.Budget(time.Hour), scenarios.Seed(1))...)
	if r.Verdict == checker.Violated {
		b.Fatal(r.Explain())
	}
	b.ReportMetric(float64(r.Counts.Plans)/b.Elapsed().Seconds(), "plans/s")
	return r
}
