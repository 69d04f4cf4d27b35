package chaostier

import (
	"context"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// handleInOneCall has an inbox or a whole consumer handle the message.
func (l *loop) handleInOneCall(ctx context.Context, d *delivery, kind model.Kind) {
	if !l.reach(d, plan.BeforeBegin) {
		return
	}
	o, known := l.call(ctx, d, plan.BeforeBegin, l.stepOf(d, kind))
	if l.reach(d, plan.AfterComplete) && known {
		l.settle(d, &o)
	}
}

func (l *loop) stepOf(d *delivery, kind model.Kind) plan.Step {
	s := plan.Step{Worker: l.consumer.worker.Number, Key: d.key, Verb: kind, Effect: l.chaos.amountOf(d.key)}
	if kind == model.Deliver {
		s.Delivery = d.number
	}
	if l.handlerFault(d) != plan.NoFault && l.chaos.mayFailEffect(d.key) {
		s.Fault = plan.HandlerFailed
	}
	return s
}

// mayFailEffect takes one of the failures that the effect of a message may have.
func (c *chaosRun) mayFailEffect(key int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failedEffects[key]++
	return c.failedEffects[key] <= plan.MostEffectFailures
}

// settle acknowledges the message or returns it to the broker, as the consumer's answer demands.
func (l *loop) settle(d *delivery, o *history.Operation) {
	switch {
	case o.Kind == model.Deliver && o.Answer.DeliveryResult == model.ResultBuried:
		l.deadLetter(d)
	case o.Kind == model.Deliver && o.Answer.DeliveryResult == model.ResultInFlight:
		l.chaos.broker.Nack(d.Receipt, l.chaos.run.Now()+l.chaos.settings.Lease)
	default:
		l.acknowledge(d)
	}
}

// handleBatch has a consumer handle a whole poll in one call. Faults of single calls do not apply.
func (l *loop) handleBatch(ctx context.Context, batch []delivery) {
	steps := make([]plan.Step, len(batch))
	for i := range batch {
		if !l.reach(&batch[i], plan.BeforeBegin) {
			return
		}
		steps[i] = l.stepOf(&batch[i], model.Deliver)
		steps[i].Batch = 1
	}
	ops := l.chaos.call(ctx, l.consumer, steps...)
	for i := range batch {
		if !l.reach(&batch[i], plan.AfterComplete) {
			return
		}
		if i < len(ops) && ops[i].Answer.Outcome == model.OK && !ops[i].Unseen {
			l.settle(&batch[i], &ops[i])
		}
	}
}

// handleWithoutStore is a consumer that acknowledges first, or last, and remembers nothing.
func (l *loop) handleWithoutStore(ctx context.Context, d *delivery) {
	if d.mode == plan.AtMostOnce {
		l.acknowledge(d)
	}
	if !l.reach(d, plan.BeforeEffect) || l.handlerFails(d) {
		return
	}
	err := l.external(ctx, d)
	if l.reach(d, plan.AfterComplete) && err == nil && d.mode != plan.AtMostOnce {
		l.acknowledge(d)
	}
}

// prune removes the records that are older than the dedup window, by the worker's own clock.
func (l *loop) prune(ctx context.Context) {
	if l.chaos.run.Sandbox.Handle(l.consumer.worker.Number).Pruner == nil {
		return
	}
	window := l.chaos.run.Sandbox.Target.Contract.WithDefaults().Window
	l.chaos.call(ctx, l.consumer, plan.Step{Worker: l.consumer.worker.Number, Verb: model.Prune, By: -window})
}

// external requests the message's external effect. The request outlives a worker that crashes.
func (l *loop) external(ctx context.Context, d *delivery) error {
	s := plan.Step{Worker: l.consumer.worker.Number, Verb: model.External, Key: d.key, Guard: d.mode.Guard(), Effect: l.chaos.amountOf(d.key), Delivery: d.number}
	for _, f := range []plan.Fault{plan.EffectRequestLost, plan.EffectReplyLost} {
		if s.Fault == plan.NoFault && d.fault(f) != nil {
			s.Fault = f
			l.chaos.countHit(d.key, f)
		}
	}
	l.chaos.setClock(l.consumer)
	l.chaos.addToTrace(s)
	_, err := l.chaos.run.External(ctx, l.consumer.worker, &s, -1)
	return err
}
