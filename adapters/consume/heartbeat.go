package consume

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// errLeaseOver cancels the handler if its lease could not be extended in time.
var errLeaseOver = fmt.Errorf("consume: extend: %w: the lease ended without an extension", ErrClaimLost)

// heartbeat extends the lease of one claim while its handler runs. The end of the lease has a timer of its own, because
// the goroutine that extends can hang in a call to the store.
type heartbeat struct {
	loop   *Loop
	claim  Claim
	ctx    context.Context         // for the calls to the store
	cancel context.CancelCauseFunc // cancels the handler
	hold   time.Time               // Options.HoldAtMost: no extension from here on

	mu     sync.Mutex
	until  time.Time   // the end of the lease, by the monotonic clock
	over   *time.Timer // cancels the handler at until, or later if the record is locked
	locks  int         // the handler's transactions that have locked the record and were not aborted
	fenced error       // the store's error that proves the claim lost

	done  chan struct{} // closed when the handler has returned
	ended chan struct{} // closed when the goroutine has returned
}

// heartbeatEnd says why a heartbeat ended. The zero value means that the handler returned first, or that there was no
// heartbeat.
type heartbeatEnd struct {
	fenced error // the store's error that proves the claim lost
	over   bool  // the lease ended without an extension
}

func (l *Loop) beat(ctx context.Context, cancel context.CancelCauseFunc, claim Claim, until time.Time) *heartbeat {
	b := &heartbeat{
		loop: l, claim: claim, cancel: cancel, until: until,
		hold: time.Now().Add(l.options.HoldAtMost),
		done: make(chan struct{}), ended: make(chan struct{}),
	}
	b.over = time.AfterFunc(time.Until(until), func() { cancel(errLeaseOver) })
	// If the caller's context ends, the handler needs time to stop. Keep its lease alive until then.
	b.ctx = context.WithoutCancel(ctx)
	go b.run()
	return b
}

// stop ends the heartbeat and waits for it. It lets a running call finish (the call has a timeout) instead of
// cancelling it, because a request that was already sent could reach the store after the completion or release that
// comes next.
func (b *heartbeat) stop() heartbeatEnd {
	close(b.done)
	<-b.ended
	b.mu.Lock()
	defer b.mu.Unlock()
	fired := !b.over.Stop()
	return heartbeatEnd{fenced: b.fenced, over: fired}
}

func (b *heartbeat) run() {
	defer close(b.ended)
	tick := time.NewTicker(b.loop.options.Heartbeat)
	defer tick.Stop()
	for {
		select {
		case <-b.done:
			return
		case <-tick.C:
		}
		now := time.Now()
		if !now.Before(b.hold) || !b.tick(now) {
			return
		}
	}
}

// tick extends the lease unless the record is locked, and reports whether to go on. After an error that proves nothing
// the next tick tries again, as long as the lease lasts.
func (b *heartbeat) tick(now time.Time) bool {
	b.mu.Lock()
	locked, left := b.locks > 0, b.until.Sub(now)
	b.mu.Unlock()
	if locked {
		return true
	}
	if left <= 0 {
		return false
	}
	err := b.extend(now, min(b.loop.options.Heartbeat, left))

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.locks > 0 {
		return true // the call may have waited for the handler's commit, which then fenced it
	}
	return !b.cancelIfLost(err)
}

// extend calls the store once. After a success it moves the end of the lease.
func (b *heartbeat) extend(called time.Time, timeout time.Duration) error {
	lease, c := b.loop.options.Lease, &b.claim
	ctx, cancel := context.WithTimeout(b.ctx, timeout)
	defer cancel()
	b.loop.clock.sync(ctx)
	if _, err := b.loop.extender.Extend(ctx, c.Consumer, c.MessageID, c.Record, b.loop.clock.now(), lease); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reschedule(called.Add(lease))
	return nil
}

// Locked pauses the heartbeat. An Extend would wait for the handler's own transaction, and so does a takeover.
func (b *heartbeat) Locked() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.locks++
	b.reschedule(b.until)
}

// Aborted resumes the heartbeat. The lease may have ended during the pause, so an overdue extension comes first.
func (b *heartbeat) Aborted() {
	o, now := &b.loop.options, time.Now()
	b.mu.Lock()
	overdue := b.until.Sub(now) < o.Lease-o.Heartbeat
	b.mu.Unlock()
	var err error
	if overdue && now.Before(b.hold) {
		err = b.extend(now, o.Heartbeat)
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.locks--
	b.cancelIfLost(err)
	b.reschedule(b.until)
}

// reschedule sets the end of the lease, and the timer that cancels the handler. The caller holds mu.
func (b *heartbeat) reschedule(until time.Time) {
	if !b.over.Stop() {
		return // the handler was already cancelled, and the heartbeat ends at the next tick
	}
	b.until = until
	deadline := until
	if b.locks > 0 {
		deadline = b.hold.Add(b.loop.options.Lease) // no extension could have lasted longer
	}
	b.over.Reset(time.Until(deadline))
}

// cancelIfLost cancels the handler if err proves that the claim is lost. The caller holds mu.
func (b *heartbeat) cancelIfLost(err error) bool {
	if !lost(err) {
		return false
	}
	b.fenced = err
	b.cancel(claimError("extend", err))
	return true
}
