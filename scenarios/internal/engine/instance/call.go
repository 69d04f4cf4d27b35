package instance

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Script says what happens to a call. Every field is optional.
type Script struct {
	// Decide returns the fault for a stop; [plan.Stall] parks the call there. At a request it must not block.
	Decide func(*Stop) plan.Fault
	// Stepwise parks the call at each stop whose order matters, until [Call.Continue].
	Stepwise bool
	// SkipsIncidental says that an incidental request is no step of its own; see [Stop.IsIncidental].
	SkipsIncidental bool
	// Scans says that the call reads its way through a Redis. How many reads that takes depends on other keys, so each of them
	// belongs to the step before it, and stays out of the trace.
	Scans bool
	// Concurrent says that several goroutines work in the call, as in a loop. Otherwise a request that arrives while the call is
	// parked passes, because it is a heartbeat.
	Concurrent bool
	// Background makes the call stand for what the program does by itself, such as its jobs. [Group.Settle] never waits for such
	// a call. It gets the requests that no other call can have sent, and those for which this function is true. isFree says that
	// the other call waits for neither the kit nor a server. The function must not block, nor call the instance.
	Background func(r *proxy.Request, origin Origin, isFree bool) bool
	// Classify refines Concurrent. It must not block, nor call the instance.
	Classify func(Arrival) Class
	// SparesJobs reports whether a crash may spare the job worker now; nil: never. It must not call the instance.
	SparesJobs func() bool
	// Lasts bounds an outage or a network fault. They also end when the call returns.
	Lasts time.Duration
	// Recovers turns every panic of the call into a [PanicError]. Otherwise only an injected one becomes that.
	Recovers bool
	// HasDeadline says that [plan.ContextCancelled] ends the context as a deadline does.
	HasDeadline bool
	// DeadlineAfter makes that deadline known from the start. The fault then waits for it.
	DeadlineAfter time.Duration
	// Renewal is the fault of the call's heartbeat.
	Renewal plan.Renewal

	Log func(Event)
	// Returned runs before the call counts as returned. It does not run in a dead instance.
	Returned func(error)
}

// Arrival is a request, with what its call did when it came.
type Arrival struct {
	*proxy.Request
	WaitsAt *Stop // where the call is parked; nil: it is not
	// Follows says that no other request is under way, and that the last one has just ended. One that a timer sends rarely does.
	Follows bool
}

// Class says what a request has to do with the other ones of its call.
type Class int

const (
	// Unclear may be a part of the work or a heartbeat.
	Unclear Class = iota
	// Sibling belongs to the work, and is sent side by side with other requests. A stepwise call parks it, too.
	Sibling
	// Periodic always passes, and is no part of the trace.
	Periodic
)

// Event is something that happened at a stop.
type Event struct {
	At     time.Time
	What   deliverylog.Step
	Detail string
	Stop   *Stop
	// Sent is for an event without a stop, such as the request to a provider. It has the lines of code that caused the event.
	Sent callsite.Sent
}

// State is what a call does.
type State int

// The states. [Group.Settle] finds out Blocked and Silent.
const (
	Running  State = iota
	Parked         // at a stop
	Blocked        // the server says that it waits for a lock of another call
	Silent         // it does not move while another call is parked, and the server knows no reason
	Returned       // by itself
	Dead           // with its instance, or cut off
)

// Call is one piece of work in an instance.
type Call struct {
	Instance *Instance
	group    *Group
	script   Script
	cancel   context.CancelFunc
	end      func() // the context, for a fault
	done     chan struct{}
	isCutOff atomic.Bool

	// Instance.mu guards the rest.
	returned bool
	waits    State   // Blocked, Silent or Running
	parked   []*Stop // the oldest first
	sent     []*Stop // requests without a reply
	trace    []*Stop // requests with a reply
	requests int     // the last [Stop.Number]
	// carriedFault is set while a step has only passed a preamble. The next request belongs to the same step, so it gets this
	// fault and does not park. See [Stop.IsPreamble].
	carriedFault *plan.Fault
	failAt       int       // the statement that the last step names
	stepped      *Stop     // the request of that step
	moved        time.Time // when the kit last let it go on
	background   bool      // see [Call.HasBackground]
	replied      time.Time // when its last request ended
	unclear      bool      // see [Call.HasUnclear]
	panicked     bool      // the kit has injected a panic
	renewals     renewals
}

// PanicError is the error of a call that panicked.
type PanicError struct{ Value string }

func (e PanicError) Error() string { return "panic: " + e.Value }

// Go starts a call. Its context ends with the instance, and when the call has returned.
func (g *Group) Go(ctx context.Context, i *Instance, script Script, do func(context.Context, *Call) error) *Call {
	callCtx, cancel, end := script.newContext(context.WithValue(ctx, hostKey{}, i.host))
	c := &Call{Instance: i, group: g, script: script, cancel: cancel, end: end, done: make(chan struct{}), moved: time.Now()}
	i.mu.Lock()
	i.calls = append(i.calls, c)
	i.mu.Unlock()
	g.add(c)
	if i.group.Swap(g) != g {
		i.readAddresses.Clear()
	}
	i.hasBackground.CompareAndSwap(false, script.Background != nil)
	unlink := context.AfterFunc(i.life, cancel)
	go goexit.Run(ctx, func() error { return c.run(callCtx, do) }, func(err error) {
		unlink()
		c.finish(err)
	})
	return c
}

//go:noinline
func (c *Call) run(ctx context.Context, do func(context.Context, *Call) error) (err error) {
	defer func() {
		c.Instance.mu.Lock()
		recovers := c.script.Recovers || c.panicked
		c.Instance.mu.Unlock()
		if !recovers {
			return
		}
		if p := recover(); p != nil {
			err = PanicError{fmt.Sprint(p)}
		}
	}()
	return do(ctx, c)
}

// isBelowRun reports whether [Call.run] can recover a panic of this goroutine. Any other panic would end the test binary.
func isBelowRun() bool {
	run := reflect.ValueOf((*Call).run).Pointer()
	var stack [256]uintptr
	depth := runtime.Callers(0, stack[:])
	return slices.ContainsFunc(stack[:depth], func(pc uintptr) bool { return runtime.FuncForPC(pc-1).Entry() == run })
}

func (c *Call) finish(err error) {
	i := c.Instance
	alive := !c.isDead()
	if alive && c.script.Returned != nil {
		c.script.Returned(err)
	}
	i.healAfter(c, err)
	c.dropPostponed()
	c.Continue(plan.NoFault)
	i.mu.Lock()
	c.returned = alive
	i.calls = slices.DeleteFunc(i.calls, func(other *Call) bool { return other == c })
	i.mu.Unlock()
	c.cancel()
	close(c.done)
	c.group.changed()
}

// Done is closed when the call's function has returned, also in a dead instance.
func (c *Call) Done() <-chan struct{} { return c.done }

// Cancel ends the context of the call.
func (c *Call) Cancel() { c.cancel() }

// State returns what the call does now.
func (c *Call) State() State {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	switch {
	case c.returned:
		return Returned
	case c.Instance.IsDead(), c.isCutOff.Load() && len(c.sent) == 0:
		return Dead
	case len(c.parked) == 0:
		return c.waits
	case c.script.Stepwise && len(c.sent) > 0 && c.waits == Running:
		return Running // one request is parked, but a sibling is still under way
	}
	return Parked
}

// IsOver reports whether the call has returned or is dead.
func (c *Call) IsOver() bool { return c.State() >= Returned }

// Stop returns where the call is parked; nil: it is not.
func (c *Call) Stop() *Stop {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	if len(c.parked) == 0 || c.Instance.IsDead() {
		return nil
	}
	return c.parked[0]
}

// Steps returns where a stepwise call is parked, in the order in which it will go on.
func (c *Call) Steps() []*Stop {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	if !c.script.Stepwise {
		return nil
	}
	return slices.Clone(c.parked)
}

// IsStepwise reports whether the call still parks at each request.
func (c *Call) IsStepwise() bool {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	return c.script.Stepwise
}

// Step lets a stepwise call go on to its next stop, with a fault or without. It does nothing if the call is not parked.
func (c *Call) Step(f plan.Fault) {
	if s := c.Stop(); s != nil {
		s.Resume(f)
	}
}

// Continue is [Call.Step], and the call is no longer stepwise.
func (c *Call) Continue(f plan.Fault) {
	siblings := c.Steps()
	c.Instance.mu.Lock()
	c.script.Stepwise = false
	c.Instance.mu.Unlock()
	c.Step(f)
	for _, s := range siblings {
		s.Resume(plan.NoFault)
	}
}

// Trace returns the requests that have ended, without prepares.
func (c *Call) Trace() []*Stop {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	return slices.Clone(c.trace)
}

// HasOpenRequest reports whether a request of the call is parked, or waits for its reply.
func (c *Call) HasOpenRequest() bool {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	return len(c.sent) > 0 || len(c.parked) > 0
}

// AwaitReplies waits a moment for the open requests that match. A client may return at the server's error, or at the end of its
// context, before the rest of the reply has come. The function must not call the instance.
func (i *Instance) AwaitReplies(ctx context.Context, matches func(*Stop) bool) {
	isOpen := func() bool {
		i.mu.Lock()
		defer i.mu.Unlock()
		return slices.ContainsFunc(slices.Collect(maps.Values(i.requests)), matches)
	}
	for began := time.Now(); isOpen() && time.Since(began) < timeout.Grace && ctx.Err() == nil; {
		timeout.Pause(ctx, pollInterval)
	}
}

// HasUnclear is like [Call.HasBackground], but ignores the requests that are known to be [Periodic].
func (c *Call) HasUnclear() bool {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	return c.unclear
}

// HasBackground reports whether the call made a request while it was parked, as a heartbeat does.
func (c *Call) HasBackground() bool {
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	return c.background
}

// owns reports whether a request continues a transaction of this call. The caller holds Instance.mu.
func (c *Call) owns(r *proxy.Request) bool {
	for _, s := range slices.Backward(c.trace) {
		if s.Request.Server == r.Server && s.Request.Session == r.Session {
			return s.Reply.InTransaction && (c.script.Background == nil || s.Request.Role != proxy.Begin)
		}
	}
	return false
}
