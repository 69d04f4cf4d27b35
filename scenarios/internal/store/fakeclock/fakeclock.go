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
	// betweenCalls passes after a call has returned, because a store may take its tokens from the time.
	betweenCalls = time.Microsecond
	// pace lets the clock follow real time while a call is under way, because that call may sleep.
	pace = time.Millisecond
	// answerTimeout is far longer than a bubble needs for a short sleep, also on a busy machine.
	answerTimeout = 5 * time.Second
)

// Clock is one bubble. It implements adapters.FakeClock, which documents the methods.
type Clock struct {
	requests    chan func() // for the bubble's first goroutine
	ended       chan struct{}
	now         atomic.Int64 // in ns since 1970
	hasReturned atomic.Bool  // a call, since the time has moved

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
		leftGoroutines := hasStarted && recover() != nil // such as a janitor that never stops
		close(c.ended)
		if leftGoroutines {
			c.keepStore()
		}
	}()
	synctest.Test(t, func(*testing.T) {
		hasStarted = true
		time.Sleep(time.Until(start))
		for !c.isStopped {
			(<-c.requests)()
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

// publish runs in the bubble.
func (c *Clock) publish() {
	now := time.Now().UnixNano()
	for known := c.now.Load(); known < now && !c.now.CompareAndSwap(known, now); {
		known = c.now.Load()
	}
}

func (c *Clock) sleep(d time.Duration) {
	time.Sleep(d)
	c.publish()
}

// place says where the goroutine of a context runs.
type place int

const (
	outside place = iota
	beside        // in the bubble, perhaps with other calls
	alone
)

type placeKey struct{ *Clock }

// Do implements adapters.FakeClock.
func (c *Clock) Do(ctx context.Context, f func(context.Context)) {
	where, _ := ctx.Value(placeKey{c}).(place)
	if where == outside {
		c.handOver(ctx, beside, f)
		return
	}
	if where == alone {
		time.Sleep(betweenCalls)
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
func (c *Clock) handOver(ctx context.Context, where place, f func(context.Context)) {
	one := &call{done: make(chan struct{})}
	c.requests <- func() { c.begin(ctx, where, one, f) }
	c.await(ctx, where, one)
	switch {
	case one.panicked != "":
		panic(one.panicked)
	case !one.returned:
		runtime.Goexit()
	}
}

// begin runs on the bubble's first goroutine.
func (c *Clock) begin(ctx context.Context, where place, one *call, f func(context.Context)) {
	if c.hasReturned.Swap(false) {
		c.sleep(betweenCalls)
	}
	if ctx.Err() == nil { // the clock could not move while f waits for a context from outside
		ctx = context.WithoutCancel(ctx)
	}
	ctx, one.cancel = context.WithCancel(context.WithValue(ctx, placeKey{c}, where))
	over := make(chan struct{})
	go func() {
		defer func() {
			if p := recover(); p != nil {
				one.panicked = fmt.Sprintf("%v\n\n%s", p, debug.Stack())
			}
			one.cancel()
			c.publish()
			c.hasReturned.Store(true)
			close(one.done)
			close(over)
		}()
		f(ctx)
		one.returned = true
	}()
	if where == alone {
		<-over
	}
}

// await moves the clock for a call that takes long, and passes the end of its context on.
func (c *Clock) await(ctx context.Context, where place, one *call) {
	if where == alone {
		<-one.done
		return
	}
	ticker := time.NewTicker(pace)
	defer ticker.Stop()
	for ended := ctx.Done(); ; {
		request := func() { c.sleep(pace) }
		select {
		case <-one.done:
			return
		case <-ticker.C:
		case <-ended:
			ended, request = nil, func() { one.cancel() }
		}
		select {
		case <-one.done:
			return
		case c.requests <- request:
		}
	}
}

// IsStuck implements adapters.FakeClock.
func (c *Clock) IsStuck() bool { return !c.ask(func() { c.sleep(betweenCalls) }) }

// Stop implements adapters.FakeClock.
func (c *Clock) Stop(store any) {
	if !c.ask(func() { c.isStopped, c.store = true, store }) {
		return // the stuck bubble keeps the store
	}
	select {
	case <-c.ended:
	case <-time.After(answerTimeout): // a goroutine of the store waits for something outside
	}
}

// ask reports whether the first goroutine has run the request in time.
func (c *Clock) ask(request func()) bool {
	done, late := make(chan struct{}), time.After(answerTimeout)
	select {
	case c.requests <- func() { request(); close(done) }:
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
