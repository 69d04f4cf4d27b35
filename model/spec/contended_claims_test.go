package spec_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// BenchmarkEventsOfRaces prepares histories in which two workers race for each message. The time per call should not grow.
func BenchmarkEventsOfRaces(b *testing.B) {
	for _, messages := range []int{100, 10_000} {
		b.Run(fmt.Sprint(messages), func(b *testing.B) {
			var h history.History
			for m := range messages {
				for worker := range 2 {
					h.Operations = append(h.Operations, history.Operation{
						ID: len(h.Operations) + 1, Kind: model.Begin, Key: model.Key{ID: fmt.Sprint(m)},
						Call: int64(4*m + worker + 1), Return: int64(4*m + worker + 3),
						Answer: history.Answer{Outcome: model.OK, Yes: worker == 0},
					})
				}
			}
			for b.Loop() {
				spec.EventsOf(&h)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(h.Operations)), "ns/call")
		})
	}
}
