package instance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Stop is a place where the kit can park or break a call: at a request, or at a point such as an effect.
type Stop struct {
	Call *Call

	// A request. Number counts those of the call from 1, and is 0 for a prepare. Reply is set once it has ended.
	Request *proxy.Request
	Number  int
	Reply   proxy.Reply
	// Repeats is the broken request that had the same text as this successful one, right before it. Their arguments may differ.
	Repeats *Stop
	// IsIncidental says that no worker can change the reply. A new connection may send it, and a used one not.
	IsIncidental bool
	// IsOnKitsClient says that the request has come over a connection of [Watch].
	IsOnKitsClient bool
	Origin         Origin
	callers        callsite.Callers

	// A point. The executor fills these in for [Call.At].
	Point   plan.Point
	Message int    // for the executor's own use
	Name    string // of the effect
	// External says that others see the effect at once, so its order matters. Remote says that it is a request to a provider, which
	// the code can abandon.
	External, Remote bool
	// Relayed says that the code is not on this goroutine, but waits for an answer over the network.
	Relayed bool
	// Recovered says that the code promises to recover a panic here, on whichever goroutine.
	Recovered bool

	// Deadline is that of the context of the request or the effect. It is zero if there is none, or the client has no hook.
	Deadline time.Time
	// AwaitsDeadlineFor may be set by a script that lets a request time out. A Deadline within that time passes first.
	AwaitsDeadlineFor time.Duration

	// Follows is set at the stop of [Stop.AfterReply]. It is the request whose reply the code has just got.
	Follows *Stop
	// LosesReply may be set by a script after an external effect. The code then gets no response.
	LosesReply bool

	// While may be set by a script that parks the call here. It runs on a goroutine of its own, and its result resumes the call.
	While func() plan.Fault

	// Fault is the one that was injected here.
	Fault plan.Fault
	// SparedJobs says that the crash here has only cut the web process off.
	SparedJobs bool

	decide      func(*Stop) plan.Fault // of a stop between two requests, which the script does not know
	resumed     chan struct{}          // closed when the goroutine in At may go on
	ofRequest   context.Context        // has the Deadline of a request
	recoverable bool
	head        string // of a split pipeline, which the log shows already
	stalled     bool   // by the plan, and not only for a step
	sentAt      time.Time
	transaction int  // counts those of the request's connection
	noticed     bool // the server has said that the request waits
	blocked     bool // and the log shows that

	timesOut plan.Fault // that the client sees as a timeout
	resends  int        // how often the driver has sent the request before, and has seen a timeout
}

// The errors of [Call.At].
var (
	ErrEffectFailed = errors.New("the effect failed (injected by effectonce)")
	ErrCrashed      = errors.New(deliverylog.ErrorOfCrash)
)

// At is called by the code under test, through the executor, when it comes to a point. It returns when the call may go on, or
// with the error of a fault.
func (c *Call) At(ctx context.Context, s *Stop) error {
	if c.isDead() {
		return ErrCrashed
	}
	s.Call = c
	s.Deadline, _ = ctx.Deadline()
	s.resumed = make(chan struct{})
	s.recoverable = s.Recovered || isBelowRun()
	if !s.Relayed {
		s.callers = c.Instance.CallersHere()
	}
	var abandoned <-chan struct{}
	if s.Remote {
		abandoned = ctx.Done()
	}
	s.arrive()
	select {
	case <-s.resumed:
	case <-abandoned:
		s.Resume(plan.NoFault)
		<-s.resumed
	case <-c.Instance.life.Done():
	}
	switch {
	case c.Instance.IsDead():
		return ErrCrashed
	case s.Fault == plan.Panic:
		panic("the effect panicked (injected by effectonce)")
	case s.Fault == plan.EffectRequestLost || s.Fault == plan.HandlerFailed:
		return ErrEffectFailed
	case s.Point == plan.BeforeEffect && s.Fault == plan.ContextCancelled && !c.Instance.HasProcesses():
		return c.script.errorOfEnd()
	case s.Point == plan.BeforeEffect: // the context may have ended meanwhile, for example with a lease
		return ctx.Err()
	}
	return nil
}

// arrive asks the script what happens here.
func (s *Stop) arrive() {
	c := s.Call
	f := s.chooseFault()
	if row := rowOf(f); row != nil && row.parks && row.available(s) {
		s.stalled = true
		s.log(s.stallEvent(), s.requestName())
		s.injectFault(f)
	}
	c.Instance.mu.Lock()
	parks := s.stalled
	if f == plan.NoFault && s.hasOrder() {
		carried := c.carriedFault
		c.carriedFault = nil
		if carried != nil && s.Request != nil {
			f = *carried
		} else {
			parks = c.script.Stepwise
		}
	}
	c.waits = Running
	if parks {
		c.parked = append(c.parked, s)
	}
	if parks && c.script.Stepwise { // the order of their arrival is chance
		slices.SortStableFunc(c.parked, func(a, b *Stop) int { return strings.Compare(a.text(), b.text()) })
	}
	c.Instance.mu.Unlock()
	if parks && s.While != nil {
		go func() { s.Resume(s.While()) }()
	}
	if parks {
		c.group.changed()
	} else {
		s.leave(f)
	}
}

func (s *Stop) chooseFault() plan.Fault {
	if s.decide != nil {
		return s.decide(s)
	}
	f := plan.NoFault
	if decide := s.Call.script.Decide; decide != nil {
		f = decide(s)
	}
	return cmp.Or(s.postponedFault(), f, s.faultOfResend())
}

// Sent returns the request or the effect, with the lines of the user's code that led to it if the run records them.
func (s *Stop) Sent() callsite.Sent { return callsite.Sent{Text: s.text(), Callers: s.callers} }

func (s *Stop) text() string {
	if s.Request == nil {
		return s.Name
	}
	return s.Request.Text
}

// requestName is empty for a point. The log shows a request only with its reply, so the event that holds it back has to name it.
func (s *Stop) requestName() string {
	switch {
	case s.Follows != nil:
		return deliverylog.AfterReply + s.Follows.requestName()
	case s.Request == nil:
		return ""
	}
	return statement.Name(s.Request)
}

// hasOrder reports whether another worker could tell when this happens. A rollback publishes nothing.
func (s *Stop) hasOrder() bool {
	if s.Request != nil {
		return s.Request.Role != proxy.Rollback && !s.continuesScan() && !s.isSkipped()
	}
	return s.External && s.Point == plan.BeforeEffect
}

// isSkipped reports whether a stepwise call passes a request without a stop. A new connection then has the same stops as a used one.
func (s *Stop) isSkipped() bool {
	return s.IsIncidental && s.Call.script.SkipsIncidental || s.setsUpSession()
}

func (s *Stop) setsUpSession() bool {
	r := s.Request
	return r != nil && r.Protocol != proxy.Redis && !r.InTransaction && statement.Verb(r.Text) == "SET" && !strings.Contains(r.Text, ";")
}

// continuesScan reports whether a request is a later read of a scan; see [Script.Scans].
func (s *Stop) continuesScan() bool {
	if !s.Call.script.Scans || s.Number <= 1 {
		return false
	}
	return s.Request.Protocol == proxy.Redis && s.Request.Role == proxy.Read
}

// IsPreamble reports whether a request only prepares the next one. One step takes both, so that a new connection has the same
// schedules as a used one. The preamble is held all the same, because a prepare can take the snapshot of a transaction.
func (s *Stop) IsPreamble() bool {
	r := s.Request
	if r == nil || r.Protocol == proxy.Redis {
		return s.missedScript()
	}
	if r.Role == proxy.Begin || r.Role == proxy.Prepare {
		return true
	}
	return statement.Verb(r.Text) == "SET" || s.isSkipped()
}

// missedScript reports whether Redis did not know a script yet. The driver then sends its text.
func (s *Stop) missedScript() bool {
	return !s.Reply.Lost && strings.Contains(s.Reply.Summary, "NOSCRIPT")
}

// stallEvent returns the event that shows a stall at this stop.
func (s *Stop) stallEvent() deliverylog.Step {
	switch {
	case s.Request != nil:
		return deliverylog.LateRequest
	case s.Point == plan.AfterEffect, s.Follows != nil:
		return deliverylog.StandsAfter
	}
	return deliverylog.StandsBefore
}

// Resume lets a parked call go on, with a fault or without. It does nothing if the call has left the stop.
func (s *Stop) Resume(f plan.Fault) {
	if !s.unpark() {
		return
	}
	s.Call.releaseRenewals()
	if s.stalled {
		s.log(deliverylog.Continues, "")
	}
	s.leave(f)
}

// Reconnect ends a cut-off. The call stays parked, and its heartbeat reaches the server again.
func (s *Stop) Reconnect() {
	s.Call.Instance.mu.Lock()
	defer s.Call.Instance.mu.Unlock()
	if s.Fault == plan.CutOff {
		s.Fault = plan.Stall
	}
}

func (s *Stop) unpark() (wasParked bool) {
	c := s.Call
	c.Instance.mu.Lock()
	defer c.Instance.mu.Unlock()
	at := slices.Index(c.parked, s)
	if at >= 0 {
		c.parked = slices.Delete(c.parked, at, at+1)
		c.moved = time.Now()
	}
	return at >= 0
}

// leave injects a fault, and lets the request or the goroutine go.
func (s *Stop) leave(f plan.Fault) {
	c := s.Call
	c.Instance.mu.Lock()
	stepGoesOn := s.IsPreamble() && !s.isSkipped() && c.script.Stepwise
	if stepGoesOn && f != plan.Crash { // the fault is meant for the request after the preamble
		carried := f
		c.carriedFault = &carried
		f = plan.NoFault
	}
	failAt := 0
	if s.Request != nil && c.stepped == nil && !s.IsPreamble() {
		c.stepped, failAt = s, c.failAt
	}
	if _, open := c.Instance.requests[s.Request]; open {
		c.sent = append(c.sent, s)
		s.sentAt = time.Now()
	}
	c.Instance.mu.Unlock()
	if failAt > 0 {
		s.Request.FailAt(failAt)
	}
	kind := s.injectFault(f)
	switch {
	case s.Request == nil:
		close(s.resumed)
	case c.Instance.IsDead():
		s.Request.Release(proxy.RequestLost)
	default:
		s.Request.Release(kind)
		if c.group.hasWaited(s) {
			c.group.changed()
		}
	}
}

func (s *Stop) log(what deliverylog.Step, detail string) { s.logAt(time.Now(), what, detail) }

func (s *Stop) logAt(at time.Time, what deliverylog.Step, detail string) {
	if c := s.Call; c.script.Log != nil && !c.isDead() {
		c.script.Log(Event{At: at, What: what, Detail: detail, Stop: s})
	}
}
