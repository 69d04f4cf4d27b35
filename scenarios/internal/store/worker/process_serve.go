package worker

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// server serves the orders of the parent in a worker process.
type server struct {
	target  target.Target
	handle  *Handle // nil: no store is open
	worker  *Worker
	clock   Clock
	answers *gob.Encoder
}

// ServeIfWorker turns this process into a worker if the kit started it as one for this harness. It does not return then:
// a worker process must not run the rest of the test binary. For the worker of another harness it returns the name.
func ServeIfWorker(t target.Target) (other string, err error) {
	store, err := storeOfWorker()
	if store == "" || store != t.Name || err != nil {
		return store, err
	}
	// Before this call the test may have written temporary files; the parent removes them with the folder. An empty
	// folder can go at once.
	if os.Remove(os.TempDir()) == nil {
		os.Setenv("TMPDIR", os.Getenv(parentTemporary))
	}
	s := &server{target: t, answers: gob.NewEncoder(os.NewFile(answersFile, "answers"))}
	orders := make(chan order)
	go readOrders(gob.NewDecoder(os.NewFile(ordersFile, "orders")), orders)
	// A panic of the store must not run the functions that the test has deferred, so another goroutine serves.
	go goexit.Run(context.Background(), func() error {
		os.Exit(s.serve(orders))
		return nil
	}, func(err error) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(exitGoexit)
	})
	select {}
}

// readOrders ends the process at once when the orders end, because the parent is gone then.
func readOrders(pipe *gob.Decoder, orders chan<- order) {
	for {
		var next order
		if pipe.Decode(&next) != nil {
			os.Exit(exitOrphan)
		}
		orders <- next
	}
}

func (s *server) serve(orders <-chan order) int {
	for o := range orders {
		if o.Verb == orderEnd {
			break
		}
		if err := s.obey(o); err != nil {
			panic(fmt.Sprintf("worker: order %q: %v", o.Verb, err))
		}
	}
	s.close()
	return exitEnded
}

func (s *server) close() {
	if s.handle != nil {
		_, _ = s.handle.Close(context.Background())
		s.handle = nil
	}
}

// answer ignores an error, because readOrders notices if the parent is gone.
func (s *server) answer(a answer) { _ = s.answers.Encode(a) }

func (s *server) obey(o order) error {
	switch o.Verb {
	case orderOpen:
		s.open(o.Place)
	case orderClose:
		s.close()
		s.answer(answer{})
	case orderPlan:
		return s.startPlan(o)
	case orderClock:
		s.worker.Time = o.Time
		s.worker.Skew = o.Skew
		s.handle.SetClock(s.worker)
	case orderWarmUp:
		s.handle.WarmUp(s.handle.alive, o.Number, func(model.Kind) bool { return true })
		s.answer(answer{})
	case orderPrune:
		isClean := s.handle.Pruner == nil || s.handle.PruneAll(s.handle.alive, s.clock.Epoch)
		s.answer(answer{HasFailed: !isClean})
	case orderCall:
		return s.call(o.Number, o.Steps)
	}
	return nil
}

// open opens the store and answers with what it can do. The parent says when to warm it up.
func (s *server) open(at Place) {
	s.clock = NewClock(s.target, 0)
	s.worker = &Worker{Number: at.Worker, HandleNumber: 1, clock: &s.clock, zone: time.UTC}
	err := s.target.Validate()
	if err == nil {
		s.handle, err = Open(context.Background(), s.target, at, s.worker, new(Asked))
	}
	if err != nil {
		s.answer(answer{HasFailed: true, Text: plan.Quote(secrets.Hide(err.Error()))})
		return
	}
	s.answer(answer{Text: s.target.Facts(&s.handle.Capabilities)})
}

// startPlan begins a plan: the worker remembers nothing of the one before.
func (s *server) startPlan(o order) error {
	p, err := plan.Parse(o.Plan)
	if err != nil {
		return err
	}
	number := s.worker.Number
	if number > len(p.Zones) {
		return fmt.Errorf("the plan has %d workers", len(p.Zones))
	}
	s.clock = NewClock(s.target, o.Advanced)
	// From here on the monotonic clock counts. The parent notices if the machine's clock was set meanwhile.
	s.clock.Epoch, s.clock.started = o.Epoch, s.clock.started.Add(-time.Since(o.Started))
	s.worker = &NewTeam(p, &s.clock, false)[number-1]
	s.worker.HandleNumber = 1 // the parent numbers the handles
	return nil
}

// call makes the call of one step, or of the steps of a batch. The parent has prepared the same call, and records when
// it happened.
func (s *server) call(first int, steps []plan.Step) error {
	ops := make([]history.Operation, len(steps))
	for i := range ops {
		ops[i] = history.Operation{ID: first + i, Call: 1, Return: 2}
		if !s.worker.Prepare(&steps[i], s.handle, &ops[i]) {
			return errors.New("the worker cannot make this call")
		}
	}
	step := &steps[0]
	ctx, cancel := ContextOf(s.handle.alive, step)
	defer cancel()
	if err := s.worker.Call(ctx, steps, s.handle, ops); err != nil {
		return err
	}
	if step.Fault == plan.NoFault || step.Fault.AtRequest() {
		s.worker.Learn(step, &ops[0])
	}
	s.answer(answer{Operations: ops})
	return nil
}
