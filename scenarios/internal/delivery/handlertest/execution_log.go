package handlertest

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file writes and reads the events of a running plan.

func (x *execution) log(d *delivery, p part, what deliverylog.Step, detail string) {
	x.logSeen(d, p, instance.Event{At: time.Now(), What: what, Detail: detail})
}

func (x *execution) logSeen(d *delivery, p part, e instance.Event) {
	d.consumer.noteDamage(e)
	if e.What == deliverylog.NetworkBroken {
		d.consumer.jobs.NoteFault(e)
	}
	e.Detail = x.messages.Anonymous(e.Detail)
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.AddStop(deliverylog.Event{Message: p.message, Delivery: p.number, Worker: d.step.Worker}, e)
}

// noteDamage notes whether a fault makes the consumer unfit for later plans.
func (c *consumer) noteDamage(e instance.Event) {
	if !e.What.IsFault() {
		return
	}
	c.isWarm.Store(false)
	switch e.What {
	case deliverylog.StandsBefore, deliverylog.StandsAfter, deliverylog.LateRequest, deliverylog.EffectFails, deliverylog.ServerError: // its connections are whole
	case deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply:
		c.lostConnection.Store(true)
	default:
		if e.Stop != nil && e.Stop.SparedJobs {
			c.lostConnection.Store(true)
		} else {
			c.isBroken.Store(true)
		}
	}
}

// log notes an event for each message of the delivery.
func (d *delivery) log(what deliverylog.Step, detail string) {
	for _, p := range d.parts {
		d.execution.log(d, p, what, detail)
	}
}

// logFor notes an event at the last delivery of a message, if it has one.
func (x *execution) logFor(message int, what deliverylog.Step, detail string) {
	for _, d := range slices.Backward(x.begunDeliveries()) {
		if at := slices.IndexFunc(d.parts, func(p part) bool { return p.message == message }); at >= 0 {
			x.log(d, d.parts[at], what, detail)
			return
		}
	}
}

// logForAll notes an event of the whole plan.
func (x *execution) logForAll(what deliverylog.Step, detail string) {
	x.logForAllAt(time.Now(), what, detail)
}

func (x *execution) logForAllAt(at time.Time, what deliverylog.Step, detail string) {
	if deliveries := x.begunDeliveries(); len(deliveries) > 0 {
		last := deliveries[len(deliveries)-1]
		x.logSeen(last, last.parts[0], instance.Event{At: at, What: what, Detail: detail})
	}
}

// logDelivery notes that a message is delivered. At its first delivery it adds what the judge has to know about the message.
func (x *execution) logDelivery(d *delivery, p part, why string) {
	x.log(d, p, deliverylog.Delivered, why)
	if p.number > 1 {
		return
	}
	for _, name := range x.suite.clean.effectNames {
		x.log(d, p, deliverylog.EffectExpected, name)
	}
	if p.sent.Kind != "" {
		x.log(d, p, deliverylog.OfKind, p.sent.Kind)
	}
	for _, fact := range x.suite.program.facts() {
		x.log(d, p, fact, "")
	}
	switch {
	case x.hasUnusualKey(p.message):
		x.log(d, p, deliverylog.UnusualKey, "")
	case x.hasUnusualKeys:
		x.log(d, p, deliverylog.UnusualKey, deliverylog.PlainKey)
	}
	if x.reusesKey(p.message) {
		r, _ := reuseIn(x.Plan, p.message)
		x.log(d, p, deliverylog.ReusedKey, r.part)
	}
	if x.suite.Config.MayRepeat {
		x.log(d, p, deliverylog.MayRepeat, "")
	}
	if x.suite.Config.RenewsClaims && isOnlySlowWork(x.Plan) {
		x.log(d, p, deliverylog.RenewsClaims, "")
	}
}

// isOnlySlowWork reports whether nothing in a plan hinders the renewal of a claim.
func isOnlySlowWork(p *plan.Plan) bool {
	return !slices.ContainsFunc(p.Steps, func(s plan.Step) bool {
		if s.Held > 0 || s.Stepwise || s.Verb == plan.CrashStep || s.Renewal != "" {
			return true
		}
		isSlowEffect := s.Fault == plan.Stall && s.Point == plan.BeforeEffect
		return s.Fault != plan.NoFault && !isSlowEffect
	})
}

// logStop notes what package instance has seen.
func (d *delivery) logStop(e instance.Event) {
	parts := d.parts
	switch {
	case e.What == deliverylog.WorkerCrashed && e.Stop.SparedJobs:
		d.hasReturned.Store(true) // further calls to a provider are those of jobs
	case e.What == deliverylog.WorkerCrashed:
		d.execution.logCrashAt(d.consumer, e.Detail)
		return
	case d.hasAbandoned(e): // the end of its context excuses no more than the judge says
		return
	case e.What == deliverylog.LostReply && d.isLastRequest(e.Stop):
		e.What = deliverylog.LostLastReply
	case e.What == deliverylog.EffectFails && e.Stop.Remote && e.Stop.Name == "":
		e.What, e.Detail = deliverylog.ServerError, deliverylog.ProviderUnavailable
	case e.What == deliverylog.StandsBefore && e.Stop.Point == plan.AfterComplete:
		e.What = deliverylog.StandsAfter
	case e.What == deliverylog.Statement || e.What == deliverylog.WaitsForLock:
		parts = parts[:1]
	}
	for _, p := range parts {
		d.execution.logSeen(d, p, e)
		if d.breaksEffectRequest(e) {
			d.execution.logSeen(d, p, instance.Event{At: e.At, What: deliverylog.WorkRefused})
		}
	}
}

// hasAbandoned reports whether an event only shows that the client has given a request up after its context had ended.
func (d *delivery) hasAbandoned(e instance.Event) bool {
	isLost := e.What == deliverylog.LostRequest || e.What == deliverylog.LostReply
	if !isLost || e.Stop.Reply.Broken != "" || d.consumer.HasProcesses() {
		return false
	}
	return e.Stop.Fault == plan.ContextCancelled
}

// breaksEffectRequest reports whether an event is a fault at the request that writes a watched effect, or that of ApplyTx.
func (d *delivery) breaksEffectRequest(e instance.Event) bool {
	faults := []deliverylog.Step{deliverylog.ServerError, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.NetworkBroken}
	if !slices.Contains(faults, e.What) || e.Stop == nil || e.Stop.Request == nil {
		return false
	}
	x, text := d.execution, e.Stop.Request.Text
	return statement.IsApplyTx(text) || x.withoutIDs(text) == x.suite.clean.effectRequest
}

// isLastRequest reports whether the server has done all that the delivery would ask of it.
func (d *delivery) isLastRequest(s *instance.Stop) bool {
	usual := d.execution.suite.workload.usualRequests(d.parts[0].message)
	breakage := plan.Fault(s.Reply.Broken)
	wasCut := breakage == plan.ConnectionCut || breakage == plan.BatchCut
	if breakage == "" || wasCut || s.Reply.Failed {
		return false
	}
	if len(d.parts) != 1 || len(usual) == 0 {
		return false
	}
	return s.Number >= len(usual) && d.execution.withoutIDs(s.Request.Text) == usual[len(usual)-1].text
}

// logCrash notes a crash for each delivery and each job that runs in a consumer.
func (x *execution) logCrash(c *consumer) { x.logCrashAt(c, "") }

// logCrashAt also names the place, such as "before COMMIT".
func (x *execution) logCrashAt(c *consumer, place string) {
	c.jobs.NoteFault(instance.Event{At: time.Now(), What: deliverylog.WorkerCrashed, Detail: place})
	x.logCrashOfDeliveries(c.Instance, place)
}

func (x *execution) logCrashOfDeliveries(i *instance.Instance, place string) {
	for _, d := range x.begunDeliveries() {
		if d.consumer.Instance == i && !d.hasReturned.Load() {
			d.log(deliverylog.WorkerCrashed, place)
		}
	}
}

// withoutIDs makes a text the same for all messages.
func (x *execution) withoutIDs(text string) string {
	text = x.messages.Anonymous(text)
	for k := range x.deliveryCounts {
		text = strings.ReplaceAll(text, "<m"+strconv.Itoa(k+1)+">", "<id>")
	}
	return text
}

// find returns the events of these kinds for a message; 0: for all.
func (x *execution) find(message int, steps ...deliverylog.Step) (found []deliverylog.Event) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for _, e := range x.Events {
		if (message == 0 || e.Message == message) && slices.Contains(steps, e.What) {
			found = append(found, e)
		}
	}
	return found
}

func (x *execution) happened(message int, steps ...deliverylog.Step) bool {
	return len(x.find(message, steps...)) > 0
}

// did reports whether the delivery's first message has such an event.
func (d *delivery) did(steps ...deliverylog.Step) bool {
	p := d.parts[0]
	return slices.ContainsFunc(d.execution.find(p.message, steps...), func(e deliverylog.Event) bool { return e.Delivery == p.number })
}

func (d *delivery) acknowledged(p part) bool {
	acks := d.execution.find(p.message, deliverylog.Acknowledged)
	return slices.ContainsFunc(acks, func(e deliverylog.Event) bool { return e.Delivery == p.number })
}

func (d *delivery) began() time.Duration {
	p := d.parts[0]
	return d.execution.find(p.message, deliverylog.Delivered)[p.number-1].At
}

// longestSilence is the longest time between two events. A busy machine delays each request a little, and slow work one a lot.
func (x *execution) longestSilence() (longest time.Duration) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for i := 1; i < len(x.Events); i++ {
		longest = max(longest, x.Events[i].At-x.Events[i-1].At)
	}
	return longest
}
