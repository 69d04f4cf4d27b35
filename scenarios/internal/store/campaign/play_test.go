package campaign

import (
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// A change of the machine's clock can make a correct store look wrong. Such a run is repeated a few times, and is then
// undecided.
func TestRunIsRepeatedAfterClockChange(t *testing.T) {
	violated := func(clockWasSet bool) *run.Result {
		neverClaimed := history.Operation{ID: 1, Worker: 1, Handle: 1, Kind: model.Complete, Key: model.Key{Consumer: "orders", ID: "m1"},
			Now: model.InstantOf(time.Unix(1, 0)), Call: 1, Return: 2, Answer: history.Answer{Outcome: model.OK}}
		return &run.Result{History: &history.History{Operations: []history.Operation{neverClaimed}}, ClockWasSet: clockWasSet}
	}
	passed := &run.Result{History: &history.History{}}
	for name, c := range map[string]struct {
		results []*run.Result
		want    checker.Verdict
	}{
		"violated, steady clock":       {[]*run.Result{violated(false)}, checker.Violated},
		"clock was set, then passed":   {[]*run.Result{violated(true), passed}, checker.Pass},
		"clock was set, then violated": {[]*run.Result{violated(true), violated(false)}, checker.Violated},
		"clock was set in each run":    {slices.Repeat([]*run.Result{violated(true)}, 10), checker.Undecided},
	} {
		runs := 0
		played, err := untilClockIsSteady(t.Context(), func() (*diagnose.Played, error) {
			runs++
			return &diagnose.Played{Result: c.results[runs-1], Judgement: c.results[runs-1].Judge(&stores.Judge{})}, nil
		})
		j := played.Judgement
		if err != nil || j.Verdict != c.want || runs != len(c.results) {
			t.Errorf("%s: %s after %d runs, %v; want %s after %d runs", name, j.Verdict, runs, err, c.want, len(c.results))
		}
	}
}
