package looptest

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds out which message a request to the loop's database belongs to.

type sessionID struct {
	server  int
	session uint32
}

// session is the current transaction of a connection, or its last statement.
type session struct {
	deliveries []*delivery // that it has named
	unnamed    []int       // its events from before it named one, such as BEGIN
}

// attribute returns the deliveries that a request works on: those that it names, or else those of its transaction, or else the
// newest one. The caller holds x.Mu.
func (x *execution) attribute(c *consumer, s *instance.Stop) []*delivery {
	r := s.Request
	id := sessionID{r.Server, r.Session}
	if !r.InTransaction || c.sessions[id] == nil {
		c.sessions[id] = &session{}
	}
	open := c.sessions[id]

	x.beginFirstDelivery(c)
	owners := x.ownersOf(c, s, open)
	hasID := len(owners) > 0
	open.deliveries = append(open.deliveries, owners...)
	if len(owners) == 0 {
		owners = open.deliveries
	}
	if len(owners) == 0 && r.Role == proxy.Statement {
		x.writesWithoutID[statement.Kind(r)]++
		x.writesWithoutIDSinceCommit[statement.Kind(r)]++
	}
	if len(owners) == 0 && c.newest != nil {
		owners = []*delivery{c.newest}
	}
	if len(open.deliveries) > 0 {
		x.attributeEarlierEvents(open, owners[0].message)
		x.lastRequestAt = time.Now()
	}
	x.countRequest(c, s, owners)
	if s.Number == 0 {
		return owners // a prepare is no place
	}
	if !hasID {
		x.suite.noteEarlyRequest(c, s)
	}
	for _, d := range owners {
		d.learnRequest(s, hasID)
	}
	return owners
}

// ownersOf returns the deliveries that a request names. If the loop is known to send such a request without an id, it
// guesses. The caller holds x.Mu.
func (x *execution) ownersOf(c *consumer, s *instance.Stop, open *session) []*delivery {
	r := s.Request
	owners := x.namedDeliveries(c, r)
	if w := x.suite.watch; w != nil {
		if w.sendsNoIDs && len(open.deliveries) == 0 && !s.IsPreamble() {
			owners = x.guessDeliveries(c, r)
		}
		if w.isNamedIn(r) {
			x.suite.namesTables.Store(true)
		}
	}
	if len(owners) > 0 || c.newest != nil {
		return owners
	}
	// A consumer's first request may be a claim under a hashed key. With one consumer and one partition, its message is clear.
	isUsualWithoutID := x.suite.writesWithoutID[statement.Kind(r)] > 0
	if isUsualWithoutID && x.partitions == 1 && len(x.Running()) == 1 {
		owners = x.guessDeliveries(c, r)
		x.writesWithoutIDSinceCommit[statement.Kind(r)]++
	}
	return owners
}

// attributeEarlierEvents gives the first events of a transaction to the message that it has named since. The caller holds x.Mu.
func (x *execution) attributeEarlierEvents(open *session, m *message) {
	for _, at := range open.unnamed {
		e := &x.Events[at]
		e.IsUnowned = false
		if e.Message != m.number {
			e.Message = m.number
			e.Delivery = 0 // its delivery may have begun later
		}
	}
	open.unnamed = nil
}

// countRequest numbers and names a request, so that faults can aim at it. The caller holds x.Mu.
func (x *execution) countRequest(c *consumer, s *instance.Stop, owners []*delivery) {
	if s.Number > 0 {
		c.requests++
		c.latestName = c.names.Next(x.Run, s.Request)
		x.allNames[c.latestName.Kind]++
		if !x.suite.isLearned && !s.Request.InTransaction && !s.IsIncidental {
			x.suite.atomicSteps.Add(1)
		}
		if !x.suite.isLearned && s.IsOnKitsClient {
			x.suite.usesKitsClient.Store(true)
		}
		x.suite.whyNoTimeout.Store(c.latestName.Kind, s.WhyNoTimeout())
	}
	for _, d := range owners {
		c.owners[s] = d
		if d.message.number != faultedMessage || d.number != 1 {
			continue
		}
		x.requests = c.requests - d.requestsBefore
		if s.Number > 0 {
			x.serverErrors[x.requests] = s.ServerErrors()
			x.requestNames[x.requests] = d.latestName()
		}
	}
}

// namedDeliveries returns the deliveries of the messages whose ids a request carries, in the order of the request. The caller holds x.Mu.
func (x *execution) namedDeliveries(c *consumer, r *proxy.Request) (deliveries []*delivery) {
	indexInRequest := map[*delivery]int{}
	for _, m := range x.messages {
		at := -1
		for _, id := range m.onWire {
			at = max(at, r.Index(id))
		}
		if at >= 0 && len(m.copies) > 0 {
			d := x.deliveryAt(c, m, r.Text)
			deliveries = append(deliveries, d)
			indexInRequest[d] = at
		}
	}
	slices.SortFunc(deliveries, func(a, b *delivery) int { return indexInRequest[a] - indexInRequest[b] })
	for _, d := range deliveries {
		for statement, written := range d.message.statements {
			if r.Index([]byte(statement)) >= 0 {
				x.Add(written)
			}
		}
	}
	return deliveries
}

// guessDeliveries is for a loop that sends no ids. It probably works on the first message that is not committed. The caller holds x.Mu.
func (x *execution) guessDeliveries(c *consumer, r *proxy.Request) []*delivery {
	for _, e := range x.Events {
		if e.What == deliverylog.Published && !x.committed[e.Partition].Has(e.Offset) && c.Client.Received() != "" {
			return []*delivery{x.deliveryAt(c, x.messages[e.Message-1], r.Text)}
		}
	}
	return nil
}

// deliveryAt returns the delivery that sends a request. A loop has begun again if it repeats its first request more often than for an
// undisturbed message, which may have two rows of a ledger. The caller holds x.Mu.
func (x *execution) deliveryAt(c *consumer, m *message, request string) *delivery {
	m.attempts.noteRequest(request)
	d := c.latest[m]
	if d != nil && d.isUnnamed() {
		d.firstRequest = request
		return d
	}
	mayBeNew := d != nil && d.firstRequest != "" && d.applying == nil
	repeatsOpener := mayBeNew && d.firstRequest == request
	followsCommit := mayBeNew && d.ended
	repeatsTooOften := repeatsOpener && d.repeats >= x.suite.repeats
	if d == nil || followsCommit || repeatsTooOften {
		d = x.deliver(c, m)
		d.firstRequest = request
	} else if repeatsOpener {
		d.repeats++
		m.repeats = max(m.repeats, d.repeats)
	}
	return d
}

// messageOf returns the message that a request was attributed to, or nil. The caller holds x.Mu.
func (c *consumer) messageOf(s *instance.Stop) *message {
	if d := c.owners[s]; d != nil {
		return d.message
	}
	return nil
}

// logStop writes an event of package instance into the log.
func (x *execution) logStop(c *consumer, from instance.Event) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if from.What == deliverylog.WorkerCrashed && from.Stop.Fault == plan.NoFault && c.Asked { // a real process has died of SIGTERM
		if x.Ending {
			from.Detail = deliverylog.EndOfTest
		}
		if x.suite.Config.Loop.StopsCleanly { // so that excuses nothing
			from.What = deliverylog.LoopReturned
		}
	}
	isLost := from.What == deliverylog.LostRequest || from.What == deliverylog.LostReply
	if isLost && from.Stop.Reply.Broken == "" && c.Asked {
		return // the loop has abandoned the request itself, which excuses nothing
	}
	if from.What == deliverylog.Retried && c.messageOf(from.Stop) != c.messageOf(from.Stop.Repeats) {
		return // the loop has gone on with the same statement for another message
	}
	if from.What == deliverylog.NetworkBroken {
		c.outage = from
	}
	e := deliverylog.Event{Worker: c.Env.Worker}
	if d := c.owners[from.Stop]; d != nil {
		e = d.event("", "")
	}
	if from.What == deliverylog.Statement {
		r := from.Stop.Request
		if open := c.sessions[sessionID{r.Server, r.Session}]; len(open.deliveries) == 0 {
			open.unnamed = append(open.unnamed, len(x.Events))
			e.IsUnowned = true
		}
		if from.Stop.Reply.Failed {
			x.noteFailedStatement(r.Text, from.Detail)
		}
	}
	x.AddStop(e, from)
	if from.What == deliverylog.ServerError && c.refusedWork.Load() == from.Stop {
		x.AddStop(e, instance.Event{At: from.At, What: deliverylog.WorkRefused})
	}
}
