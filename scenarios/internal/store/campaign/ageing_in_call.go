package campaign

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// A call may read its clock once, and use that time in two requests. If the data ages between them, the second request finds a record
// expired that the first one has found alive. No real clock does that. A store that stalls between its check and its write fails in
// the same place, and only real time tells the two apart.

// controlsInCalls remembers which kinds of violation real time does not show, because each control takes seconds.
type controlsInCalls struct {
	results    sync.Map // of func() bool, by kindOfViolation
	hasDropped atomic.Bool
}

const usesEarlierTime = "some orders in which a record ends inside a call, because they fail only on aged data, " +
	"as they do if the call uses one time in two requests. The first of each kind has passed in real time"

// agesUnlikeClock reports whether a plan has failed only because the data aged inside a call.
func (g *Campaign) agesUnlikeClock(ctx context.Context, f *diagnose.Played) bool {
	if !f.Violated() || f.Result.Ageing.InCalls == nil || !f.CanRepeat() {
		return false
	}
	kind := kindOfViolation(f)
	control, _ := g.inCalls.results.LoadOrStore(kind, sync.OnceValue(func() bool { return g.passesInRealTime(ctx, f) }))
	passes := control.(func() bool)()
	if passes {
		g.inCalls.hasDropped.Store(true)
	} else if ctx.Err() != nil { // the control was cut short
		g.inCalls.results.Delete(kind)
	}
	return passes
}

// kindOfViolation names the wrong answer, where time has passed, and whether another worker got the message meanwhile.
func kindOfViolation(f *diagnose.Failure) string {
	reason, calls := f.Judgement.Reason, f.Result.History.Operations
	wrong := &calls[reason.WrongOperation-1]
	var gaps []string
	for _, paused := range f.Result.Ageing.InCalls {
		call := &calls[paused.Operation-1]
		if call.Key != wrong.Key {
			continue
		}
		wasOvertaken := slices.ContainsFunc(calls[paused.Operation:], func(rival history.Operation) bool {
			return rival.Key == call.Key && rival.Granted() && rival.Call < call.Return
		})
		gaps = append(gaps, fmt.Sprint(call.Kind, len(paused.Replies), wasOvertaken))
	}
	slices.Sort(gaps)
	return fmt.Sprint(reason.Invariant, wrong.Kind, slices.Compact(gaps))
}

// passesInRealTime shortens the time inside the calls until the kit can wait for it. It returns false if that is impossible.
func (g *Campaign) passesInRealTime(ctx context.Context, f *diagnose.Failure) bool {
	c := realTimeControl{Campaign: g, sandbox: g.newSandbox(), invariant: f.Judgement.Reason.Invariant}
	defer c.sandbox.Close(ctx) // the caller's sandbox meets the same errors
	var aged *diagnose.Failure
	for _, c.lead = range []time.Duration{time.Second, 3 * time.Second} { // the shorter wait is within the timeout of most clients
		aged = c.withShortWaits(ctx, f.Plan)
		if aged != nil {
			break
		}
	}
	if aged == nil || aged.Result.Ageing.InCalls == nil {
		return false
	}
	for range controlRuns {
		awaited, err := g.play(ctx, c.sandbox, aged.Plan, playOptions{fresh: true, isControl: true, waitsInCalls: true})
		if err != nil || !awaited.Passed() {
			return false
		}
		if hasSameOrder(aged, awaited) {
			return c.fails(ctx, aged.Plan) != nil // otherwise chance decides, and one pass says nothing
		}
	}
	return false
}

// hasSameOrder reports whether real time has led into the situation of the violation. On a busy machine the record may end before
// the call begins, and a client may time out while the kit holds its request.
func hasSameOrder(aged, awaited *diagnose.Played) bool {
	sameReplies := func(a, b run.PausedCall) bool { return slices.Equal(a.Replies, b.Replies) }
	if !slices.EqualFunc(aged.Result.Ageing.InCalls, awaited.Result.Ageing.InCalls, sameReplies) {
		return false
	}
	if awaited.Result.GaveUpWaiting && !aged.Result.GaveUpWaiting {
		return false
	}
	return slices.Equal(grantsInsideCalls(aged.Result), grantsInsideCalls(awaited.Result))
}

// grantsInsideCalls returns the operations that got a message while a paused call was open.
func grantsInsideCalls(r *run.Result) (granted []int) {
	calls := r.History.Operations
	for _, paused := range r.Ageing.InCalls {
		for _, rival := range calls[paused.Operation:] {
			if rival.Granted() && rival.Return < calls[paused.Operation-1].Return {
				granted = append(granted, rival.ID)
			}
		}
	}
	return granted
}

type realTimeControl struct {
	*Campaign
	sandbox   *sandbox.Sandbox
	invariant model.InvariantID
	lead      time.Duration // by which the call begins before its record ends
}

// fails returns nil unless the plan violates the same invariant on aged data.
func (c realTimeControl) fails(ctx context.Context, p *plan.Plan) *diagnose.Failure {
	played, err := c.play(ctx, c.sandbox, p, playOptions{fresh: true, isControl: true})
	if err != nil || !played.Violated() || played.Judgement.Reason.Invariant != c.invariant {
		return nil
	}
	return played
}

func (c realTimeControl) longestWaitInCall() time.Duration { return 2 * c.lead }

// withShortWaits returns a run that fails alike, with only short clock steps inside its calls; nil: there is none.
func (c realTimeControl) withShortWaits(ctx context.Context, p *plan.Plan) *diagnose.Failure {
	for range len(p.Steps) { // each round shortens one step
		f := c.fails(ctx, p)
		if f == nil {
			return nil
		}
		paused := f.Result.Ageing.InCalls
		long := slices.IndexFunc(paused, func(call run.PausedCall) bool { return p.Steps[call.ClockStep].By > c.longestWaitInCall() })
		if long < 0 {
			return f
		}
		p = c.shorten(ctx, p, paused[long])
	}
	return nil
}

// shorten lets the call begin as late as the violation allows.
func (c realTimeControl) shorten(ctx context.Context, p *plan.Plan, call run.PausedCall) *plan.Plan {
	whole := p.Steps[call.ClockStep].By
	split := func(before, inside time.Duration) *plan.Plan {
		steps := slices.Clone(p.Steps)
		steps[call.ClockStep].By = inside
		return plan.With(p, slices.Insert(steps, call.Step, plan.Step{Verb: plan.ClockStep, By: before}))
	}
	if outside := split(whole, 0); c.fails(ctx, outside) != nil {
		return outside
	}
	tooLate := sort.Search(int(whole/time.Second), func(seconds int) bool {
		before := time.Duration(seconds) * time.Second
		return c.fails(ctx, split(before, whole-before)) == nil
	})
	before := time.Duration(tooLate)*time.Second - c.lead
	return split(max(before, 0), c.longestWaitInCall())
}
