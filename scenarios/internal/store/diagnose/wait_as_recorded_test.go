package diagnose

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// onRealClock writes the history of a store whose calls take 4 ms each, and which keeps a claim until gone says otherwise.
func onRealClock(gone func(age time.Duration, laterClaims int) bool) func(context.Context, *plan.Plan, bool) (*run.Result, error) {
	const callTime = 4 * time.Millisecond
	return func(_ context.Context, p *plan.Plan, _ bool) (*run.Result, error) {
		now := model.InstantOf(plan.Epoch)
		h := &history.History{Epoch: now, Zones: p.Zones, Contract: model.Contract{Clock: model.ServerClock, NoRecord: true, LeaseIsRecord: true}}
		r, claims := &run.Result{History: h}, map[int]history.Operation{}
		for at, s := range p.Steps {
			if !s.IsCall() {
				now = now.Add(s.By)
				continue
			}
			id := len(h.Operations) + 1
			claim, held := claims[s.Key]
			o := history.Operation{
				ID: id, Worker: s.Worker, Handle: s.Worker, Kind: s.Verb, Key: p.Keys[s.Key-1], Now: now, Lease: s.Lease,
				Call: int64(3*id - 2), Return: int64(3*id - 1), CalledAt: now, ReturnedAt: now.Add(callTime),
				Answer: history.Answer{Outcome: model.OK, Yes: !held || gone(now.Sub(claim.CalledAt), id-claim.ID-1)},
			}
			if s.Verb == model.Complete && o.Answer.Yes {
				o.Answer, o.Closed = history.Answer{Refusal: history.Failed, Error: "the claim is gone"}, o.Return+1
			}
			if now = o.ReturnedAt; o.Answer.Yes {
				claims[s.Key] = o
			}
			h.Operations, r.Steps = append(h.Operations, o), append(r.Steps, at)
		}
		return r, nil
	}
}

func TestFillerBecomesWaitOnlyIfItStoodForTime(t *testing.T) {
	const messages, capacity = 280, 20
	p := &plan.Plan{Tier: plan.Stepped, Zones: []int{0}}
	for k := range messages {
		p.Keys = append(p.Keys, model.Key{Consumer: "orders", ID: fmt.Sprint("m", k+1)})
		p.Steps = append(p.Steps, plan.Step{Worker: 1, Verb: model.Begin, Key: k + 1, Lease: time.Hour})
	}
	claimsAgain := plan.With(p, append(slices.Clip(p.Steps), p.Steps[0]))
	completes := plan.With(p, append(slices.Clip(p.Steps), plan.Step{Worker: 1, Verb: model.Complete, Key: 1}, p.Steps[messages-1]))
	expires := func(age time.Duration, _ int) bool { return age >= time.Second }
	for name, c := range map[string]struct {
		plan  *plan.Plan
		gone  func(time.Duration, int) bool
		steps int
		waits bool
	}{
		"a TTL":                     {claimsAgain, expires, 3, true},
		"a TTL that an error shows": {completes, expires, 3, true},
		"a small cache":             {claimsAgain, func(_ time.Duration, later int) bool { return later >= capacity }, capacity + 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := &Shrinker{ShortWhile: 150 * time.Millisecond, Until: time.Now().Add(time.Minute), Play: judging(onRealClock(c.gone))}
			first, _ := s.Play(t.Context(), c.plan, true)
			small := s.Shrink(t.Context(), first)
			again := s.Replay(t.Context(), small)
			if len(small.Plan.Steps) != c.steps || waits(small.Plan) > 0 != c.waits || !again.AllFailed() {
				t.Errorf("%d steps that wait %v, want %d steps; failed again %v times", len(small.Plan.Steps), waits(small.Plan), c.steps, again)
			}
		})
	}
}
