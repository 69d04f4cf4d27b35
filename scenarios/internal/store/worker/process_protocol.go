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

// The orders that a worker process takes, and its answers.
const (
	orderOpen   = "open"    // a store, at a Place: answerReady or answerFailed
	orderClose  = "close"   // the store: answerDone
	orderPlan   = "plan"    // begins a plan: no answer
	orderClock  = "clock"   // sets the plan's time and the worker's skew: no answer
	orderCall   = "call"    // makes the call of the given steps: its operations as lines of a history
	orderWarmUp = "warm-up" // answerDone
	orderPrune  = "prune"   // everything that is DONE: answerDone or answerFailed
	orderEnd    = "end"     // the process ends

	answerReady  = "ready"
	answerFailed = "failed"
	answerDone   = "done"
)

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

func (p *Place) print() string {
	return fmt.Sprintf("namespace=%s worker=%d addr=%s", plan.Quote(p.Namespace), p.Worker, plan.Quote(p.Addr))
}

func parsePlace(text string) (*Place, error) {
	p := &Place{}
	if _, err := fmt.Sscanf(text, "namespace=%q worker=%d addr=%q", &p.Namespace, &p.Worker, &p.Addr); err != nil {
		return nil, fmt.Errorf("want a namespace, a worker and an address: %w", err)
	}
	if got := p.print(); got != text || p.Worker < 1 {
		return nil, fmt.Errorf("want %q", got)
	}
	return p, nil
}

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
	c.send(fmt.Sprintf("%s epoch=%s started=%s advanced=%d; %s", orderPlan, w.clock.Epoch.Format(time.RFC3339Nano),
		w.clock.started.Format(time.RFC3339Nano), advanced, plan.With(p, nil).OneLine()))
	c.setClock(w)
}

func (c *Process) setClock(w *Worker) {
	c.send(fmt.Sprintf("%s at=%v skew=%v", orderClock, w.Time, w.Skew))
}

func (c *Process) warmUp(ctx context.Context, number int) {
	c.done(ctx, timeout.OfCall, fmt.Sprintf("%s %d", orderWarmUp, number))
}

func (c *Process) pruneAll(ctx context.Context) bool { return c.done(ctx, timeout.OfCall, orderPrune) }

// ErrKilled says that the kit killed the worker process during a call. The outcome is unknown then.
var ErrKilled = errors.New("worker killed")

// call makes a call in the process and reads its answers.
func (c *Process) call(_ context.Context, steps []plan.Step, ops []history.Operation, epoch time.Time) error {
	lines := make([]string, len(steps))
	for i := range steps {
		lines[i] = steps[i].Line()
	}
	answer, err := c.exchange(fmt.Sprintf("%s %d; %s", orderCall, ops[0].ID, strings.Join(lines, "; ")))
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
	printed := history.History{Epoch: model.InstantOf(epoch)}
	answers := plan.SplitLines(answer)
	if len(answers) != len(ops) {
		return fmt.Errorf("worker: process w%d answered %d operations instead of %d", c.worker, len(answers), len(ops))
	}
	for i, line := range answers {
		o, err := printed.ParseOperation(line)
		if err != nil {
			return err
		}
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
