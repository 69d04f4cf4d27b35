package stores_test

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// busyHistory returns a history of a correct store with eight concurrent workers. One call in lossy has an unknown
// outcome.
func busyHistory(seed uint64, calls, keys, prunes, lossy int) *history.History {
	rnd := rand.New(rand.NewPCG(seed, 9))
	s := &simulation{rnd: rnd, store: newSimulatedStore(model.Contract{}), lossy: lossy}
	s.h = &history.History{Store: "busy", Epoch: epoch, Faults: []history.Fault{{ID: 1, Name: "reply-lost", From: 1}}}
	s.kinds = []model.Kind{model.Begin, model.Begin, model.Begin, model.CommitEffect, model.CompleteClaim, model.Lookup}
	for i := range keys {
		s.keys = append(s.keys, model.Key{Consumer: "orders", ID: "m-" + strconv.Itoa(i)})
	}
	for i := range 8 {
		s.lanes = append(s.lanes, lane{worker: i + 1, handle: i + 1})
	}
	s.pruneEvery = calls / (prunes + 1)
	return s.run(calls)
}

func BenchmarkConcurrentHistory(b *testing.B) {
	h := busyHistory(1, 100_000, 1_000, 20, 60)
	if err := h.Validate(); err != nil {
		b.Fatal(err)
	}
	var judge stores.Judge
	var j stores.Judgement
	b.ReportAllocs()
	for b.Loop() {
		if j = judge.Judge(h); j.Verdict != checker.Pass {
			b.Fatal(j.Verdict, j.Limit, j.Reason)
		}
	}
	b.ReportMetric(float64(len(h.Operations)), "operations")
	b.ReportMetric(float64(j.Counts.Keys), "keys")
	b.ReportMetric(float64(j.Counts.ConcurrentKeys), "keys-by-porcupine")
	b.ReportMetric(float64(j.Counts.Unknown), "unknown")
}

// BenchmarkSequentialHistory judges histories of the size that one stepped plan leaves.
func BenchmarkSequentialHistory(b *testing.B) {
	var histories []*history.History
	var judge stores.Judge
	for seed := uint64(0); len(histories) < 100; seed++ {
		if h := simulate(seed, 30, true); judge.Judge(h).Counts.ConcurrentKeys == 0 {
			histories = append(histories, h)
		}
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if j := judge.Judge(histories[i%len(histories)]); j.Verdict != checker.Pass {
			b.Fatal(j.Verdict)
		}
	}
}
