package handlertest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// delivery is one call of the handler.
type delivery struct {
	*instance.Call
	execution         *execution
	step              plan.Step // says where the delivery stands still or is broken
	parts             []part    // more than one in a batch
	consumer          *consumer
	batch             batch
	hasReturned       atomic.Bool
	hasRecovered      atomic.Bool // from a panic of its work
	isOfWrapper       atomic.Bool
	wasAwaited        atomic.Bool // see [execution.awaitAbandonedWork]
	status            *httpStatus
	exchange          atomic.Pointer[exchange] // the last one with a middleware; nil: there is none
	gaveUp            bool                     // the kit has ended its context, because it took too long
	arrivals          sync.Map                 // see [delivery.keepsSending]
	effectStopsPassed atomic.Int64             // how many stops before and after effects it has passed
	hasFurtherSteps   atomic.Bool              // in the schedule that runs again
	lag               time.Duration            // of a loop's commit behind its work

	mu                sync.Mutex
	effects           int  // how many it has come to
	afterEffect       bool // its last stop was the request of a watched effect
	calledProvider    bool
	hasExternalEffect bool
	hasFired          bool // the step's fault has happened
	lastNumber        int  // of its requests
	workFailure       workFailure
	broken            brokenRequest
	names             rig.RequestNames
	latest            plan.RequestName // its latest request, or the one that the fault has hit
}

// part is one message of a delivery.
type part struct {
	message, number int
	sent            adapters.Message
}

// deliver begins a delivery of one step, or of the steps of a batch. why is empty or [deliverylog.AsCheck].
func (x *execution) deliver(ctx context.Context, steps []plan.Step, why string) (*delivery, error) {
	c, err := x.suite.broker.consumerFor(ctx, x, &steps[0])
	if err != nil {
		return nil, err
	}
	x.jobs.NoteDelivery(steps[len(steps)-1].Key)
	d := &delivery{execution: x, step: steps[0], consumer: c, names: rig.RequestNames{}}
	var messages []adapters.Message
	for _, s := range steps {
		x.deliveryCounts[s.Key-1]++
		p := part{s.Key, x.deliveryCounts[s.Key-1], x.sentBy(&s)}
		if s.Shared {
			why = deliverylog.InSameProcess
		}
		if s.Nonce > 0 {
			why = deliverylog.UnderNewID
		}
		d.parts = append(d.parts, p)
		messages = append(messages, d.message(p))
		x.logDelivery(d, p, why)
	}
	d.batch.others = messages[1:]
	script := instance.Script{
		Decide:          d.decide,
		Classify:        d.classify,
		Stepwise:        d.step.Stepwise,
		Lasts:           x.suite.times.outage(),
		Recovers:        true,
		HasDeadline:     d.step.ContextTimesOut(),
		DeadlineAfter:   d.step.By,
		Renewal:         d.step.Renewal,
		Log:             d.logStop,
		Returned:        d.returned,
		SkipsIncidental: d.step.SkipsIncidental,
		SparesJobs:      d.sparesJobWorker,
	}
	ctx, script.Returned = d.withStatus(ctx, script.Returned)
	begun := make(chan struct{})
	defer close(begun)
	ctx = context.WithValue(ctx, batchKey{}, &d.batch)
	ctx = context.WithValue(ctx, deliveryKey{}, d)
	d.Call = x.Group.Go(ctx, c.Instance, script, func(ctx context.Context, _ *instance.Call) error {
		<-begun // d.Call is set, and the plan knows the delivery
		return x.suite.program.deliver(ctx, d, messages[0])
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
	return d.execution.messages.AsSent(m)
}

// counter counts the effects of one message of the delivery.
func (d *delivery) counter(p part) observe.Counter {
	x, s := d.execution, d.execution.suite
	return observe.Counter{
		Harness:   s.Harness,
		Namespace: x.Lane.Namespace,
		Event:     p.sent.Event,
		Delivery:  p.number,
		Keys:      &x.Keys,
		Names:     &s.Names,
		Called:    &s.Called,
		At:        d.at,
		Message:   p.message,
		Log: func(e instance.Event) {
			if worker := d.job(); worker != nil && e.What != deliverylog.EffectWritten { // the row names the delivery
				worker.Counter(p.message).Log(e)
			} else {
				x.logSeen(d, p, e)
			}
		},
	}
}

// job returns the job worker that goes on with the message after the delivery has returned; nil: the kit does not know it.
func (d *delivery) job() *jobs.Worker {
	if !d.hasReturned.Load() {
		return nil
	}
	return d.execution.jobs.LastAtWork()
}

func (d *delivery) effectsSoFar() int { return rig.Locked(&d.mu, func() int { return d.effects }) }
func (d *delivery) isRemote() bool    { return rig.Locked(&d.mu, func() bool { return d.calledProvider }) }

// at is called before and after an effect. It lets the plan hold or break the delivery there, or the job that has the message.
func (d *delivery) at(ctx context.Context, stop *instance.Stop) error {
	x := d.execution
	defer d.effectStopsPassed.Add(1)
	over := d.hasReturned.Load()
	switch {
	case d.job() != nil && stop.External:
		return d.job().At(ctx, stop)
	case x.suite.work.mayOutliveDelivery(d, stop):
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
	d.hasReturned.Store(true)
	d.consumer.errorsInARow.Add(1)
	if err == nil {
		d.consumer.errorsInARow.Store(0)
	}
	d.execution.jobs.NoteReturn(d.Call)
	for _, p := range d.parts {
		if err := errorOf(p.sent.ID, err); err != nil {
			replaysCrash := strings.Contains(err.Error(), deliverylog.ErrorOfCrash)
			d.execution.suite.QualifyIf(replaysCrash, model.CrashedWorker, "not judged where the code replays the kit's error for the crash")
			d.execution.log(d, p, deliverylog.HandlerError, err.Error())
		} else {
			d.execution.log(d, p, deliverylog.Acknowledged, "")
		}
	}
	_, panicked := errors.AsType[instance.PanicError](err)
	d.hasRecovered.Store(!panicked && d.did(deliverylog.EffectPanics))
	if panicked && !d.execution.survivesPanics() {
		d.execution.logCrash(d.consumer) // for the other deliveries of its process
		d.consumer.Kill()
	}
	if d.consumer.mustExit.Load() {
		d.consumer.Kill()
	}
	if d.crashesAtEnd() {
		d.mu.Lock()
		d.hasFired = true
		d.mu.Unlock()
		d.log(deliverylog.WorkerCrashed, "")
		d.execution.logCrash(d.consumer)
		d.consumer.Kill()
	}
}

// delivers reports whether the delivery has this message.
func (d *delivery) delivers(message int) bool {
	return slices.ContainsFunc(d.parts, func(p part) bool { return p.message == message })
}
