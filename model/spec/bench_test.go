package spec_test

import (
	"math/rand/v2"
	"testing"

	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// randomHistory records a correct store. Equal seeds give equal histories.
func randomHistory(seed uint64, n int) *history.History {
	rnd := rand.New(rand.NewPCG(seed, 3))
	return record(randomStore(rnd), rnd, n)
}

// BenchmarkStep checks one operation per iteration.
func BenchmarkStep(b *testing.B) {
	h := randomHistory(1, 30)
	rules, events := spec.NewRules(h.Contract), spec.EventsOf(h)
	now, next := spec.Fresh(), spec.Possible(nil)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if i%len(events) == 0 {
			now = append(now[:0], spec.KeyState{})
		}
		next = now.NextInto(next, rules, &events[i%len(events)])
		now, next = next, now
	}
}

// BenchmarkEvents prepares 30 operations per iteration.
func BenchmarkEvents(b *testing.B) {
	h := randomHistory(1, 30)
	b.ReportAllocs()
	for b.Loop() {
		spec.EventsOf(h)
	}
}

func BenchmarkPrint(b *testing.B) {
	h := randomHistory(1, 1000)
	b.ReportAllocs()
	b.SetBytes(int64(len(h.Print())))
	for b.Loop() {
		h.Print()
	}
}

func BenchmarkParse(b *testing.B) {
	text := randomHistory(1, 1000).Print()
	b.ReportAllocs()
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := history.Parse(text); err != nil {
			b.Fatal(err)
		}
	}
}
