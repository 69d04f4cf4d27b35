// Package fakeclock gives a store that reads time.Now a clock of its own: that of a testing/synctest bubble.
//
// Only the store lives in the bubble. The kit stays outside with its budgets and watchdogs, and hands each call over. The bubble's
// first goroutine waits for those calls on a channel from outside. Time stands still meanwhile, because synctest moves it only if
// every goroutine waits for something inside the bubble.
package fakeclock

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// callInterval passes after a call has returned, because a store may take its tokens from the time.
	callInterval = time.Microsecond
	// tickInterval is the step in which the clock follows real time while a call is under way, because that call may sleep.
	tickInterval = time.Millisecond
	// answerTimeout is far longer than a bubble needs for a short sleep, also on a busy machine.
	answerTimeout = 5 * time.Second
)

// Clock is one bubble. It implements adapters.FakeClock, which documents the methods.
type Clock struct {
	requests    chan func() // for the bubble's first goroutine
	ended       chan struct{}
	now         atomic.Int64 // in ns since 1970
	hasReturned atomic.Bool  // a call has returned since callInterval last passed

	// These belong to the first goroutine.
	isStopped bool
	store     any
}

// Start begins one second before the next year in UTC. So the first lease and the first window cross an hour, a day and a month.
func Start(t *testing.T) *Clock {
	start := time.Date(time.Now().UTC().Year()+1, time.January, 1, 0, 0, -1, 0, time.UTC)
	c := &Clock{requests: make(chan func()), ended: make(chan struct{})}
	c.now.Store(start.UnixNano())
	go c.serve(t, start)
	return c
}

func (c *Clock) serve(t *testing.T, start time.Time) {
	hasStarted := false
	defer func() {
		leftGoroutines := false
		if hasStarted {
			// synctest.Test panics if goroutines are left in the bubble, such as a janitor that never stops.
			leftGoroutines = recover() != nil
		}
		close(c.ended)
		if leftGoroutines {
			c.keepStore()
		}
	}()
	synctest.Test(t, func(*testing.T) {
		hasStarted = true
		time.Sleep(time.Until(start))
		for !c.isStopped {
			request := <-c.requests
			request()
		}
	})
}

// keepStore never returns. A store may have a finalizer that stops its janitor through a channel. Finalizers run outside the
// bubble, where the use of that channel is a fatal error.
func (c *Clock) keepStore() {
	defer runtime.KeepAlive(c)
	select {}
}

// Now implements adapters.FakeClock.
func (c *Clock) Now() time.Time { return time.Unix(0, c.now.Load()).UTC() }

// publish makes the bubble's time visible to Now. Several goroutines of the bubble call it, and it never moves the time back.
func (c *Clock) publish() {
	now := time.Now().UnixNano()
	for {
		known := c.now.Load()
		if known >= now || c.now.CompareAndSwap(known, now) {
			return
		}
	}
}

func (c *Clock) sleep(d time.Duration) {
	time.Sleep(d)
	c.publish()
}

// callMode says where the goroutine of a context runs.
type callMode int

const (
	outside    callMode = iota
	concurrent          // in the bubble, perhaps with other calls
	alone               // in the bubble, while no other call can begin
)

type callModeKey struct{ *Clock }

// Do implements adapters.FakeClock.
func (c *Clock) Do(ctx context.Context, f func(context.Context)) {
	mode, _ := ctx.Value(callModeKey{c}).(callMode)
	if mode == outside {
		c.handOver(ctx, concurrent, f)
		return
	}
	if mode == alone {
		time.Sleep(callInterval)
	}
	defer c.publish()
	f(ctx)
}

// Alone implements adapters.FakeClock.
func (c *Clock) Alone(ctx context.Context, f func(context.Context)) { c.handOver(ctx, alone, f) }

// call is a function on its way through the bubble.
type call struct {
	done     chan struct{}
	cancel   context.CancelFunc // only for the bubble's goroutines
	returned bool
	panicked string
}

// handOver ends in the same way as f: it returns, panics, or ends its goroutine.
func (c *Clock) handOver(ctx context.Context, mode callMode, f func(context.Context)) {
	pending := &call{done: make(chan struct{})}
	c.requests <- func() { c.begin(ctx, mode, pending, f) }
	c.await(ctx, mode, pending)
	switch {
	case pending.panicked != "":
		panic(pending.panicked)
	case !pending.returned:
		runtime.Goexit()
	}
}

// begin runs on the bubble's first goroutine.
func (c *Clock) begin(ctx context.Context, mode callMode, pending *call, f func(context.Context)) {
	if c.hasReturned.Swap(false) {
		c.sleep(callInterval)
	}
	if ctx.Err() == nil { // the clock could not move while f waits for a context from outside
		ctx = context.WithoutCancel(ctx)
	}
	ctx = context.WithValue(ctx, callModeKey{c}, mode)
	ctx, pending.cancel = context.WithCancel(ctx)
	over := make(chan struct{}) // unlike pending.done it belongs to the bubble, so a wait for it lets the time move
	go func() {
		defer func() {
			if p := recover(); p != nil {
				pending.panicked = fmt.Sprintf("%v\n\n%s", p, debug.Stack())
			}
			pending.cancel()
			c.publish()
			c.hasReturned.Store(true)
			close(pending.done)
			close(over)
		}()
		f(ctx)
		pending.returned = true
	}()
	if mode == alone {
		<-over
	}
}

// await moves the clock for a call that takes long, and passes the end of its context on.
func (c *Clock) await(ctx context.Context, mode callMode, pending *call) {
	if mode == alone {
		<-pending.done
		return
	}
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	ended := ctx.Done()
	for {
		request := func() { c.sleep(tickInterval) }
		select {
		case <-pending.done:
			return
		case <-ticker.C:
		case <-ended:
			ended = nil // the call is canceled only once
			request = func() { pending.cancel() }
		}
		select {
		case <-pending.done:
			return
		case c.requests <- request:
		}
	}
}

// IsStuck implements adapters.FakeClock.
func (c *Clock) IsStuck() bool { return !c.ask(func() { c.sleep(callInterval) }) }

// Stop implements adapters.FakeClock.
func (c *Clock) Stop(store any) {
	stop := func() {
		c.isStopped = true
		c.store = store
	}
	if !c.ask(stop) {
		return // the stuck bubble keeps the store
	}
	select {
	case <-c.ended:
	case <-time.After(answerTimeout): // a goroutine of the store waits for something outside
	}
}

// ask reports whether the first goroutine has run the request in time.
func (c *Clock) ask(request func()) bool {
	done := make(chan struct{})
	late := time.After(answerTimeout)
	runAndSignal := func() {
		request()
		close(done)
	}
	select {
	case c.requests <- runAndSignal:
	case <-late:
		return false
	}
	select {
	case <-done:
		return true
	case <-late:
		return false
	}
}
