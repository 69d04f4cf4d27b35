package handlertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// delivery is one call of the handler.
type delivery struct {
	*instance.Call
	of       *execution
	step     plan.Step // says where the delivery stands still or is broken
	parts    []part    // more than one in a batch
	consumer *consumer
	batch    batch
	over     atomic.Bool   // the handler has returned
	gaveUp   bool          // the kit has ended its context, because it took too long
	arrivals sync.Map      // see [delivery.keepsSending]
	points   atomic.Int64  // before and after effects, so far
	lag      time.Duration // of a loop's commit behind its work

	mu          sync.Mutex
	effects     int  // that it has come to
	afterEffect bool // its last stop was the request of a watched effect
	remote      bool // it has called the provider
	fired       bool // the step's fault
	names       rig.RequestNames
	latest      plan.RequestName // until the fault has fired
}

// part is one message of a delivery.
type part struct {
	message, number int
	sent            adapters.Message
}

// deliver begins a delivery of one step, or of the steps of a batch. why is empty or [model.AsCheck].
func (x *execution) deliver(ctx context.Context, steps []plan.Step, why string) (*delivery, error) {
	c, err := x.seat(ctx, &steps[0])
	if err != nil {
		return nil, err
	}
	x.jobs.NoteDelivery()
	d := &delivery{of: x, step: steps[0], consumer: c, names: rig.RequestNames{}}
	var messages []adapters.Message
	for _, s := range steps {
		x.numbers[s.Key-1]++
		p := part{s.Key, x.numbers[s.Key-1], x.sentBy(&s)}
		if s.Shared {
			why = model.InSameProcess
		}
		if s.Nonce > 0 {
			why = model.UnderNewID
		}
		d.parts, messages = append(d.parts, p), append(messages, d.message(p))
		x.logDelivery(d, p, why)
	}
	d.batch.others = messages[1:]
	script := instance.Script{
		Decide: d.decide, Classify: d.classify, Stepwise: d.step.Stepwise, Lasts: x.suite.times.outage(), Recovers: true, Log: d.logStop, Returned: d.returned,
		SkipsIncidental: d.step.SkipsIncidental, SparesJobs: d.sparesJobWorker,
	}
	ctx, script.Returned = d.withStatus(ctx, script.Returned)
	begun := make(chan struct{})
	defer close(begun)
	d.Call = x.Group.Go(context.WithValue(ctx, batchKey{}, &d.batch), c.Instance, script, func(ctx context.Context, call *instance.Call) error {
		if <-begun; c.loop != nil {
			return d.consume(ctx)
		}
		err := c.handle(ctx, messages[0])
		_ = call.At(ctx, &instance.Stop{Point: plan.AfterComplete}) // the stop after a watched effect that was the last request
		return err
	})
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.deliveries = append(x.deliveries, d)
	return d, nil
}

func (x *execution) sentBy(s *plan.Step) adapters.Message {
	if s.Nonce > 0 {
		return x.resent[s.Key]
	}
	return x.messages.All[s.Key-1]
}

func (d *delivery) message(p part) adapters.Message {
	m := adapters.NewMessage(p.sent.ID, slices.Clone(p.sent.Body), d.counter(p))
	m.Event, m.Kind = p.sent.Event, p.sent.Kind
	return d.of.messages.AsSent(m)
}

// decide returns the step's fault if this is its place. With a point, Step.Request says which of several effects it means.
func (d *delivery) decide(stop *instance.Stop) plan.Fault {
	d.holdCommit(stop)
	d.mu.Lock()
	defer d.mu.Unlock()
	s, point := &d.step, d.pointOf(stop)
	f, isNamed := rig.FaultAt(stop, s.Fault), d.isNamedRequest(stop)
	d.of.suite.seen.hasIncidental.CompareAndSwap(false, stop.IsIncidental)
	d.remote = d.remote || stop.Remote
	switch {
	case d.fired:
		return plan.NoFault
	case f == plan.Panic && d.of.suite.clean.sharesLock && !d.of.suite.Config.RecoversPanics:
		d.of.RuleOut("a lock in the test's process would outlive the panic")
		return plan.NoFault
	case isNamed && s.Held > 0:
		f = plan.Stall
	case isNamed, s.Held > 0 && s.Point == "" && s.Request > 0 && stop.Number == s.Request:
	case s.Point != "" && point == s.Point && d.effects == max(s.Request, 1):
	default:
		return plan.NoFault
	}
	if d.fired = d.of.CanInject(f, stop); !d.fired {
		return plan.NoFault
	}
	stop.Aim(s)
	return f
}

// holdCommit is for a process that will crash after its response. If it has answered before this commit, the crash comes first.
// Otherwise it waits for the commit, which nothing shows, so the hold ends after a while.
func (d *delivery) holdCommit(stop *instance.Stop) {
	crashesAtEnd := d.step.Fault == plan.Crash && d.step.Point == plan.AfterComplete
	if crashesAtEnd && stop.Request != nil && stop.Request.Role == proxy.Commit && d.consumer.HasProcesses() {
		timeout.Pause(d.consumer.Env.Alive, instance.DefaultPatience)
	}
}

// pointOf says where a stop lies in relation to an effect. A watched effect has no points of its own, so its request stands for them.
func (d *delivery) pointOf(stop *instance.Stop) plan.Point {
	after := d.afterEffect
	if stop.Request != nil && stop.Number == 0 {
		return ""
	}
	d.afterEffect = stop.Request != nil && d.of.suite.clean.effectRequest != "" && d.of.withoutIDs(stop.Request.Text) == d.of.suite.clean.effectRequest
	isEffect := stop.Name != "" || !stop.Remote
	switch {
	case after && d.step.Point == plan.AfterEffect && d.effects == max(d.step.Request, 1), isEffect && stop.Point == plan.AfterEffect:
		return plan.AfterEffect
	case d.afterEffect, isEffect && stop.Point == plan.BeforeEffect:
		d.effects++
		return plan.BeforeEffect
	}
	return ""
}

// counter counts the effects of one message of the delivery.
func (d *delivery) counter(p part) observe.Counter {
	x, s := d.of, d.of.suite
	return observe.Counter{
		Harness: s.Harness, Namespace: x.Lane.Namespace, Event: p.sent.Event, Delivery: p.number, Keys: &x.Keys, Names: &s.Names, Called: &s.Called, At: d.at,
		Message: p.message,
		Log: func(what model.DeliveryStep, detail string) {
			if b := d.job(); b != nil && what != model.EffectWritten { // the row names the delivery
				b.Counter(p.message).Log(what, detail)
			} else {
				x.log(d, p, what, detail)
			}
		},
	}
}

// job returns who goes on with the message of a delivery that has returned; nil: the kit does not know.
func (d *delivery) job() *jobs.Worker {
	if !d.over.Load() {
		return nil
	}
	return d.of.jobs.LastAtWork()
}

func (d *delivery) effectsSoFar() int { return rig.Locked(&d.mu, func() int { return d.effects }) }
func (d *delivery) isRemote() bool    { return rig.Locked(&d.mu, func() bool { return d.remote }) }

// at is the place before or after an effect.
func (d *delivery) at(ctx context.Context, stop *instance.Stop) error {
	x := d.of
	defer d.points.Add(1)
	switch over := d.over.Load(); {
	case d.job() != nil && stop.External:
		return d.job().At(ctx, stop)
	case x.suite.defersWork && (over || stop.Remote && d.consumer.IsDead()):
		return nil
	case over && stop.Point == plan.BeforeEffect:
		err := errors.New("your handler makes the effect after it has returned; it has to wait for its effect, because a worker can crash after the message is acknowledged. If it stores a job that does the work later, use the option scenarios.DeferredWork")
		x.Misused("%w", err)
		return err
	}
	return d.At(ctx, stop) // a crashed worker runs its deferred functions, which free a shared mutex and reach no server
}

// returned notes what the handler returned.
func (d *delivery) returned(err error) {
	d.over.Store(true)
	if d.consumer.refusals.Add(1); err == nil {
		d.consumer.refusals.Store(0)
	}
	d.of.jobs.NoteReturn(d.Call)
	for _, p := range d.parts {
		if err := errorOf(p.sent.ID, err); err != nil {
			d.of.log(d, p, model.HandlerError, err.Error())
		} else {
			d.of.log(d, p, model.Acknowledged, "")
		}
	}
	if _, panicked := errors.AsType[instance.PanicError](err); panicked && !d.of.suite.Config.RecoversPanics {
		d.of.logCrash(d.consumer) // for the other deliveries of its process
		d.consumer.Kill()
	}
	if d.consumer.isSpent.Load() {
		d.consumer.Kill()
	}
	if d.step.Fault == plan.Crash && d.step.Point == plan.AfterComplete {
		d.mu.Lock()
		d.fired = true
		d.mu.Unlock()
		d.log(model.WorkerCrashed, "")
		d.of.logCrash(d.consumer)
		d.consumer.Kill()
	}
}

// delivers reports whether the delivery has this message.
func (d *delivery) delivers(message int) bool {
	return slices.ContainsFunc(d.parts, func(p part) bool { return p.message == message })
}
