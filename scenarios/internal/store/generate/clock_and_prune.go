package generate

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// clockTo moves the clocks to an instant such as the end of a lease, or to right before or after it.
func (d *planDrawer) clockTo(instant time.Duration) {
	offset := [...]time.Duration{0, 0, -d.precision(), d.precision(), time.Second}
	if d.ClockMargin() > 0 { // closer to the instant, the checker could not tell which side of it a call was on
		offset = [...]time.Duration{d.ClockMargin(), d.ClockMargin(), -d.ClockMargin(), 2 * d.ClockMargin(), d.ClockMargin()}
	}
	d.advance(instant - d.now + offset[d.intn(len(offset))])
}

// advance moves the clocks. It does nothing if the time may not move back, if the plan would wait too long in real time,
// or if a window of years would lead beyond the last instant of a plan. Skewed clocks need the other half of FarFuture.
func (d *planDrawer) advance(by time.Duration) {
	if by == 0 || by < 0 && d.forgetsByTime() || d.RealTime && d.now+by > d.MaxWait() || d.now+by >= plan.FarFuture/2 {
		return
	}
	if d.Ages && d.Prunes && d.now+by > farthestAgeing {
		return
	}
	d.now += by
	d.add(plan.Step{Verb: plan.ClockStep, By: by})
}

// farthestAgeing keeps the order of all records for a Prune. A time that is much older moves no further.
const farthestAgeing = 90 * 24 * time.Hour

// forgetsByTime reports whether records can vanish without Prune. Any worker's call may then remove any record, so the
// time must be the same for all workers and must not move back. A store with its own functions may sweep expired claims
// in any call, and no fact says so.
func (d *planDrawer) forgetsByTime() bool {
	return d.NeedsClaim && d.OneCall == "" || d.Contract.Clock == model.ServerClock || d.Contract.Retention == model.ByItself || d.Contract.LeaseIsRecord
}

// moveClock moves the clocks a little, or to an instant that matters for the message.
func (d *planDrawer) moveClock(k int) {
	s := &d.keys[k]
	switch d.intn(6) {
	case 0:
		if d.OneCall == model.Deliver && d.bool.Draw(d.t, "") {
			d.advance(d.Contract.Redelivery) // after it, a consumer must accept an unfinished message again
			return
		}
		d.advance(d.ShortWhile())
	case 1:
		d.clockTo(s.end)
	case 2:
		d.clockTo(s.updated + d.Contract.Window)
	case 3:
		d.advance((s.end - d.now) / 2 / d.precision() * d.precision())
	case 4:
		d.advance(-time.Second)
	case 5:
		if !d.ServerClock { // a few nanoseconds, which are less than the precision of most stores
			d.advance(time.Duration(1 + d.intn(64)))
		}
	}
}

// forget completes the message if needed and prunes its record around the end of the window. Then a worker may claim the
// message again.
func (d *planDrawer) forget(w, k int) {
	s := &d.keys[k]
	if s.state != model.Done || d.oneIn(4) {
		d.finish(w, k, plan.NoFault)
	}
	if d.oneIn(4) || d.RealTime && d.Contract.Window > d.MaxWait() { // at once, instead of after the window
		d.pruneAt(w, s.updated+max(d.precision(), d.ClockMargin()))
	} else {
		d.clockTo(s.updated + d.Contract.Window)
		d.pruneAt(w, d.now-d.Contract.Window)
	}
	if d.bool.Draw(d.t, "") {
		d.begin(w, k, plan.NoFault)
	}
}

// prune removes the records that are older than the window, than one message's record, or than now.
func (d *planDrawer) prune(w, k int) {
	s := &d.keys[k]
	switch d.intn(4) {
	case 0:
		d.pruneAt(w, d.now-d.Contract.Window)
	case 1:
		d.pruneAt(w, s.updated-d.ClockMargin())
	case 2:
		d.pruneAt(w, s.updated+max(d.precision(), d.ClockMargin()))
	case 3:
		d.pruneAt(w, d.now)
	}
}

// pruneAt prunes the records that were completed before the cut-off.
func (d *planDrawer) pruneAt(w int, cutOff time.Duration) {
	if !d.Prunes {
		return
	}
	d.add(plan.Step{Worker: w, Verb: model.Prune, By: cutOff - d.clockOf(w)})
	for k := range d.keys {
		if s := &d.keys[k]; s.state == model.Done && s.updated < cutOff {
			s.state = model.Absent
		}
	}
}

// marginsPerLease is the shortest lease on a server's clock, in clock margins. A shorter lease could end while the plan
// runs, at a moment that depends on luck.
const marginsPerLease = 10

func (d *planDrawer) drawLease() time.Duration {
	if d.FixedLease > 0 {
		return d.FixedLease
	}
	if d.RealTime {
		return d.ShortWhile() * time.Duration([...]int{1, 1, 1, 2}[d.intn(4)])
	}
	lease := [...]time.Duration{30 * time.Second, 10 * time.Second, 1900 * time.Millisecond, 24 * time.Hour, 1, 0}[d.intn(6)]
	if lease == 0 { // any length from a nanosecond to some weeks
		lease = time.Duration(1) << (1 + d.intn(52))
		lease += lease / 5 * time.Duration(d.intn(5))
	}
	lease = max(lease, marginsPerLease*d.ClockMargin())
	lease -= lease % d.precision()
	return max(lease, d.Contract.MinLease, d.precision())
}
