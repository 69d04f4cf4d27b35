package storeprobe

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// A TTL says when a DONE record may end, but not how. The server may remove the record, or a claim may ignore it. Or it blocks its
// key until Prune runs, which is then a clean-up job, and may have a cut-off of its own.

// ending is the way in which a DONE record ends after its TTL.
type ending int

const (
	neverEnds ending = iota
	endsByItself
	endsInPrune
)

// longAfter is later than the latest end of a record that [model.Contract.ExpiresLate] allows.
func (o *observer) longAfter() time.Duration { return 4 * o.TTL }

// observeEnding completes some messages, and asks for one after each step in time. If all are refused, it asks once more after the
// job. Each question has its own message, because a duplicate may renew a record. pass returns the time after a step.
func (o *observer) observeEnding(ctx context.Context, pass func(time.Duration) time.Time, steps ...time.Duration) ending {
	now := pass(0)
	var messages []storefuncs.Call
	var stateOfDone model.State
	for range len(steps) + 1 {
		c, isDone := o.handleNew(ctx, now)
		if !isDone {
			return endsByItself // the plans report the failed call
		}
		_, _, stateOfDone, _ = o.CallBegin(ctx, c) // a worker's cache, which does not age, has the record from now on
		messages = append(messages, c)
	}
	for i, step := range steps {
		now = pass(step)
		if o.answersOtherwise(ctx, messages[i], now, stateOfDone) {
			return endsByItself
		}
	}
	if o.Prune == nil {
		return neverEnds
	}
	o.drain(ctx, now.Add(-o.TTL))
	if o.isGranted(ctx, messages[len(steps)], now) {
		return endsInPrune
	}
	return neverEnds
}

// measureLateEnd notes the last half window in which a record was still refused, if that is later than a rounded or jittered TTL
// would be. It notes nothing unless the record then ends, because a worker's cache does not age.
func (o *observer) measureLateEnd(ctx context.Context, ends ending, pass func(time.Duration) time.Time) {
	steps := append(o.stepsTo(o.TTL*3/2), o.TTL/2, o.TTL/2, o.TTL)
	now := pass(0)
	var messages []storefuncs.Call
	for range steps {
		c, isDone := o.handleNew(ctx, now)
		if !isDone {
			return // the plans report the failed call
		}
		messages = append(messages, c)
	}
	var age, keptFor time.Duration
	for i, step := range steps {
		age += step
		c := messages[i]
		c.Now = pass(step)
		c.Effect = storefuncs.NoEffect{}
		if ends == endsInPrune {
			o.drain(ctx, c.Now.Add(-o.TTL))
		}
		_, granted, _, err := o.CallBegin(ctx, c)
		switch {
		case err != nil:
			return
		case granted:
			o.KeptFor = keptFor
			return
		case age > o.TTL:
			keptFor = age
		}
	}
}

// answersOtherwise reports whether time has had an effect on a message that was refused. The plans judge the new answer.
func (o *observer) answersOtherwise(ctx context.Context, c storefuncs.Call, now time.Time, before model.State) bool {
	c.Now = now
	_, granted, state, err := o.CallBegin(ctx, c)
	noLongerDone := before == model.Done && state != model.Done
	return granted || err != nil || noLongerDone
}

// observeJob finds out whether records end only in Prune. A test forbids that with Retention: ByItself.
func (o *observer) observeJob(ctx context.Context) {
	if o.TTL == 0 || o.Contract.Retention == model.ByItself || !o.reachesTTL() {
		return
	}
	ends := o.endingByCallNow // a second probe would turn that clock back, which stops a queue of records or a timed sweep
	if o.Facts.Clock == model.ServerClock {
		ends = o.endingByOwnClock(ctx)
	}
	o.JobKeepsRecords = ends == neverEnds && o.Facts.Clock == model.ServerClock
	if ends == endsInPrune {
		o.Facts.ExpiresInPrune = true
		o.Gaps = append(o.Gaps, "that Prune removes each expired record: it may work in batches, so only the first calls checked that")
	}
}

func (o *observer) endingByOwnClock(ctx context.Context) ending {
	if !o.skipsTime() {
		return o.observeEnding(ctx, o.passOwnClock, o.TTL+shortestRealTime, 2*o.TTL)
	}
	return o.observeEnding(ctx, o.passOwnClock, o.stepsTo(o.longAfter())...)
}

func (o *observer) passOwnClock(d time.Duration) time.Time {
	o.passTime(d)
	return time.Now()
}

// observeLateEnd is for a store with its own clock. It waits for no window in real time.
func (o *observer) observeLateEnd(ctx context.Context) {
	if o.TTL == 0 || o.Facts.Clock != model.ServerClock || !o.skipsTime() {
		return
	}
	ends := endsByItself
	if o.Facts.ExpiresInPrune {
		ends = endsInPrune
	}
	o.measureLateEnd(ctx, ends, o.passOwnClock)
}

// stepsTo stops once before the end of the TTL, as the plans do, because ageing does not move a time that has become too old.
func (o *observer) stepsTo(age time.Duration) []time.Duration {
	beforeEnd := max(o.TTL-time.Minute, 0)
	return []time.Duration{beforeEnd, age - beforeEnd}
}

// jobHasOwnClock is for a store whose other calls go by Call.Now. It reports whether Prune removes a record that is young by
// Call.Now and by the cut-off, but old by the real clock.
func (o *observer) jobHasOwnClock(ctx context.Context) bool {
	if o.TTL == 0 || o.Prune == nil {
		return false
	}
	past := time.Now().Add(-o.longAfter())
	return o.prunesByOtherClock(ctx, past, past.Add(-o.longAfter()))
}
