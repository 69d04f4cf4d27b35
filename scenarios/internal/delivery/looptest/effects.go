package looptest

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// This file counts the effects that a loop announces, or sends to a provider.

// counter adds to [observe.Counter] that a dead consumer does not return from an effect. An error would let it release a lock in the
// test's process, which a dead process cannot do.
type counter struct {
	observe.Counter
	delivery *delivery
	name     string
}

func (d *delivery) counter() counter {
	x := d.execution
	return counter{delivery: d, Counter: observe.Counter{
		Harness:   x.suite.Harness,
		Namespace: x.Lane.Namespace,
		Event:     d.message.ID,
		Delivery:  d.number,
		Keys:      &x.Keys,
		Names:     &x.suite.Names,
		Called:    &x.suite.Called,
		Log:       d.logSeen,
		At:        d.at,
	}}
}

// With implements [adapters.Message.Named] and [adapters.Message.WithKey].
func (c counter) With(name, key string) adapters.EffectCounter {
	name = c.delivery.message.batch.Nameless(name)
	return counter{c.Counter.With(name, key).(observe.Counter), c.delivery, c.name + name}
}

// Apply implements [adapters.EffectCounter].
func (c counter) Apply(ctx context.Context) error {
	return c.unlessDead(c.delivery.trackEffect(ctx, func() error { return c.Counter.Apply(ctx) }))
}

// ApplyTx implements [adapters.EffectCounter].
func (c counter) ApplyTx(ctx context.Context, insert func(string) error) error {
	return c.unlessDead(c.delivery.trackEffect(ctx, func() error { return c.Counter.ApplyTx(ctx, insert) }))
}

// Statement implements [adapters.EffectCounter]. The proxy sees when the loop executes it.
func (c counter) Statement() string {
	x := c.delivery.execution
	statement := c.Counter.Statement()
	x.suite.announcesEffects.Store(true)
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if statement != "" {
		c.delivery.message.statements[statement] = c.delivery.event(deliverylog.EffectWritten, x.suite.Names.Of(c.name))
	}
	return statement
}

// unlessDead returns the error of an effect to a live consumer. It ends the goroutine of a dead one.
func (c counter) unlessDead(err error) error {
	d := c.delivery
	d.execution.suite.announcesEffects.Store(true)
	if d.consumer.IsDead() {
		goexit.End()
	}
	return err
}

// trackEffect notes that an effect is in progress, and why it fails.
func (d *delivery) trackEffect(ctx context.Context, effect func() error) error {
	x := d.execution
	x.suite.stopsAtEffects.CompareAndSwap(false, !x.suite.isLearned)
	x.Mu.Lock()
	x.effectsInProgress++
	d.applying = ctx
	x.Mu.Unlock()
	defer func() {
		x.Mu.Lock()
		defer x.Mu.Unlock()
		x.effectsInProgress--
		d.applying = nil
	}()
	err := effect()
	if err != nil && !errors.Is(err, instance.ErrEffectFailed) && !d.consumer.IsDead() {
		d.log(deliverylog.EffectFails, err.Error())
	}
	return err
}

func (d *delivery) at(ctx context.Context, s *instance.Stop) error {
	s.Recovered = d.execution.suite.Config.RecoversPanics && !s.Relayed
	d.execution.Mu.Lock()
	d.consumer.owners[s] = d
	d.execution.Mu.Unlock()
	return d.consumer.Call.At(ctx, s)
}

// callerOf returns the consumer that has sent a request to the owner's address of the provider. If the owner is dead, a
// successor may have read that address in the database.
func (x *execution) callerOf(owner *consumer, r *observe.Request) *consumer {
	if !owner.IsDead() || !r.Relayed {
		return owner
	}
	for _, c := range rig.Locked(&x.Mu, x.Running) {
		if c.HasReadAddressOf(owner.Instance) && !owner.MayStillCall() {
			return c
		}
	}
	if !owner.wasRefused.Swap(true) {
		x.Log(deliverylog.Event{Worker: owner.Env.Worker, What: deliverylog.CallRefused, Detail: r.Line})
	}
	return owner
}

// toProvider takes an HTTP request of a consumer. It is an effect of each message that it names.
func (x *execution) toProvider(ctx context.Context, c *consumer, r *observe.Request) (answer *observe.Answer, err error) {
	if c.IsDead() {
		return nil, instance.ErrCrashed
	}
	if r.Effect == "" {
		return r.Execute(), nil
	}
	senders := x.sendersOf(c, r)
	if len(senders) == 0 {
		x.Mu.Lock()
		x.unnamedRequest = r.Line // such as a login
		x.Mu.Unlock()
		return r.Execute(), nil
	}
	x.suite.sendsHTTP.Store(true)
	counter := senders[0].counter()
	counter.Log = func(e instance.Event) {
		for _, d := range senders {
			d.logSeen(e)
		}
	}
	_ = senders[0].trackEffect(ctx, func() error {
		answer, err = counter.Send(ctx, r)
		for _, d := range senders {
			if r.WasDroppedFor(d.message.number) {
				d.log(deliverylog.EffectExpected, r.Effect)
			}
		}
		if answer != nil {
			return nil // the provider has executed it, even if the reply is lost
		}
		return err
	})
	return answer, err
}

// sendersOf returns a delivery for each message that a request names. It also sets r.Effect and r.Messages.
func (x *execution) sendersOf(c *consumer, r *observe.Request) (senders []*delivery) {
	x.lockPublished()
	defer x.Mu.Unlock()
	named := slices.DeleteFunc(slices.Clone(x.messages), func(m *message) bool { return len(m.copies) == 0 || !m.names.IsIn(r.Text) })
	for _, m := range named {
		r.Effect = m.batch.Nameless(r.Effect)
		if m.names.IsIn(r.Content) || m.batch.IsNamedIn(m.inBatch, r.Content) {
			r.Messages = append(r.Messages, m.number)
		}
	}
	if len(named) > 0 {
		x.suite.Names.Classify(r)
	}
	if slices.Contains(x.suite.Occasional, r.Effect) { // clean messages do without it, so its key may only settle races
		r.Messages = nil
	}
	for _, m := range named {
		senders = append(senders, x.deliveryAt(c, m, r.Effect))
	}
	return senders
}
