package stores_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// This test measures how many wrong answers the checker finds, so that the rate cannot drop unnoticed. Not all changed
// answers are wrong: a refusal often fits several states of the record.
func TestWrongAnswersAreFound(t *testing.T) {
	testlevel.CI(t, "it judges many random histories")
	for _, m := range mutations {
		t.Run(m.name, func(t *testing.T) {
			var judge stores.Judge
			changed, found := 0, 0
			for seed := range historyCount(400) {
				h := simulate(seed, 24, seed%3 == 0)
				if !changeAnswer(h, rand.New(rand.NewPCG(seed, 5)), &m) || h.Validate() != nil {
					continue
				}
				changed++
				j := judge.Judge(h)
				if j.Verdict != checker.Violated {
					continue
				}
				found++
				if seed%explainEvery != 0 {
					continue
				}
				if r := judge.Report(h, j); len(r.Explain()) == 0 {
					t.Fatalf("seed %d: the explanation is empty", seed)
				}
			}
			percent := 100 * found / max(1, changed)
			t.Logf("found %d of %d: %d %%", found, changed, percent)
			if changed == 0 || percent < m.atLeast {
				t.Errorf("found %d of %d: %d %%, want at least %d %%", found, changed, percent, m.atLeast)
			}
		})
	}
}

// explainEvery is how many violations share one that is explained, because the search for the reasons takes the most time.
const explainEvery = 4

// mutation makes an answer wrong. Its function returns false for operations that it does not apply to.
type mutation struct {
	name    string
	atLeast int // percent of the changed histories that the checker must find
	change  func(o *history.Operation) bool
}

var mutations = []mutation{
	{"refused claim is granted", 90, func(o *history.Operation) bool {
		a := &o.Answer
		if !o.Kind.Claims() || a.Outcome != model.OK || a.Yes {
			return false
		}
		a.Yes, a.State, a.Attempts, a.Token = true, model.Processing, a.Attempts+1, "1000000"
		a.LeaseUntil, a.UpdatedAt = o.Now.Add(o.Lease), o.Now
		return true
	}},
	{"granted claim is refused", 90, func(o *history.Operation) bool {
		if !o.Granted() {
			return false
		}
		o.Answer.Yes = false
		return true
	}},
	{"one attempt too many", 90, func(o *history.Operation) bool {
		if o.Answer.Attempts == 0 || !o.Kind.Claims() || o.Answer.State == model.Done {
			return false
		}
		o.Answer.Attempts++
		return true
	}},
	{"lease one second too short", 85, func(o *history.Operation) bool {
		if o.Answer.LeaseUntil == model.NoInstant || !o.Kind.Claims() {
			return false
		}
		o.Answer.LeaseUntil = o.Answer.LeaseUntil.Add(-time.Second)
		return true
	}},
	{"stale claim is accepted", 70, func(o *history.Operation) bool {
		if !o.Kind.Fenced() || o.Kind == model.Extend || o.Kind == model.Release || o.Answer.Refusal != history.Fenced {
			return false
		}
		o.Answer = history.Answer{Outcome: model.OK}
		return true
	}},
	{"current claim is refused as stale", 65, func(o *history.Operation) bool {
		if !o.Kind.Fenced() || o.Answer.Outcome != model.OK {
			return false
		}
		o.Answer = history.Answer{Outcome: model.NotApplied, Refusal: history.Fenced}
		return true
	}},
	{"prune counts one too many", 15, func(o *history.Operation) bool {
		if o.Kind != model.Prune || o.Answer.Outcome != model.OK {
			return false
		}
		o.Answer.Count++
		return true
	}},
	{"lookup misses a DONE record", 60, func(o *history.Operation) bool {
		if o.Kind != model.Lookup || o.Answer.State != model.Done {
			return false
		}
		o.Answer = history.Answer{Outcome: model.OK}
		return true
	}},
	{"PROCESSING is reported as DONE", 85, func(o *history.Operation) bool {
		if o.Answer.State != model.Processing || o.Answer.Yes || !o.Kind.Claims() {
			return false
		}
		o.Answer.State = model.Done
		return true
	}},
	{"effect is written twice", 90, nil},
}

// changeAnswer applies a mutation to one random operation of a history. If m is nil, it picks a random mutation.
func changeAnswer(h *history.History, rnd *rand.Rand, m *mutation) bool {
	if m == nil {
		m = &mutations[rnd.IntN(len(mutations))]
	}
	if m.change == nil {
		if len(h.Effects) == 0 {
			return false
		}
		h.Effects = append(h.Effects, h.Effects[rnd.IntN(len(h.Effects))])
		return true
	}
	for _, i := range rnd.Perm(len(h.Operations)) {
		if o := &h.Operations[i]; o.Known() && m.change(o) {
			return true
		}
	}
	return false
}
