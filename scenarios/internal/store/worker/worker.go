package worker

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Worker knows what one consumer instance knows: its time, and the claims that it received.
type Worker struct {
	Number int           // from 1
	Time   time.Duration // the plan's time, since the epoch
	Skew   time.Duration // how far the worker's clock is off
	// HandleNumber counts the opened stores of a history, from 1; 0: the worker has not opened one yet.
	HandleNumber int
	Meeting      *Meeting // nil: the worker is not in lockstep

	keys   []model.Key
	zone   *time.Location
	clock  *Clock
	claims [][]claim // by key
	all    [][]claim // by key, of all workers; nil: the workers share nothing
}

// claim is a claim that a worker received, and the operation that answered with it.
type claim struct {
	operation int
	handle    int // that made it
	payload   int
	record    model.Record
	released  *atomic.Bool // by key; workers share it with the claim
}

// NewTeam returns the workers of a plan. If shared is set, each of them can present the claims of the others.
func NewTeam(p *plan.Plan, clock *Clock, shared bool) []Worker {
	var all [][]claim
	if shared {
		all = make([][]claim, len(p.Keys))
	}
	workers := make([]Worker, len(p.Zones))
	for i, zone := range p.Zones {
		workers[i] = Worker{Number: i + 1, keys: p.Keys, clock: clock, zone: time.FixedZone("", zone), claims: make([][]claim, len(p.Keys)), all: all}
	}
	return workers
}

// Now is the time on the worker's clock, in its time zone.
func (w *Worker) Now() time.Time { return w.unskewed().Add(w.Skew) }

func (w *Worker) unskewed() time.Time { return w.clock.Epoch.Add(w.clock.now(w.Time)).In(w.zone) }

// Crash makes the worker forget everything.
func (w *Worker) Crash() { w.HandleNumber, w.claims = 0, make([][]claim, len(w.keys)) }

// presented is the claim that a step presents; false: the worker has none.
func (w *Worker) presented(s *plan.Step) (claim, bool) {
	known := w.claims[s.Key-1]
	if s.Claim == plan.Handed && w.all != nil {
		known = w.all[s.Key-1]
	}
	switch n := len(known); {
	case n == 0, s.Claim == plan.NoClaim, s.Claim == plan.Previous && n == 1:
		return claim{}, false
	case s.Claim == plan.First:
		return known[0], true
	case s.Claim == plan.Previous:
		return known[n-2], true
	default:
		return known[n-1], true
	}
}

// Learn remembers the claim that an answer brought.
func (w *Worker) Learn(s *plan.Step, o *history.Operation) {
	if a := &o.Answer; s.Verb.Claims() && a.Outcome == model.OK && a.Yes {
		c := claim{o.ID, o.Handle, o.Payload, a.Record(), new(atomic.Bool)}
		w.claims[s.Key-1] = append(w.claims[s.Key-1], c)
		if w.all != nil {
			w.all[s.Key-1] = append(w.all[s.Key-1], c)
		}
	}
}

// Prepare fills in the arguments of a call. It returns false if the worker cannot make the call: the store lacks the
// method, or the worker has no claim to present. That happens in a plan that was shrunk, or drawn for another store.
func (w *Worker) Prepare(s *plan.Step, h *Handle, o *history.Operation) bool {
	o.Worker, o.Handle, o.Kind = w.Number, w.HandleNumber, s.Verb
	if s.Verb.Keyed() {
		o.Key = w.keys[s.Key-1]
	}
	now, cutOff := w.Now(), w.Now()
	if w.clock.Server {
		cutOff = w.unskewed() // an instant on the server's clock is not subject to the caller's skew
	}
	o.Now = model.InstantOf(now)
	if s.Verb.Keyed() && (h.Replays || h.Fingerprints) {
		w.prepareContent(s, h, o)
	}
	switch s.Verb {
	case model.Begin:
		o.Lease = h.LeaseOr(s.Lease)
		return h.Store != nil
	case model.BeginAs:
		o.Lease, o.Nonce = s.Lease, fmt.Sprintf("n%d", s.Nonce)
		return h.Rebeginner != nil
	case model.Complete:
		c, claimed := w.presented(s)
		if claimed && c.released.Load() {
			return false
		}
		if h.CommitsByKey && s.Effect != 0 {
			o.Effect = w.effect(o, s)
		}
		asksForNoClaim := s.Claim == plan.NoClaim && h.target.Contract.AcceptsMissing // such a store has accepted that in its set-up
		return h.Store != nil && !h.Lacks(model.Complete) && (claimed || !h.NeedsClaim || asksForNoClaim)
	case model.CompleteClaim:
		return h.Fencer != nil && w.present(s, h, o)
	case model.CommitEffect:
		o.Effect = w.effect(o, s)
		return h.Committer != nil && w.present(s, h, o)
	case model.CompleteResult:
		o.Result = string(s.Result.Bytes())
		return h.Keeper != nil && w.present(s, h, o)
	case model.Release:
		o.Now, o.Reason = model.InstantOf(cutOff), s.Reason.Text(fmt.Sprintf("reason %d", o.ID))
		o.VisibleAt = model.InstantOf(cutOff.Add(s.By))
		return h.Releaser != nil && w.present(s, h, o) && w.mayRelease(s, h)
	case model.Extend:
		o.Lease = h.LeaseOr(s.Lease)
		return h.Extender != nil && w.present(s, h, o)
	case model.Bury:
		o.Reason = s.Reason.Text(fmt.Sprintf("reason %d", o.ID))
		return h.DeadLetterer != nil && w.present(s, h, o)
	case model.Replay:
		return h.DeadLetterer != nil
	case model.ApplyOnce:
		o.Effect = w.effect(o, s)
		return h.Inbox != nil
	case model.Deliver:
		o.Delivery, o.Effect = s.Delivery, w.effect(o, s)
		return h.Consumer != nil
	case model.Prune:
		o.Now, o.Before = model.NoInstant, model.InstantOf(cutOff.Add(s.By))
		return h.Pruner != nil
	case model.Lookup:
		o.Now = model.NoInstant
		return h.Reader != nil
	default:
		panic("worker: no way to call " + string(s.Verb))
	}
}

// prepareContent fills in the payload and the result. Each call of a claim has the payload of its Begin.
func (w *Worker) prepareContent(s *plan.Step, h *Handle, o *history.Operation) {
	c, _ := w.presented(s)
	switch {
	case !h.Fingerprints:
	case !s.Verb.Claims():
		o.Payload = c.payload
	case s.OtherPayload:
		o.Payload = 2
	default:
		o.Payload = 1
	}
	if h.Replays && (s.Verb == model.Complete || s.Verb == model.CompleteClaim || s.Verb == model.CommitEffect) {
		o.Result, o.HasResult = string(s.Result.OfClaim(o.Key, c.operation)), true
	}
}

// present fills in the claim. It returns false if the worker lacks the claim that the step asks for.
func (w *Worker) present(s *plan.Step, h *Handle, o *history.Operation) bool {
	c, known := w.presented(s)
	if h.BindsClaims && c.handle != w.HandleNumber {
		return false
	}
	o.Claim = c.operation
	return known || s.Claim == plan.NoClaim && !h.NeedsClaim
}

// mayRelease lets a release by key happen once for each claim. No store could tell a second one from that of the next owner.
func (w *Worker) mayRelease(s *plan.Step, h *Handle) bool {
	if !h.target.Contract.ReleasesByKey {
		return true
	}
	c, known := w.presented(s)
	return known && !c.released.Swap(true)
}

// effect is one row of the ledger. Its id names the call, so that a second effect differs from the first one.
func (w *Worker) effect(o *history.Operation, s *plan.Step) model.Effect {
	return model.Effect{ID: fmt.Sprintf("e%d.%d %s", w.Number, o.ID, o.Key.ID), Account: "account", Amount: s.Effect}
}

// PrepareExternal fills in the request for an external effect, with the fencing token of the worker's claim.
func (w *Worker) PrepareExternal(s *plan.Step, o *history.Operation) (token uint64) {
	o.Worker, o.Handle, o.Kind, o.Key = w.Number, w.HandleNumber, model.External, w.keys[s.Key-1]
	o.Guard, o.Now = s.Guard, model.InstantOf(w.Now())
	o.Effect = model.Effect{ID: fmt.Sprintf("x%d.%d %s", w.Number, o.ID, o.Key.ID), Account: "account", Amount: s.Effect}
	if c, known := w.presented(s); known {
		o.Claim = c.operation
		return fencingToken(c.record)
	}
	return uint64(s.Delivery) // without a store, a later delivery is all that a token can say
}
