package campaign

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// An accepted risk excuses only the harm that this store also does without a race. So the run first makes each risky call alone,
// and each later history lists the calls that were harmless. No verdict counts here. If a call goes wrong, its excuse stays, and
// the later plans report the failure.

// observeRiskyCalls sets the harmless calls of the target.
func (g *Campaign) observeRiskyCalls(ctx context.Context, total *Totals, _ time.Time) error {
	g.Target.Harmless, g.Target.RepliesForRecord = nil, nil
	var harmless []history.HarmlessCall
	replies := map[model.Kind][]string{}
	for _, risky := range handwritten.ObservedRisks(g.Planner.Profile) {
		seen, err := g.playInTime(ctx, total, risky)
		if err != nil {
			return err
		}
		harmless = append(harmless, seen.harmless(risky.Calls)...)
		maps.Copy(replies, seen.repliesForRecord(risky.Calls))
	}
	g.Target.Harmless, g.Target.RepliesForRecord = harmless, replies
	return nil
}

// playInTime repeats the risky calls until the machine is fast enough for them. A spoiled call keeps its excuse, which can hide a race.
// So the pass is partial if no try is in time.
func (g *Campaign) playInTime(ctx context.Context, total *Totals, risky handwritten.RiskyCalls) (seen playedSteps, err error) {
	result, err := g.repeater.Repeat(ctx, func() (intime.Try, error) {
		seen, err = g.traceAlone(ctx, risky.Plan)
		wasTooSlow := func(r handwritten.RiskyCall) bool { return seen.wasTooSlow(r, risky.Plan) }
		return intime.Try{IsLate: slices.ContainsFunc(risky.Calls, wasTooSlow)}, err
	})
	if result == intime.InTime {
		return seen, err
	}
	const doubt = "the calls of a late worker took too long to show what the accepted risk has to allow, so it may hide a race; " +
		"the machine is busy, or the store's lease or TTL is too short for its calls"
	total.addDoubt(note.BusyMachine, doubt)
	return seen, nil
}

// playedSteps has the calls of a plan by their step. A step that made no call has none.
type playedSteps struct {
	contract model.Contract
	calls    map[int]*history.Operation
	requests map[int][]*instance.Stop // nil: the store has no server
}

// traceAlone runs a plan in a sandbox of its own, and traces each call. The result is empty if a call hung or the ageing failed.
func (g *Campaign) traceAlone(ctx context.Context, p *plan.Plan) (seen playedSteps, err error) {
	requests := map[int][]*instance.Stop{}
	trace := func(x *run.Execution, take func(...plan.Step) bool) {
		for i, step := range p.Steps {
			taken := take(step)
			if !taken || !step.IsCall() || x.Calls() == nil {
				continue
			}
			if call := x.Calls()[step.Worker-1]; call != nil {
				requests[i] = call.Trace()
			}
		}
	}
	played, err := g.playAlone(ctx, p, playOptions{traced: true, leader: trace, leadsAll: true})
	if err != nil || played.Result.Hung || played.Result.Ageing.Err != nil {
		return seen, err
	}
	r := played.Result
	seen = playedSteps{g.Planner.Profile.Contract, map[int]*history.Operation{}, requests}
	for i, step := range r.Steps {
		seen.calls[step] = &r.History.Operations[i]
	}
	return seen, nil
}

// harmless lists a call only if it was harmless each time that it found such a record.
func (s playedSteps) harmless(risky []handwritten.RiskyCall) (calls []history.HarmlessCall) {
	harmful := map[history.Found]bool{}
	for _, r := range risky {
		if harmful[r.Finds] {
			continue
		}
		harmful[r.Finds] = !s.isAsIntended(r) || !s.didNoHarm(r)
	}
	for _, r := range risky {
		if harmful[r.Finds] {
			continue
		}
		seen := history.HarmlessCall{Kind: s.calls[r.Step].Kind, Finds: r.Finds}
		calls = wording.AppendNew(calls, seen)
	}
	return calls
}

// repliesForRecord returns the replies that a completion gets only if it finds a record, by the kind of completion.
func (s playedSteps) repliesForRecord(risky []handwritten.RiskyCall) map[model.Kind][]string {
	withoutRecord := slices.IndexFunc(risky, func(r handwritten.RiskyCall) bool {
		return r.Finds == history.FoundNothing && s.isAsIntended(r)
	})
	byKind := map[model.Kind][]string{}
	for _, r := range risky {
		findsClaim := r.Finds != history.FoundNothing && r.Finds != history.FoundDone
		if !findsClaim || !s.isAsIntended(r) || !s.didNoHarm(r) {
			continue
		}
		replies := run.Replies(s.requests[r.Step])
		showsRecord := slices.ContainsFunc(s.requests[r.Step], isUpdate) // the reply to an UPDATE has the number of rows
		if withoutRecord >= 0 {
			showsRecord = replies != run.Replies(s.requests[risky[withoutRecord].Step])
		}
		if kind := s.calls[r.Step].Kind; showsRecord {
			byKind[kind] = append(byKind[kind], replies)
		}
	}
	return byKind
}

// isAsIntended reports whether the call found the intended record. On a busy machine, a short lease can end too early for that.
func (s playedSteps) isAsIntended(r handwritten.RiskyCall) bool {
	call, proof := s.calls[r.Step], s.calls[r.Proof]
	if call == nil || proof == nil || s.calls[r.Asks] == nil {
		return false
	}
	if !proof.Granted() || call.Fault != 0 {
		return false
	}
	if r.Finds == history.FoundNothing && slices.ContainsFunc(s.requests[r.Step], updatesRow) {
		return false // the record has expired, but its row is still there
	}
	if r.IsUnclaimed {
		// A worker that remembers its claims may skip this call, and would not skip a late one. Only a written DONE shows anything.
		return call.Answer.Outcome == model.OK && s.didNoHarm(r)
	}
	return !s.outlastedLease(r)
}

// outlastedLease reports whether the claim of a successor may have expired before the call could find it.
func (s playedSteps) outlastedLease(r handwritten.RiskyCall) bool {
	call, takeover := s.calls[r.Step], s.calls[r.Proof]
	if r.Finds != history.FoundSuccessor || call == nil || takeover == nil {
		return false
	}
	return takeover.Granted() && returnedAt(call).Sub(calledAt(takeover)) >= s.certainly(takeover.Lease)
}

// wasTooSlow reports whether a faster run could show more about a call. No run can if the plan's own pauses, or the error of the
// store's clock, take most of a lease or of the window.
func (s playedSteps) wasTooSlow(r handwritten.RiskyCall, p *plan.Plan) bool {
	if s.outlastedLease(r) {
		lease := s.calls[r.Proof].Lease
		return s.certainly(lease) > lease/2
	}
	call, asks := s.calls[r.Step], s.calls[r.Asks]
	if call == nil || asks == nil || !asks.Granted() {
		return false
	}
	// That grant looks like a dropped completion, but the store may only have forgotten its DONE by then.
	var planned time.Duration
	for _, step := range p.Steps[r.Step:r.Asks] {
		planned += step.By
	}
	window := s.certainly(s.contract.Window)
	return planned < window/2 && returnedAt(asks).Sub(calledAt(call)) >= window
}

// certainly returns how much of a lease or a window is sure to last.
func (s playedSteps) certainly(d time.Duration) time.Duration {
	return d - s.contract.ClockError - s.contract.Precision
}

func (s playedSteps) didNoHarm(r handwritten.RiskyCall) bool {
	call, asks := s.calls[r.Step], s.calls[r.Asks]
	releasesByToken := call.Kind == model.Release && !s.contract.ReleasesByKey
	if !releasesByToken && slices.ContainsFunc(s.requests[r.Step], isRead) {
		return false // its check and its write can see different records
	}
	if call.Kind != model.Release && call.Answer.Outcome != model.OK {
		return true // the worker learns that it was late
	}
	return asks.Answer.Outcome == model.OK && !asks.Answer.Yes && asks.Answer.State != model.Processing
}

func isRead(s *instance.Stop) bool { return s.Request.Role == proxy.Read && !s.IsPreamble() }

func isUpdate(s *instance.Stop) bool { return statement.Verb(s.Request.Text) == "UPDATE" }

func updatesRow(s *instance.Stop) bool {
	return isUpdate(s) && slices.Contains(strings.Fields(s.Reply.Summary), "1")
}

// calledAt and returnedAt return the server's time if its clock decides, and otherwise the caller's.
func calledAt(o *history.Operation) model.Instant { return cmp.Or(o.CalledAt, o.Now) }

func returnedAt(o *history.Operation) model.Instant { return cmp.Or(o.ReturnedAt, o.Now) }
