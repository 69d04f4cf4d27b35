package instance

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// gate turns the requests of an instance into stops of its calls. It implements [proxy.Gate].
type gate struct{ *Instance }

func (g gate) Arrived(r *proxy.Request) {
	if g.IsDead() {
		r.Release(proxy.RequestLost)
		return
	}
	g.noticeDatabase(r)
	g.host.hasAsked.Store(true)
	if g.host.standsBy.Load() {
		r.Release(proxy.RequestLost)
		return
	}
	origin := UnknownOrigin
	if g.hasBackground.Load() {
		origin = g.host.originOf(r)
	}
	if g.IsCutOff() && origin != Portless {
		r.Release(proxy.RequestLost)
		return
	}
	var callers callsite.Callers
	if g.callsites != nil {
		callers = g.callsites.Callers(r.Ports())
	}
	g.mu.Lock()
	if !r.InTransaction {
		g.begun[r.Connection]++
	}
	c := g.sender(r, origin)
	if c == nil {
		g.mu.Unlock()
		r.Release("")
		return
	}
	s := &Stop{
		Call:         c,
		Request:      r,
		Origin:       origin,
		IsIncidental: statement.IsIncidental(r),
		transaction:  g.begun[r.Connection],
		callers:      callers,
	}
	s.IsOnKitsClient = s.connection() != nil
	if request := g.host.request.Load(); request != nil {
		s.ofRequest = *request
		s.Deadline, _ = s.ofRequest.Deadline()
	}
	g.requests[r] = s
	class := c.classOf(r)
	heartbeat := c.isHeartbeat(class)
	cutOff := slices.ContainsFunc(c.parked, func(s *Stop) bool { return s.Fault == plan.CutOff })
	if heartbeat {
		c.noteHeartbeat(r, class)
	} else if r.Role != proxy.Prepare {
		c.requests++
		s.Number = c.requests
	}
	g.mu.Unlock()
	switch {
	case cutOff:
		r.Release(proxy.RequestLost)
	case heartbeat:
		c.passRenewal(r)
	default:
		s.arrive()
	}
}

// isHeartbeat reports whether a request of this class runs beside the call's work, so that it passes without a stop. The caller
// holds mu.
func (c *Call) isHeartbeat(class Class) bool {
	if class == Periodic {
		return true
	}
	if class == Sibling && c.script.Stepwise {
		return false
	}
	return len(c.parked) > 0 && !c.script.Concurrent
}

// noteHeartbeat records a heartbeat for [Call.HasBackground] and [Call.HasUnclear]. The caller holds mu.
func (c *Call) noteHeartbeat(r *proxy.Request, class Class) {
	if r.Role == proxy.Rollback {
		return
	}
	c.background = true
	if class != Periodic {
		c.unclear = true
	}
}

// maxRequestGap is longer than code needs between two requests. See [Arrival.Follows].
const maxRequestGap = 5 * time.Millisecond

// classOf asks the script for the class of a request. The caller holds mu.
func (c *Call) classOf(r *proxy.Request) Class {
	switch {
	case c.script.Classify == nil:
		return Unclear
	case len(c.parked) > 0:
		return c.script.Classify(Arrival{Request: r, WaitsAt: c.parked[0]})
	}
	follows := len(c.sent) == 0 && min(time.Since(c.replied), time.Since(c.moved)) < maxRequestGap
	return c.script.Classify(Arrival{Request: r, Follows: follows})
}

// sender returns the call that made a request; nil: none runs. If calls share the instance, it is the owner of the transaction, or
// else the call that the kit moved last and that is free to send. The caller holds mu.
func (g gate) sender(r *proxy.Request, origin Origin) (sender *Call) {
	isFree := func(c *Call) bool { return len(c.parked)+len(c.sent) == 0 }
	var background *Call
	for _, c := range g.calls {
		switch {
		case r.InTransaction && r.Session != 0 && c.owns(r):
			return c
		case c.script.Background != nil:
			background = c
		case sender == nil, isFree(c) && (!isFree(sender) || c.moved.After(sender.moved)):
			sender = c
		}
	}
	if background != nil && (sender == nil || background.script.Background(r, origin, isFree(sender))) {
		return background
	}
	return sender
}

// JoinsPipelines is true only for real processes. Joining costs a delay, and the clients in the test's own process write a
// pipeline at once.
func (g gate) JoinsPipelines() bool { return g.HasProcesses() }

func (g gate) Waits(r *proxy.Request) {
	g.mu.Lock()
	s := g.requests[r]
	if s != nil {
		s.noticed = true
	}
	g.mu.Unlock()
	if s != nil {
		s.Call.group.changed()
	}
}

func (g gate) Ended(r *proxy.Request, reply proxy.Reply) {
	g.mu.Lock()
	s := g.requests[r]
	if s == nil {
		g.mu.Unlock()
		return
	}
	c := s.Call
	isThis := func(other *Stop) bool { return other == s }
	delete(g.requests, r)
	c.parked = slices.DeleteFunc(c.parked, isThis)
	c.sent = slices.DeleteFunc(c.sent, isThis)
	s.Reply = reply
	c.waits = Running
	c.replied = time.Now()
	if s.missedScript() {
		c.carriedFault = new(plan.NoFault)
	} else if reply.Failed || reply.Lost {
		c.carriedFault = nil
	}
	s.Repeats = c.retriedBy(s)
	if s.Number > 0 && !s.continuesScan() {
		c.trace = append(c.trace, s)
	}
	at := s.sentAt // a COMMIT has to stand before the request that it unblocks, whichever reply comes first
	if s.blocked || at.IsZero() {
		at = time.Now()
	}
	g.mu.Unlock()
	s.logReply(at)
	if s.Repeats != nil {
		s.log(deliverylog.Retried, "")
	}
	c.group.changed()
}

// retriedBy returns the request before s, if the kit broke that one and s has successfully repeated it. The caller holds mu.
func (c *Call) retriedBy(s *Stop) *Stop {
	if len(c.trace) == 0 || s.Number == 0 {
		return nil
	}
	if s.Reply.Failed || s.Reply.Lost {
		return nil
	}
	before := c.trace[len(c.trace)-1]
	if before.Reply.Broken == "" || before.Request.Text != s.Request.Text {
		return nil
	}
	return before
}

func (s *Stop) logReply(at time.Time) {
	r, reply := s.Request, s.Reply
	s.Call.Instance.mu.Lock()
	head := s.head
	s.Call.Instance.mu.Unlock()
	switch {
	case r.Role == proxy.Prepare && !reply.Failed: // the log leaves it out
	case head != "":
		s.logAt(at, deliverylog.Statement, "…"+strings.TrimPrefix(r.Text, head)+" → "+reply.Summary)
	case reply.Summary == "":
		s.logAt(at, deliverylog.Statement, r.Text)
	default:
		s.logAt(at, deliverylog.Statement, r.Text+" → "+reply.Summary)
	}
	brokenAt := time.Now()
	if reply.Broken != "" { // the server frees the locks before the reply ends, so a rival may be ahead of it
		brokenAt = at.Add(time.Microsecond)
	}
	row := rowOf(plan.Fault(reply.Broken))
	if reply.Broken == proxy.StatementTimeout {
		row = rowOf(plan.ServerError)
	}
	switch {
	case reply.Lost && reply.Executed:
		s.logAt(brokenAt, deliverylog.LostReply, r.Name)
	case reply.Lost:
		s.logAt(brokenAt, deliverylog.LostRequest, r.Name)
	case row != nil:
		s.logAt(brokenAt, row.event, r.Name)
	}
}
