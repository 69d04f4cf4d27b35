package handlertest

import (
	"context"
	"fmt"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// deliver begins one delivery. why is empty or [model.AsCheck].
func (x *execution) deliver(ctx context.Context, s plan.Step, why string) (*delivery, error) {
	c, err := x.consumer(ctx, s.Worker)
	if err != nil {
		return nil, err
	}
	x.numbers[s.Key-1]++
	d := &delivery{
		of: x, worker: s.Worker, number: x.numbers[s.Key-1], message: s.Key, consumer: c, step: s,
		stands: make(chan struct{}), goOn: make(chan struct{}), returned: make(chan struct{}),
	}
	armed, hold, err := x.disturbRequest(ctx, d)
	if err != nil {
		return nil, err
	}
	x.running[s.Worker-1] = d
	x.log(d, model.Delivered, why)
	deliveryCtx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.alive, cancel)
	d.cancel = cancel
	m := adapters.NewMessage(x.ids[s.Key-1], x.body, d.counter())
	go goexit.Run(ctx, func() error { return c.handle(deliveryCtx, m) }, func(err error) {
		stop()
		x.returned(d, armed, err)
		cancel() // now the kit refuses what the handler left in the background
	})
	if hold != nil {
		go d.standWhileHeld(hold)
	}
	return d, nil
}

// disturbRequest prepares the proxy for a delivery that has a broken or a late request.
func (x *execution) disturbRequest(ctx context.Context, d *delivery) (armed *proxy.ArmedFault, hold *proxy.HeldRequest, err error) {
	c, s := d.consumer, &d.step
	if c.proxy == nil || !s.Fault.AtRequest() && s.Held == 0 {
		return nil, nil, nil
	}
	c.worn = true
	// The plan counts requests. A driver sends another one if it has to prepare a statement, or to test a connection that was
	// idle for a second.
	if !x.anotherStands(d) { // it may hold a lock for all messages
		if err := x.suite.warmUp(ctx, c); err != nil {
			return nil, nil, err
		}
	}
	if s.Held > 0 {
		hold, err = c.proxy.Hold(s.Held)
	} else {
		armed, err = c.proxy.Arm(proxy.Fault{Kind: proxy.Kind(s.Fault), Request: s.Request})
	}
	if err != nil {
		err = fmt.Errorf("scenarios: %s: %w", x.suite.Harness.Name, err)
	}
	return armed, hold, err
}

// standWhileHeld lets a delivery stand still while the proxy holds one of its requests back.
func (d *delivery) standWhileHeld(hold *proxy.HeldRequest) {
	defer hold.Release()
	select {
	case <-d.returned: // it made fewer requests
		return
	case <-hold.Reached():
	}
	d.log(model.LateRequest, "")
	close(d.stands)
	select {
	case <-d.goOn:
		d.log(model.Continues, "")
	case <-d.returned:
	case <-d.consumer.alive.Done():
	}
}

// returned notes what a handler returned. A crashed worker returns nothing.
func (x *execution) returned(d *delivery, armed *proxy.ArmedFault, err error) {
	d.mu.Lock()
	d.over = true
	d.mu.Unlock()
	defer close(d.returned)
	if d.consumer.isGone() {
		return
	}
	if armed != nil {
		armed.Disarm()
		x.noteFault(d, armed.State())
	}
	if err != nil {
		x.log(d, model.HandlerError, err.Error())
	} else {
		x.log(d, model.Acknowledged, "")
	}
}

// noteFault notes the broken request.
func (x *execution) noteFault(d *delivery, s proxy.State) {
	if !s.Fired {
		return
	}
	e := playscenes.BrokenRequest(s, model.DeliveryEvent{Message: d.message, Delivery: d.number, Worker: d.worker}, x.started)
	if e.What == model.LostReply && x.suite.isLast(s.Request, d.step.Request) {
		e.What = model.LostLastReply
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.events = append(x.events, e)
}

// crash ends the worker of a delivery. The delivery itself may call it.
func (x *execution) crash(d *delivery) {
	x.log(d, model.WorkerCrashed, "")
	d.consumer.crash()
}
