package handlertest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// execution is one run of one plan: some messages, and some consumers of its own.
type execution struct {
	suite     *suite
	plan      *plan.Plan
	consumers []*consumer // by worker; nil: it has not started yet, or has crashed
	used      []*consumer // all that it ever had
	ids       []string    // of the messages
	body      []byte      // of all messages of the plan, and of no other plan
	running   []*delivery // by worker: its delivery that has not returned
	numbers   []int       // deliveries so far, by message
	hangs     bool        // a delivery does not return
	stepsTook time.Duration
	lostTime  time.Duration // in which the deliveries got no processor
	judged    chan struct{}

	mu      sync.Mutex
	started time.Time
	events  []model.DeliveryEvent
	misuse  error
}

func (s *suite) newExecution(p *plan.Plan) *execution {
	x := &execution{
		suite: s, plan: p, consumers: make([]*consumer, len(p.Zones)), running: make([]*delivery, len(p.Zones)),
		numbers: make([]int, len(p.Keys)), judged: make(chan struct{}), started: time.Now(),
		body: fmt.Appendf(nil, `{"customer": %q, "amount": 1}`, playscenes.NewID()),
	}
	for range p.Keys {
		x.ids = append(x.ids, playscenes.NewID())
	}
	if len(x.ids) == 3 {
		x.ids[1], x.ids[2] = similarIDs(x.ids[0])
	}
	return x
}

// similarIDs returns two other ids. One differs from id only at the end, the other one only at the beginning.
func similarIDs(id string) (sameStart, sameEnd string) {
	other := func(digit byte) string {
		if digit == '0' {
			return "1"
		}
		return "0"
	}
	last := len(id) - 1
	return id[:last] + other(id[last]), other(id[0]) + id[1:]
}

// misused notes that the handler uses its message in a wrong way.
func (x *execution) misused(how string) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.misuse == nil {
		x.misuse = errors.New(how)
	}
	return x.misuse
}

func (x *execution) log(d *delivery, what model.DeliveryStep, detail string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.events = append(x.events, model.DeliveryEvent{
		At: time.Since(x.started).Truncate(time.Microsecond), Message: d.message, Delivery: d.number, Worker: d.worker, What: what, Detail: detail,
	})
}

// run takes the steps of the plan, and then delivers each message until its handler is done with it. An error says that the
// kit or the harness failed, never the handler.
func (x *execution) run(ctx context.Context) error {
	ctx = goexit.While(ctx, x.plan)
	for i := range x.consumers { // before the first delivery, because opening takes longer than a short lease
		if _, err := x.consumer(ctx, i+1); err != nil {
			return err
		}
	}
	x.started = time.Now()
	for i := range x.plan.Steps {
		if err := x.take(ctx, &x.plan.Steps[i]); err != nil {
			return err
		}
	}
	x.stepsTook = time.Since(x.started)
	return x.settle(ctx)
}

// runToEnd runs the plan and ends its consumers.
func (x *execution) runToEnd(ctx context.Context) error {
	workers := int64(len(x.plan.Zones))
	if err := x.suite.slots.Acquire(ctx, workers); err != nil {
		return err
	}
	defer x.suite.slots.Release(workers)
	err := x.run(ctx)
	return errors.Join(err, x.end(ctx))
}

// end stops the consumers. After that, the goroutines of crashed workers may go.
func (x *execution) end(ctx context.Context) error {
	var errs []error
	for _, c := range x.used {
		if c.worn || c.isGone() || x.suite.alone {
			errs = append(errs, c.close(ctx))
		} else {
			x.suite.put(c)
		}
	}
	close(x.judged)
	return errors.Join(errs...)
}

// consumer returns a worker's running consumer. After a crash it is a new one.
func (x *execution) consumer(ctx context.Context, number int) (*consumer, error) {
	if c := x.consumers[number-1]; c != nil {
		return c, nil
	}
	c, err := x.suite.take(ctx)
	if err != nil {
		return nil, err
	}
	x.consumers[number-1] = c
	x.used = append(x.used, c)
	return c, nil
}

func (x *execution) take(ctx context.Context, s *plan.Step) error {
	switch s.Verb {
	case model.Deliver:
		if d := x.running[s.Worker-1]; d != nil {
			x.letGo(ctx, d)
		}
		if x.running[s.Worker-1] != nil {
			return nil // a worker handles one message at a time, and this one waits for another worker
		}
		d, err := x.deliver(ctx, *s, "")
		if err == nil {
			x.wait(ctx, d)
		}
		return err
	case plan.ContinueStep:
		if d := x.running[s.Worker-1]; d != nil {
			if d.standsStill() {
				d.failsNow = s.Fault == plan.EffectRequestLost && d.step.Point == plan.BeforeEffect
			}
			x.letGo(ctx, d)
		}
	case plan.CrashStep:
		if d := x.running[s.Worker-1]; d != nil {
			x.crash(d)
			x.wait(ctx, d)
		}
	case plan.ClockStep:
		return pause(ctx, s.By) // the plan's own time has to pass
	default:
		return fmt.Errorf("scenarios: %s: a plan for a handler cannot have the step %q", x.suite.Harness.Name, s.Verb)
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
