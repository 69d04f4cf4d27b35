package generate

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func (d *planDrawer) redeliver(w, k int) {
	if d.keys[k].state == model.Processing {
		d.finish(w, k, plan.NoFault)
	}
	d.begin(w, k, plan.NoFault)
}

func (d *planDrawer) loseFinishReply(w, k int) {
	d.finish(w, k, d.anyReplyFault())
	d.finish(d.keys[k].holder, k, plan.NoFault)
}

// chooseKey returns the message for a sequence: usually k. If the sequence needs a claim but k is DONE for good, it takes
// another message, or adds a new one. A store that forgets by itself does not do so while a plan runs, so all messages
// would soon be DONE.
func (d *planDrawer) chooseKey(s sequence, k int) int {
	if !s.needsClaim || d.keys[k].state != model.Done || d.Prunes && d.Contract.Retention == model.UntilPruned {
		return k
	}
	if i := slices.IndexFunc(d.keys, func(e keyEstimate) bool { return e.state != model.Done }); i >= 0 {
		return i
	}
	next := slices.IndexFunc(d.spare, func(k model.Key) bool { return !slices.Contains(d.p.Keys, k) })
	if next < 0 {
		return k
	}
	d.p.Keys = append(d.p.Keys, d.spare[next])
	d.keys = append(d.keys, d.newEstimate())
	return len(d.keys) - 1
}

// takeOver lets another worker claim the message around the end of its lease. Then the stale owner may come back.
func (d *planDrawer) takeOver(w, k int) {
	s := &d.keys[k]
	if s.state != model.Processing {
		d.begin(w, k, plan.NoFault)
	}
	d.clockTo(s.end)
	d.begin(d.otherWorker(s.holder), k, plan.NoFault)
	if d.bool.Draw(d.t, "") {
		d.presentStaleClaim(k)
	}
}

// takeOverRepeatedly takes one message over again and again, because a store may count claims in a small column.
func (d *planDrawer) takeOverRepeatedly(w, k int) {
	s := &d.keys[k]
	if s.state == model.Done {
		d.forget(w, k)
	}
	for range 3 + d.intn(10) {
		if s.state != model.Processing {
			d.begin(w, k, plan.NoFault)
			continue
		}
		d.advance(s.end - d.now)
		d.begin(d.otherWorker(s.holder), k, plan.NoFault)
	}
	d.presentStaleClaim(k)
}

// loseBeginReply loses the answer to a claim attempt. The worker tries again.
func (d *planDrawer) loseBeginReply(w, k int) {
	if d.OneCall != "" {
		d.breakDelivery(w, k)
		return
	}
	d.begin(w, k, d.anyReplyFault())
	d.begin(w, k, plan.NoFault)
}

// lookUpTwice reads a record before and after another worker changes it, because a reader may cache the first answer.
func (d *planDrawer) lookUpTwice(w, k int) {
	if !d.LooksUp {
		return
	}
	read := plan.Step{Worker: w, Verb: model.Lookup, Key: k + 1}
	d.add(read)
	switch other := d.otherWorker(w); d.intn(6) {
	case 0:
		d.begin(other, k, plan.NoFault)
	case 1:
		d.finish(other, k, plan.NoFault)
	case 2:
		d.clockTo(d.keys[k].end)
		d.begin(other, k, plan.NoFault)
	case 3:
		d.release(other, k)
	case 4:
		d.forget(other, k)
	default:
		return
	}
	d.add(read)
}

// crash makes a worker lose its handle and its claims.
func (d *planDrawer) crash(w int) {
	d.add(plan.Step{Worker: w, Verb: plan.CrashStep})
	for i := range d.keys {
		d.keys[i].claims[w-1] = 0
	}
}

func (d *planDrawer) skewClockOf(w int) {
	if d.forgetsByTime() && !d.ServerClock {
		return
	}
	d.skew[w-1] = [...]time.Duration{0, time.Second, -time.Second, time.Hour, -time.Hour}[d.intn(5)]
	d.add(plan.Step{Worker: w, Verb: plan.SkewStep, By: d.skew[w-1]})
}

// cancel makes a call whose context ended before the call.
func (d *planDrawer) cancel(w, k int) {
	switch s := &d.keys[k]; d.intn(4) {
	case 1:
		if s.state == model.Processing {
			w = s.holder
		}
		d.complete(w, k, plan.Latest, plan.NoFault)
	case 2:
		if d.Prunes {
			d.add(plan.Step{Worker: w, Verb: model.Prune, By: d.now - d.clockOf(w)})
			break
		}
		fallthrough
	case 3:
		if d.LooksUp {
			d.add(plan.Step{Worker: w, Verb: model.Lookup, Key: k + 1})
			break
		}
		fallthrough
	default:
		if d.OneCall != "" {
			d.deliver(w, k, plan.NoFault)
			break
		}
		d.add(plan.Step{Worker: w, Verb: model.Begin, Key: k + 1, Lease: d.drawLease()})
	}
	d.p.Steps[len(d.p.Steps)-1].Cancelled = true
}
