package worker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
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
	answers *os.File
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
	s := &server{target: t, answers: os.NewFile(answersFile, "answers")}
	lines := make(chan string)
	go readOrders(os.NewFile(ordersFile, "orders"), lines)
	// A panic of the store must not run the functions that the test has deferred, so another goroutine serves.
	go goexit.Run(context.Background(), func() error {
		os.Exit(s.serve(lines))
		return nil
	}, func(err error) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(exitGoexit)
	})
	select {}
}

// readOrders ends the process at once when the orders end, because the parent is gone then.
func readOrders(orders *os.File, lines chan<- string) {
	r := bufio.NewReader(orders)
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			os.Exit(exitOrphan)
		}
		lines <- strings.TrimSuffix(line, "\n")
	}
}

func (s *server) serve(lines <-chan string) int {
	for line := range lines {
		if line == orderEnd {
			break
		}
		if err := s.obey(line); err != nil {
			panic(fmt.Sprintf("worker: order %q: %v", line, err))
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

// answer writes one line. If the parent is gone, readOrders notices.
func (s *server) answer(line string) { _, _ = s.answers.WriteString(line + "\n") }

func (s *server) obey(line string) error {
	verb, rest, _ := strings.Cut(line, " ")
	switch verb {
	case orderOpen:
		return s.open(rest)
	case orderClose:
		s.close()
		s.answer(answerDone)
	case orderPlan:
		return s.startPlan(rest)
	case orderClock:
		return s.setClock(rest)
	case orderWarmUp:
		number := 0
		if _, err := fmt.Sscanf(rest, "%d", &number); err != nil {
			return err
		}
		s.handle.WarmUp(s.handle.alive, number, func(model.Kind) bool { return true })
		s.answer(answerDone)
	case orderPrune:
		if s.handle.Pruner == nil || s.handle.PruneAll(s.handle.alive, s.clock.Epoch) {
			s.answer(answerDone)
		} else {
			s.answer(answerFailed)
		}
	case orderCall:
		return s.call(rest)
	default:
		return errors.New("unknown order")
	}
	return nil
}

// open opens the store and answers with what it can do. The parent says when to warm it up.
func (s *server) open(text string) error {
	at, err := parsePlace(text)
	if err != nil {
		return err
	}
	s.clock = NewClock(s.target, 0)
	s.worker = &Worker{Number: at.Worker, HandleNumber: 1, clock: &s.clock, zone: time.UTC}
	if err = s.target.Validate(); err == nil {
		s.handle, err = Open(context.Background(), s.target, *at, s.worker, new(Asked))
	}
	if err != nil {
		s.answer(answerFailed + " " + plan.Quote(secrets.Hide(err.Error())))
		return nil
	}
	s.answer(answerReady + " " + s.target.Facts(&s.handle.Capabilities))
	return nil
}

// startPlan begins a plan: the worker remembers nothing of the one before.
func (s *server) startPlan(text string) error {
	clock, head, _ := strings.Cut(text, "; ")
	var epoch, started string
	var advanced int64
	if _, err := fmt.Sscanf(clock, "epoch=%s started=%s advanced=%d", &epoch, &started, &advanced); err != nil {
		return err
	}
	p, err := plan.Parse(head)
	if err != nil {
		return err
	}
	epochAt, err := time.Parse(time.RFC3339Nano, epoch)
	if err != nil {
		return err
	}
	startedAt, err := time.Parse(time.RFC3339Nano, started)
	if err != nil {
		return err
	}
	number := s.worker.Number
	if number > len(p.Zones) {
		return fmt.Errorf("the plan has %d workers", len(p.Zones))
	}
	s.clock = NewClock(s.target, time.Duration(advanced))
	// From here on the monotonic clock counts. The parent notices if the machine's clock was set meanwhile.
	s.clock.Epoch, s.clock.started = epochAt, s.clock.started.Add(-time.Since(startedAt))
	s.worker = &NewTeam(p, &s.clock, false)[number-1]
	s.worker.HandleNumber = 1 // the parent numbers the handles
	return nil
}

func (s *server) setClock(text string) error {
	var at, skew string
	if _, err := fmt.Sscanf(text, "at=%s skew=%s", &at, &skew); err != nil {
		return err
	}
	var err, other error
	s.worker.Time, err = time.ParseDuration(at)
	s.worker.Skew, other = time.ParseDuration(skew)
	s.handle.SetClock(s.worker)
	return errors.Join(err, other)
}

// call makes the call of one step, or of the steps of a batch. The parent has prepared the same call, and records when
// it happened.
func (s *server) call(text string) error {
	id, lines, _ := strings.Cut(text, "; ")
	first := 0
	if _, err := fmt.Sscanf(id, "%d", &first); err != nil {
		return err
	}
	p := plan.Plan{Zones: make([]int, s.worker.Number), Keys: s.worker.keys}
	for _, line := range plan.SplitLines(lines) {
		if err := p.ParseStep(line); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return !s.IsCall() || s.Verb == model.External }) {
		return errors.New("a step is no call of the store")
	}
	ops := make([]history.Operation, len(p.Steps))
	for i := range ops {
		ops[i] = history.Operation{ID: first + i, Call: 1, Return: 2}
		if !s.worker.Prepare(&p.Steps[i], s.handle, &ops[i]) {
			return errors.New("the worker cannot make this call")
		}
	}
	step := &p.Steps[0]
	ctx, cancel := ContextOf(s.handle.alive, step)
	defer cancel()
	if err := s.worker.Call(ctx, p.Steps, s.handle, ops); err != nil {
		return err
	}
	if step.Fault == plan.NoFault || step.Fault.AtRequest() {
		s.worker.Learn(step, &ops[0])
	}
	printed := history.History{Epoch: model.InstantOf(s.clock.Epoch)}
	answers := make([]string, len(ops))
	for i := range ops {
		answers[i] = printed.PrintOperation(&ops[i])
	}
	s.answer(strings.Join(answers, "; ")) // a batch is one line, too
	return nil
}
