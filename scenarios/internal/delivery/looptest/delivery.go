package looptest

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// delivery is a message in the hands of one consumer. It begins when the loop calls env.Message, or sends the message's id to a
// server, whichever comes first.
type delivery struct {
	execution      *execution
	consumer       *consumer
	message        *message
	number         int
	requestsBefore int // the requests of its consumer before it began
	namesBefore    rig.RequestNames

	// The mutex of the execution guards the rest.
	firstRequest string          // the request with which this loop begins a delivery; empty: it begins with env.Message
	repeats      int             // of that request
	isReceived   bool            // by env.Message
	effect       string          // the request that stands for its effect, see [suite.writesEffect]
	hasFailed    bool            // the kit has failed its work
	ended        bool            // by a commit of its consumer
	applying     context.Context // of the effect in progress; nil: there is none
}

// repeatPause slows down a loop that repeats a message again and again without a pause of its own. Otherwise it would fill the log.
const repeatPause = 10 * time.Millisecond

// deliver begins a delivery. The caller holds x.Mu.
func (x *execution) deliver(c *consumer, m *message) *delivery {
	m.workers = append(m.workers, c.Env.Worker)
	d := &delivery{execution: x, consumer: c, message: m, number: len(m.workers), requestsBefore: c.requests, namesBefore: maps.Clone(c.names)}
	if earlier := c.latest[m]; earlier != nil {
		d.firstRequest = earlier.firstRequest
	}
	c.latest[m], c.newest = d, d
	x.toBroker.followsFailure = false
	x.Add(d.event(deliverylog.Delivered, ""))
	if time.Since(c.outage.At) < outageDuration {
		x.Add(d.event(deliverylog.NetworkBroken, c.outage.Detail))
	}
	return d
}

// receive is env.Message.
func (x *execution) receive(c *consumer, value []byte) adapters.Message {
	if c.IsDead() {
		goexit.End()
	}
	d := x.deliveryOf(c, value)
	if d == nil {
		x.Misused("env.Message or env.Apply got %d bytes that belong to no message of this test; pass the value, key or header that holds the id", len(value))
		return adapters.Message{Body: value}
	}
	if d.number > maxCountedRepeats {
		timeout.Pause(c.Env.Alive, repeatPause)
	}
	sent := d.message.Outgoing
	if d.message.isResentCopy(value) {
		sent = d.message.resent
	}
	m := adapters.NewMessage(sent.ID, sent.Body, d.counter())
	m.Event = d.message.ID
	return m
}

// isResentCopy reports whether a value comes from the copy with the new id, and not from the original.
func (m *message) isResentCopy(value []byte) bool {
	if m.resent.ID == "" {
		return false
	}
	if bytes.Contains(value, []byte(m.resent.ID)) {
		return true
	}
	return !bytes.Equal(value, m.Body) && bytes.Equal(value, m.resent.Body)
}

// deliveryOf returns the delivery for a call of env.Message, and begins one unless a request has done so. It returns nil if
// the value belongs to no message.
func (x *execution) deliveryOf(c *consumer, value []byte) *delivery {
	x.lockPublished()
	defer x.Mu.Unlock()
	m := x.find(value)
	if m == nil {
		return nil
	}
	d := c.latest[m]
	if d == nil || d.isReceived || d.ended {
		d = x.deliver(c, m)
	}
	d.isReceived = true
	m.attempts.last = time.Now()
	return d
}

func (d *delivery) event(what deliverylog.Step, detail string) deliverylog.Event {
	return deliverylog.Event{Message: d.message.number, Delivery: d.number, Worker: d.consumer.Env.Worker, What: what, Detail: detail}
}

func (d *delivery) log(what deliverylog.Step, detail string) {
	d.logSeen(instance.Event{What: what, Detail: detail})
}

func (d *delivery) logSeen(e instance.Event) {
	x, m := d.execution, d.message
	detail := e.Detail
	x.Mu.Lock()
	defer x.Mu.Unlock()
	e.At = time.Now() // under the lock, so that the event follows all that the log has
	x.AddStop(d.event("", ""), e)
	switch e.What {
	case deliverylog.EffectApplied, deliverylog.KeyedEffect:
		m.applied = append(m.applied, detail)
	case deliverylog.EffectExpected:
		m.owed = append(m.owed, detail)
	case deliverylog.MessageAside:
		m.isPutAside = true
	case deliverylog.EffectFails:
		x.effectError = cmp.Or(x.effectError, detail)
	}
}
