package generate

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// begin claims a message. An inbox or a consumer handles it completely.
func (d *planDrawer) begin(w, k int, f plan.Fault) {
	if d.OneCall != "" {
		d.deliver(w, k, f)
		return
	}
	s := &d.keys[k]
	step := plan.Step{Worker: w, Verb: model.Begin, Key: k + 1, Lease: d.drawLease(), Fault: f, Request: d.whichRequest(f)}
	step.OtherPayload = d.Fingerprints && d.oneIn(8)
	if d.Rebegins && d.bool.Draw(d.t, "") {
		if again := d.latestNonce(w, k); again > 0 && d.bool.Draw(d.t, "") {
			step.Nonce = again
		} else {
			d.nonce++
			step.Nonce = plan.NonceAt(d.nonce)
		}
		step.Verb = model.BeginAs
	}
	d.add(step)
	if s.state == model.Absent || s.state == model.Processing && d.clockOf(w) >= s.end {
		s.state, s.holder, s.end = model.Processing, w, d.clockOf(w)+step.Lease
		if f == plan.NoFault {
			s.claims[w-1]++
		}
	}
}

// latestNonce returns the nonce of the worker's latest attempt to claim a message; 0: there was none.
func (d *planDrawer) latestNonce(w, k int) int {
	for i := len(d.p.Steps) - 1; i >= 0; i-- {
		if s := &d.p.Steps[i]; s.Worker == w && s.Key == k+1 && s.Verb == model.BeginAs {
			return s.Nonce
		}
	}
	return 0
}

// finish completes a message. If a worker holds it, that worker completes it; else w claims it first.
func (d *planDrawer) finish(w, k int, f plan.Fault) {
	s := &d.keys[k]
	if s.state == model.Absent {
		d.begin(w, k, plan.NoFault)
	}
	if s.state == model.Processing {
		w = s.holder
	}
	w = max(w, 1)
	d.complete(w, k, plan.Latest, f)
	if s.state == model.Processing {
		s.state, s.updated = model.Done, d.clockOf(w)
	}
}

// complete makes one completing call, whether or not the worker owns the message.
func (d *planDrawer) complete(w, k int, claim plan.ClaimChoice, f plan.Fault) {
	if d.OneCall != "" {
		d.deliver(w, k, f)
		return
	}
	if d.Contract.ClaimIsMark {
		return
	}
	step := plan.Step{Worker: w, Verb: d.keys[k].completion, Key: k + 1, Fault: f, Request: d.whichRequest(f)}
	if step.Verb != model.Complete {
		step.Claim = claim
	}
	switch step.Verb {
	case model.CommitEffect:
		step.Effect = plan.AmountAt(1 + len(d.p.Steps))
	case model.Complete:
		if d.CommitsByKey {
			step.Effect = int64(1 + len(d.p.Steps))
		}
	case model.CompleteResult:
		step.Result = [...]plan.ResultValue{plan.ZeroBytes, plan.NilBytes, plan.EmptyBytes, plan.NullBytes, plan.InvalidBytes, plan.ManyBytes}[d.intn(6)]
	}
	d.add(step)
}

// presentStaleClaim lets a worker come back with a claim that it received earlier.
func (d *planDrawer) presentStaleClaim(k int) {
	s := &d.keys[k]
	w := d.anyWorker()
	for range d.p.Zones {
		if s.claims[w-1] > 0 {
			break
		}
		w = w%len(d.p.Zones) + 1
	}
	claim := [...]plan.ClaimChoice{plan.Latest, plan.Previous, plan.First, plan.Latest, plan.Previous, plan.First, plan.Handed, plan.NoClaim}[d.intn(8)]
	switch {
	case claim == plan.Handed:
		w = d.otherWorker(s.holder)
	case s.claims[w-1] < 2 && claim != plan.NoClaim:
		claim = plan.Latest
	}
	switch step := (plan.Step{Worker: w, Key: k + 1, Claim: claim}); {
	case d.Releases && d.oneIn(6):
		step.Verb = model.Release
		if d.Contract.ReleasesByKey && claim == plan.Handed { // only the worker that has claimed may have the data for that
			step.Worker, step.Claim = max(s.holder, 1), plan.Latest
		}
		d.add(step)
	case d.Extends && d.oneIn(6):
		step.Verb, step.Lease = model.Extend, d.drawLease()
		d.add(step)
	case d.DeadLetters && d.oneIn(6):
		step.Verb = model.Bury
		d.add(step)
	default:
		d.complete(w, k, claim, plan.NoFault)
	}
}
