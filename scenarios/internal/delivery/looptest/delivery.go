package looptest

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// delivery is a message in the hands of one instance.
type delivery struct {
	of      *execution
	to      *instance
	message *message
	number  int
}

var errEffectFailed = errors.New("the effect failed (injected by effectonce)")

// repeatPause slows down a loop that repeats a message again and again without a pause of its own. Otherwise it would fill the log.
const repeatPause = 10 * time.Millisecond

// receive notes that an instance has read a message.
func (x *execution) receive(ctx context.Context, i *instance, value []byte) adapters.Message {
	if i.isDead() {
		goexit.End()
	}
	m := x.find(value)
	if m == nil {
		_ = x.misused("env.Message or env.Apply got %d bytes that belong to no message of this test; pass the value that your loop has read, or the id in it", len(value))
		return adapters.Message{Body: value}
	}
	x.mu.Lock()
	m.deliveries++
	i.received++
	x.inVain = 0
	d := &delivery{of: x, to: i, message: m, number: m.deliveries}
	x.add(d.event(model.Delivered, ""))
	x.mu.Unlock()
	if d.number > countedDeliveries {
		timeout.Pause(i.ctx, repeatPause)
	}
	x.breakRequests(d)
	return adapters.NewMessage(m.id, m.body, &playscenes.EffectCounter{
		SQL: playscenes.EffectStatement(x.suite.Harness, x.suite.namespace, m.id, d.number), Called: &x.suite.called, Log: d.log, Around: func(callCtx context.Context, effect func() error) error { return d.around(ctx, callCtx, effect) },
	})
}

func (d *delivery) event(what model.DeliveryStep, detail string) model.DeliveryEvent {
	return model.DeliveryEvent{Message: d.message.number, Delivery: d.number, Worker: d.to.worker, What: what, Detail: detail}
}

func (d *delivery) log(what model.DeliveryStep, detail string) {
	x, m := d.of, d.message
	x.mu.Lock()
	defer x.mu.Unlock()
	x.add(d.event(what, detail))
	switch what {
	case model.EffectApplied:
		m.effects++
	case model.EffectWritten:
		m.written = true
	case model.MessageAside:
		m.aside = true
	}
}

// around makes an effect, with what the plan has for the places before and after it. A dead instance does not return from here.
func (d *delivery) around(ctx, callCtx context.Context, effect func() error) error {
	d.of.count(&d.of.applying, 1)
	defer d.of.count(&d.of.applying, -1)
	if d.to.isDead() {
		goexit.End()
	}
	err := callCtx.Err()
	if err == nil {
		err = d.at(ctx, callCtx, plan.BeforeEffect)
	}
	if err == nil {
		err = effect()
	}
	if d.to.isDead() {
		goexit.End()
	}
	if err != nil {
		d.log(model.EffectFails, err.Error())
		return err
	}
	return d.at(ctx, callCtx, plan.AfterEffect)
}

func (x *execution) count(n *int, by int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	*n += by
}
