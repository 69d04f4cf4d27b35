package looptest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// A loop never comes to rest, so the kit waits for what it can see, and goes on when nothing moves. These times only decide when
// the next thing happens. A verdict depends on the recovery time, the lease and the time limits of the broker.
const (
	// quietPeriod is how long a loop has to make no progress before the kit takes the next step.
	quietPeriod = 300 * time.Millisecond
	// commitTimeout is for a loop that commits each message. Without this wait it would be asked to end just before its last
	// commit, and another consumer would have to start.
	commitTimeout = 50 * time.Millisecond
	// longBackOff is the longest pause between two attempts that the kit sits out.
	longBackOff = 2 * time.Second
	// receiveTimeout is how long a new consumer may take to receive a message.
	receiveTimeout = 3 * time.Second
)

// wait reports whether done became true before the loop had been quiet for some time. done runs under x.Mu.
func (x *execution) wait(ctx context.Context, quiet time.Duration, done func() bool) (isDone bool) {
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		x.Mu.Lock()
		defer x.Mu.Unlock()
		isDone = done()
		isQuiet := x.parked == 0 && w.Quiet > quiet
		return isDone || isQuiet
	})
	return isDone
}

// awaitRecovery is a long wait, which ends when done is true or the loop has been quiet for the limit. done runs under x.Mu.
//
// Meanwhile the kit gives a quiet loop what time would give it in production: a failing handler is repaired, the broker
// repeats unacknowledged messages, and new messages arrive.
func (x *execution) awaitRecovery(ctx context.Context, limit time.Duration, done func() bool) (isDone bool) {
	return recoveryWait{x: x, limit: limit, done: done}.await(ctx)
}

func (r recoveryWait) await(ctx context.Context) (isDone bool) {
	r.ackTimeout = quietPeriod
	r.faultsAtProbe = -1
	r.x.Poll(ctx, func(w *timeout.Stopwatch) bool { return r.poll(ctx, w) })
	return r.isDone
}

// recoveryWait is the state of one [execution.awaitRecovery].
type recoveryWait struct {
	x      *execution
	limit  time.Duration
	done   func() bool
	isDone bool
	// isTotal says that the limit is for the whole wait, and not for the loop's silence.
	isTotal bool

	// These count from the start of the wait.
	nextLookAt       time.Duration
	nextRedeliveryAt time.Duration
	allJoinedAt      time.Duration // since when all consumers are in the group

	ackTimeout    time.Duration // the quiet time after which the broker repeats messages
	faultsAtProbe int           // the faults that had fired at the last probe; -1: there was no probe
}

// poll reports whether the wait is over.
func (r *recoveryWait) poll(ctx context.Context, w *timeout.Stopwatch) bool {
	x := r.x
	if rig.Locked(&x.Mu, func() bool { return x.parked > 0 }) {
		w.Quiet = 0 // the kit itself holds the loop up
		return false
	}
	isLate := r.isLate(w)
	isLookDue := w.Quiet > commitTimeout && w.Total > r.nextLookAt
	if isLate || rig.Locked(&x.Mu, r.done) || isLookDue {
		x.Check("look at the messages", x.look(ctx))
		r.nextLookAt = w.Total + min(w.Total/2, time.Second)
	}

	x.Mu.Lock()
	r.isDone = r.done()
	r.endFaults(w)
	isOver := r.isDone || isLate || x.Failure != nil
	faults := x.faultsFired
	hasDefective := x.hasDefective()
	x.Mu.Unlock()
	if isOver {
		return true
	}

	x.AwaitsRecovery(ctx, w.Quiet, r.limit, "the loop handles a message that waits")
	if faults > 0 || hasDefective || w.Quiet > r.limit/2 {
		r.redeliverIfDue(ctx, w, hasDefective)
	}
	if w.Quiet > shutdownTimeout {
		x.killOverdue()
	}
	if faults > r.faultsAtProbe && w.Quiet > min(time.Second, r.limit/2) {
		r.faultsAtProbe = faults
		x.probe(ctx)
	}
	return false
}

// isLate reports whether the loop has been quiet for the limit, or only waits for a long lease to end.
func (r *recoveryWait) isLate(w *timeout.Stopwatch) bool {
	if w.Quiet > r.limit || (r.isTotal && w.Total > r.limit) {
		return true
	}
	x := r.x
	return x.endsWaitAtRefusal && w.Quiet > x.suite.refusalTimeout() && rig.Locked(&x.Mu, x.isRefused)
}

// endFaults ends the failures of the handler once the loop has been quiet for long enough. The caller holds x.Mu.
func (r *recoveryWait) endFaults(w *timeout.Stopwatch) {
	x := r.x
	if !x.allConsume() { // a consumer that starts has to meet the failure, too
		r.allJoinedAt = w.Total
	}
	if w.Quiet > quietPeriod {
		isLongQuiet := w.Quiet > min(receiveTimeout, r.limit/4)
		isGroupStable := w.Total-r.allJoinedAt > quietPeriod
		if isLongQuiet || (isGroupStable && x.showsScene()) {
			x.repair()
		}
	}
	if x.endsFaultsAtBackOff && x.faultsFired > 0 && w.Quiet > min(longBackOff, r.limit/4) {
		x.faultsDisabled = true
	}
}

func (r *recoveryWait) redeliverIfDue(ctx context.Context, w *timeout.Stopwatch, hasDefective bool) {
	if w.Quiet <= r.ackTimeout || w.Total <= r.nextRedeliveryAt {
		return
	}
	// Each timeout costs a delivery. It doubles, so that a slow handler does not use up those of the messages that wait.
	if r.x.redeliver(ctx) && !hasDefective {
		r.ackTimeout = min(2*r.ackTimeout, r.limit/2)
	}
	r.nextRedeliveryAt = w.Total + r.ackTimeout
}

// redeliver lets the broker's ack timeout run out, and reports whether a message was waiting for that.
func (x *execution) redeliver(ctx context.Context) (redelivered bool) {
	for _, c := range rig.Locked(&x.Mu, x.Running) {
		client, is := c.Client.(adapters.Redeliverer)
		if !is {
			continue
		}
		e := deliverylog.Event{At: x.Now(), Worker: c.Env.Worker, What: deliverylog.SessionOver}
		if had, _ := client.Redeliver(ctx); had { // after an error, the broker's own timeout does it
			x.Mu.Lock()
			x.Events = append(x.Events, e) // x.Add would count it as progress of the loop
			x.Mu.Unlock()
			redelivered = true
		}
	}
	return redelivered
}

// probe publishes one more message to each partition. It shows whether the loop still works, and its commit passes whatever the
// loop has left out.
func (x *execution) probe(ctx context.Context) {
	for partition := range x.partitions {
		if partition > 0 && x.batch != nil { // a race between two probes would be in no plan
			x.wait(ctx, quietPeriod, x.isDone)
		}
		x.publishNew(ctx, "last", partition)
	}
}
