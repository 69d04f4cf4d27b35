package model_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/model"
)

// BenchmarkEventsOfRaces prepares histories in which two workers race for each message. The time per call should not grow.
func BenchmarkEventsOfRaces(b *testing.B) {
	for _, messages := range []int{100, 10_000} {
		b.Run(fmt.Sprint(messages), func(b *testing.B) {
			var h model.History
			for m := range messages {
				for worker := range 2 {
					h.Operations = append(h.Operations, model.Operation{
						ID: len(h.Operations) + 1, Kind: model.Begin, Key: model.Key{ID: fmt.Sprint(m)},
						Call: int64(4*m + worker + 1), Return: int64(4*m + worker + 3),
						Answer: model.Answer{Outcome: model.OK, Yes: worker == 0},
					})
				}
			}
			for b.Loop() {
				h.Events()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(h.Operations)), "ns/call")
		})
	}
}
