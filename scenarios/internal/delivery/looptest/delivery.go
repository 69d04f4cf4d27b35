package looptest

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// delivery is a message in the hands of one consumer. It begins when the loop calls env.Message, or sends the message's id to a
// server, whichever comes first.
type delivery struct {
	of        *execution
	to        *consumer
	message   *message
	number    int
	statement string // that writes its effect
	before    int    // the requests of its consumer before it began

	// The mutex of the execution guards the rest.
	opener   string          // the request with which this loop begins a delivery; empty: it begins with env.Message
	claimed  bool            // by env.Message
	wrote    bool            // it has sent a request that may write
	ended    bool            // by a commit of its consumer
	applying context.Context // of the effect in progress; nil: there is none
}

// repeatPause slows down a loop that repeats a message again and again without a pause of its own. Otherwise it would fill the log.
const repeatPause = 10 * time.Millisecond

// deliver begins a delivery. The caller holds x.mu.
func (x *execution) deliver(c *consumer, m *message) *delivery {
	m.deliveries++
	d := &delivery{of: x, to: c, message: m, number: m.deliveries, before: c.requests}
	d.statement = playscenes.EffectStatement(x.suite.Harness, x.suite.namespace, m.ID, d.number)
	if earlier := c.latest[m]; earlier != nil {
		d.opener = earlier.opener
	}
	c.latest[m], c.newest = d, d
	x.add(d.event(model.Delivered, ""))
	if time.Since(c.outage.At) < outageLasts {
		x.add(d.event(model.NetworkBroken, c.outage.Detail))
	}
	return d
}

// receive is env.Message.
func (x *execution) receive(c *consumer, value []byte) adapters.Message {
	if c.IsDead() {
		goexit.End()
	}
	d := x.claim(c, value)
	if d == nil {
		x.misused("env.Message or env.Apply got %d bytes that belong to no message of this test; pass the value, key or header that holds the id", len(value))
		return adapters.Message{Body: value}
	}
	if d.number > countedRepeats {
		timeout.Pause(c.Env.Alive, repeatPause)
	}
	return adapters.NewMessage(d.message.ID, d.message.Body, &playscenes.EffectCounter{SQL: d.statement, Called: &x.suite.called, Log: d.log, Around: d.around})
}

func (x *execution) claim(c *consumer, value []byte) *delivery {
	x.lockPublished()
	defer x.mu.Unlock()
	m := x.find(value)
	if m == nil {
		return nil
	}
	d := c.latest[m]
	if d == nil || d.claimed || d.ended {
		d = x.deliver(c, m)
	}
	d.claimed = true
	return d
}

func (d *delivery) event(what model.DeliveryStep, detail string) model.DeliveryEvent {
	return model.DeliveryEvent{Message: d.message.number, Delivery: d.number, Worker: d.to.Env.Worker, What: what, Detail: detail}
}

func (d *delivery) log(what model.DeliveryStep, detail string) {
	x, m := d.of, d.message
	x.mu.Lock()
	defer x.mu.Unlock()
	x.add(d.event(what, detail))
	switch what {
	case model.EffectApplied:
		m.applied = append(m.applied, detail)
	case model.MessageAside:
		m.aside = true
	case model.EffectFails:
		x.effectError = cmp.Or(x.effectError, detail)
	}
}

// around makes an effect, with a stop before and after it. A dead consumer does not return from here.
func (d *delivery) around(ctx context.Context, effect func() error) error {
	x := d.of
	x.suite.stopsAtEffects.Store(true)
	x.mu.Lock()
	x.applying, d.applying = x.applying+1, ctx
	x.mu.Unlock()
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.applying, d.applying = x.applying-1, nil
	}()
	err := ctx.Err()
	if err == nil {
		err = d.at(ctx, plan.BeforeEffect)
	}
	if err == nil {
		err = effect()
	}
	if err == nil {
		err = d.at(ctx, plan.AfterEffect)
	}
	if d.to.IsDead() {
		goexit.End()
	}
	if err != nil && !errors.Is(err, instance.ErrEffectFailed) {
		d.log(model.EffectFails, err.Error())
	}
	return err
}

func (d *delivery) at(ctx context.Context, point plan.Point) error {
	s := &instance.Stop{Point: point, Recovered: d.of.suite.config.RecoversPanics}
	d.of.mu.Lock()
	d.to.owners[s] = d
	d.of.mu.Unlock()
	return d.to.call.At(ctx, s)
}
