package campaign

import (
	"errors"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

func TestWhichJobCounts(t *testing.T) {
	failed := func(v checker.Verdict, answer history.Answer) failedPlan {
		call := history.Operation{ID: 1, Worker: 1, Handle: 1, Kind: model.Begin, Key: model.Key{Consumer: "orders", ID: "m1"},
			Now: model.InstantOf(time.Unix(1, 0)), Lease: time.Minute, Call: 1, Return: 2, Answer: answer}
		return failedPlan{&diagnose.Failure{
			Result:    &run.Result{History: &history.History{Operations: []history.Operation{call}}},
			Judgement: stores.Judgement{Verdict: v, Reason: &checker.Reason{Operations: []int{1}}},
		}}
	}
	refusal := history.Answer{Outcome: model.OK}
	lucky, certain := failed(checker.Violated, refusal), failed(checker.Violated, refusal)
	doubtful := failed(checker.Inconclusive, refusal)
	outage := failed(checker.Violated, history.Answer{Outcome: model.Unknown, Refusal: history.Failed, Error: "EOF"})
	errHarness := errors.New("no connection")
	for name, c := range map[string]struct {
		jobs    []error
		started int
		want    error
	}{
		"all pass":                    {[]error{nil, nil}, 2, nil},
		"a violation stops the rest":  {[]error{nil, certain, nil}, 2, certain},
		"a doubt stops the rest":      {[]error{doubtful, nil}, 1, doubtful},
		"an error stops the rest":     {[]error{errHarness, nil}, 1, errHarness},
		"luck counts by itself":       {[]error{unconfirmed{lucky}, nil}, 2, lucky},
		"luck yields to a certainty":  {[]error{unconfirmed{lucky}, certain}, 2, certain},
		"a short outage hides none":   {[]error{unconfirmed{outage}, unconfirmed{lucky}}, 2, lucky},
		"a long outage hides none":    {[]error{unconfirmed{lucky}, outage}, 2, lucky},
		"a doubt hides no violation":  {[]error{unconfirmed{lucky}, doubtful}, 2, lucky},
		"an error hides no violation": {[]error{unconfirmed{lucky}, errHarness}, 2, lucky},
	} {
		has := func(job int) bool { return job < len(c.jobs) }
		started, err := runJobs(t.Context(), 1, has, func(job int) error { return c.jobs[job] })
		if started != c.started || err != c.want {
			t.Errorf("%s: %#v after %d jobs, want %#v after %d", name, err, started, c.want, c.started)
		}
	}
}
