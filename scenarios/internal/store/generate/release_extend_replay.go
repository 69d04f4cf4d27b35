package generate

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// ensureOwner returns a worker that owns the message. If there is none, w claims the message first.
func (d *planDrawer) ensureOwner(w, k int) int {
	s := &d.keys[k]
	if s.state != model.Processing || s.claims[s.holder-1] == 0 {
		d.begin(w, k, plan.NoFault)
	}
	return max(s.holder, 1)
}

// release gives a claim back. The message becomes visible at once, later, or after the end of the lease, and another
// worker claims it around that instant.
func (d *planDrawer) release(w, k int) {
	if !d.Releases {
		return
	}
	w = d.ensureOwner(w, k)
	s := &d.keys[k]
	by := [...]time.Duration{0, 5 * d.ShortWhile(), -d.ShortWhile(), time.Hour}[d.intn(4)]
	if d.RealTime {
		by = min(by, d.ShortWhile())
	}
	if d.Contract.ReleasesAtOnce {
		by = 0
	}
	d.add(plan.Step{Worker: w, Verb: model.Release, Key: k + 1, By: by, Fault: d.sometimesUnseen()})
	if s.state == model.Processing {
		s.end = d.clockOf(w) + by
	}
	if by > 0 {
		d.begin(d.otherWorker(w), k, plan.NoFault)
		d.clockTo(s.end)
	}
	d.begin(d.otherWorker(w), k, plan.NoFault)
	if d.bool.Draw(d.t, "") {
		d.complete(w, k, plan.Latest, plan.NoFault) // by the worker that released it
	}
}

// extend prolongs a lease. Another worker tries to claim the message around the old end, and perhaps the new one.
func (d *planDrawer) extend(w, k int) {
	if !d.Extends {
		return
	}
	w = d.ensureOwner(w, k)
	s := &d.keys[k]
	oldEnd := s.end
	lease := d.drawLease()
	d.add(plan.Step{Worker: w, Verb: model.Extend, Key: k + 1, Lease: lease, Fault: d.sometimesUnseen()})
	if s.state == model.Processing {
		s.end = max(s.end, d.clockOf(w)+lease)
	}
	d.clockTo(oldEnd)
	d.begin(d.otherWorker(w), k, plan.NoFault)
	if d.bool.Draw(d.t, "") {
		d.clockTo(s.end)
		d.begin(d.otherWorker(w), k, plan.NoFault)
	}
}

// bury makes the message a dead letter. It may be replayed right after.
func (d *planDrawer) bury(w, k int) {
	if !d.DeadLetters {
		return
	}
	w = d.ensureOwner(w, k)
	s := &d.keys[k]
	d.add(plan.Step{Worker: w, Verb: model.Bury, Key: k + 1, Fault: d.sometimesUnseen()})
	if s.state == model.Processing {
		s.state, s.end = model.Dead, 0
	}
	d.begin(d.otherWorker(w), k, plan.NoFault)
	if d.bool.Draw(d.t, "") {
		d.replay(w, k)
	}
}

// replay makes a dead letter claimable again. Its stale owner may come back first.
func (d *planDrawer) replay(w, k int) {
	if !d.DeadLetters {
		return
	}
	s := &d.keys[k]
	d.add(plan.Step{Worker: w, Verb: model.Replay, Key: k + 1})
	if s.state == model.Dead {
		s.state, s.end = model.Processing, d.clockOf(w)
	}
	if d.bool.Draw(d.t, "") {
		d.presentStaleClaim(k)
	}
	d.begin(d.otherWorker(w), k, plan.NoFault)
}
