package handlertest

import (
	"context"
	"errors"
	"sync"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// delivery is one delivery of a message. It counts the effects, so the kit can stop the handler right before and right after
// one.
type delivery struct {
	of       *execution
	worker   int
	number   int
	message  int
	consumer *consumer
	step     plan.Step // says where the delivery stands still or crashes

	stands   chan struct{} // closed when the delivery stands still, or has crashed
	goOn     chan struct{} // closed when it goes on
	wentOn   bool          // only the plan's own goroutine reads this
	gaveUp   bool          // the kit has ended its context, because it took longer than the kit's patience; as wentOn
	failsNow bool          // the effect, once the delivery goes on
	returned chan struct{}
	cancel   func() // ends the context of the delivery

	mu      sync.Mutex
	reached bool // the step's point
	over    bool // the handler has returned
}

var (
	errEffectFailed = errors.New("the effect failed (injected by effectonce)")
	errCrashed      = errors.New("this worker has crashed (injected by effectonce)")
)

func (d *delivery) log(what model.DeliveryStep, detail string) { d.of.log(d, what, detail) }

// counter counts the effects of the delivery.
func (d *delivery) counter() *playscenes.EffectCounter {
	return &playscenes.EffectCounter{SQL: d.statement(), Around: d.around, Called: &d.of.suite.called, Log: func(what model.DeliveryStep, detail string) {
		d.log(what, detail)
		if what == model.EffectWritten {
			d.of.suite.inTransaction.Store(true)
		}
	}}
}

func (d *delivery) statement() string {
	s := d.of.suite
	return playscenes.EffectStatement(s.Harness, s.namespace, d.of.ids[d.message-1], d.number)
}

// around makes an effect, with what the plan has for the places before and after it.
func (d *delivery) around(ctx context.Context, effect func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if d.consumer.isGone() {
		return errCrashed
	}
	if err := d.count(); err != nil {
		return err
	}
	if err := d.at(ctx, plan.BeforeEffect); err != nil {
		return err
	}
	if err := effect(); err != nil {
		return err
	}
	return d.at(ctx, plan.AfterEffect)
}

// count refuses an effect after the delivery, because nothing could say whether it still belongs to it.
func (d *delivery) count() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.over {
		return d.of.misused("your handler makes the effect after it has returned; it has to wait for its effect, because a worker can crash after the message is acknowledged. If it writes an outbox row, call m.ApplyTx there, and not where the row is read")
	}
	return nil
}

// at is the place before or after the effect. The delivery stands still here, crashes or fails if the plan says so.
func (d *delivery) at(ctx context.Context, point plan.Point) error {
	d.mu.Lock()
	here := d.step.Point == point && !d.reached
	d.reached = d.reached || here
	d.mu.Unlock()
	if !here {
		return nil
	}
	switch d.step.Fault {
	case plan.EffectRequestLost:
		d.log(model.EffectFails, "")
		return errEffectFailed
	case plan.ContextCancelled:
		d.log(model.ContextEnded, "")
		d.cancel()
		if point == plan.BeforeEffect {
			return context.Canceled
		}
	case plan.Crash:
		d.of.crash(d)
		return d.dead()
	case plan.Stall:
		what := model.StandsBefore
		if point == plan.AfterEffect {
			what = model.StandsAfter
		}
		d.log(what, "")
		close(d.stands)
		select {
		case <-d.goOn:
		case <-d.consumer.alive.Done():
			return d.dead()
		}
		d.log(model.Continues, "")
		if d.failsNow {
			d.log(model.EffectFails, "")
			return errEffectFailed
		}
		if point == plan.BeforeEffect { // the handler's context may have ended meanwhile, for example with its lease
			return ctx.Err()
		}
	}
	return nil
}

// dead keeps the goroutine of a crashed worker until the plan is judged: nothing that it defers may run before.
//
// A handler without a server is different. Its workers share their memory, and a mutex that a dead worker kept would stop all
// of them. So the delivery fails there.
func (d *delivery) dead() error {
	if d.consumer.proxy != nil {
		<-d.of.judged
	}
	return errCrashed
}
