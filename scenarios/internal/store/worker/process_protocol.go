package worker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// order is what a parent asks of its worker process. Both run the same binary, so gob can carry it.
type order struct {
	Verb verb
	// Place is for orderOpen.
	Place Place
	// These are for orderPlan. Plan has no steps.
	Plan           string
	Epoch, Started time.Time
	Advanced       time.Duration
	// These are for orderClock.
	Time, Skew time.Duration
	// Number is that of a warm-up, or of the first operation of Steps.
	Number int
	Steps  []plan.Step
}

type verb string

const (
	orderOpen   verb = "open"
	orderClose  verb = "close"
	orderPlan   verb = "plan"  // begins a plan, and has no answer
	orderClock  verb = "clock" // sets the plan's time and the worker's skew, and has no answer
	orderCall   verb = "call"
	orderWarmUp verb = "warm-up"
	orderPrune  verb = "prune" // everything that is DONE
	orderEnd    verb = "end"
)

type answer struct {
	HasFailed  bool
	Text       string // the facts of an opened store, or why it has not opened
	Operations []history.Operation
}

// The files that a worker process finds open.
const (
	ordersFile  = 3
	answersFile = 4
)

const (
	exitEnded  = 0
	exitOrphan = 3 // the parent is gone
	exitGoexit = 4 // the store ended the goroutine that serves
)

// envPrefix begins the name of every environment variable that the kit reads.
const envPrefix = "EFFECTONCE_"

// envWorker marks a process as a worker. Only the kit sets it.
const envWorker = envPrefix + "WORKER"

const workerHeader = "effectonce worker 1"

// parentTemporary names the parent's folder for temporary files. The worker uses it once it has reached its harness.
const parentTemporary = "TMPDIR_OF_PARENT"

// storeOfWorker is the name of the harness that this process is a worker of; empty: it is not a worker.
func storeOfWorker() (store string, err error) {
	text := os.Getenv(envWorker)
	if text == "" {
		return "", nil
	}
	quoted, is := strings.CutPrefix(text, workerHeader+"; store ")
	if store, err = strconv.Unquote(quoted); !is || err != nil || store == "" {
		return "", fmt.Errorf("worker: %s is %q, but only the kit may set it for its worker processes; the setting is %sWORKERS",
			envWorker, text, envPrefix)
	}
	return store, nil
}

func workerVariable(store string) string {
	return envWorker + "=" + workerHeader + "; store " + plan.Quote(store)
}

// startPlan begins a plan in the process, which may have served others.
func (c *Process) startPlan(p *plan.Plan, w *Worker, advanced time.Duration) {
	c.send(order{Verb: orderPlan, Plan: plan.With(p, nil).OneLine(), Epoch: w.clock.Epoch, Started: w.clock.started, Advanced: advanced})
	c.setClock(w)
}

func (c *Process) setClock(w *Worker) {
	c.send(order{Verb: orderClock, Time: w.Time, Skew: w.Skew})
}

func (c *Process) warmUp(ctx context.Context, number int) {
	c.done(ctx, timeout.OfCall, order{Verb: orderWarmUp, Number: number})
}

func (c *Process) pruneAll(ctx context.Context) bool {
	return c.done(ctx, timeout.OfCall, order{Verb: orderPrune})
}

// ErrKilled says that the kit killed the worker process during a call. The outcome is unknown then.
var ErrKilled = errors.New("worker killed")

// call makes a call in the process and reads its answers.
func (c *Process) call(_ context.Context, steps []plan.Step, ops []history.Operation) error {
	got, err := c.exchange(order{Verb: orderCall, Number: ops[0].ID, Steps: steps})
	if err != nil {
		c.lost.Store(true)
		if c.endWanted.Load() {
			for i := range ops {
				ops[i].Answer = history.Answer{Outcome: model.Unknown, Error: ErrKilled.Error(), Refusal: history.Failed}
			}
			return ErrKilled
		}
		return c.crashed()
	}
	for i, o := range got.Operations {
		ops[i].Answer = o.Answer
		ops[i].EffectFailed = o.EffectFailed
	}
	return nil
}

// CrashError says that a worker process ended by itself: a panic of the store, or a limit of the machine.
type CrashError struct {
	Worker        int
	Exit, Printed string
}

func (e *CrashError) Error() string {
	return fmt.Sprintf("worker process w%d ended by itself (%s). It printed:\n%s", e.Worker, e.Exit, e.Printed)
}

func (c *Process) crashed() error {
	if !c.isGone() {
		return fmt.Errorf("worker: process w%d runs, but its pipe is closed", c.worker)
	}
	c.reported.Store(true)
	return &CrashError{c.worker, exitText(c.ended), secrets.Hide(c.printed.String())}
}
