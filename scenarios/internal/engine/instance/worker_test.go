package instance

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// hangLimit only ends a test that hangs.
const hangLimit = time.Minute

type (
	steps = []deliverylog.Step
	work  = func(context.Context, *Call) error
)

// worker is an instance that records what its calls log and return.
type worker struct {
	*Instance
	t     *testing.T
	group *Group

	recording sync.Mutex
	logged    steps
	err       error // of the last call; read it after wait
}

func startWorker(t *testing.T, h *adapters.Harness) *worker {
	t.Helper()
	i, err := Start(t.Context(), h, "test", 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	w := &worker{Instance: i, t: t, group: NewGroup()}
	w.group.Patience = 2 * hangLimit // a slow call must never count as silent
	t.Cleanup(w.close)
	return w
}

func (w *worker) close() {
	if err := w.Close(context.Background()); err != nil {
		w.t.Error(err)
	}
}

func (w *worker) call(script Script, do work) *Call {
	script.Log = func(e Event) {
		w.recording.Lock()
		defer w.recording.Unlock()
		w.logged = append(w.logged, e.What)
	}
	script.Returned = func(err error) { w.err = err }
	return w.group.Go(w.t.Context(), w.Instance, script, do)
}

func (w *worker) wait(c *Call) {
	w.t.Helper()
	select {
	case <-c.Done():
	case <-time.After(hangLimit):
		w.t.Fatal("the call did not return")
	}
}

func (w *worker) settle(c *Call, want State) {
	w.t.Helper()
	if settled := w.group.Settle(w.t.Context(), hangLimit); !settled || c.State() != want {
		w.t.Fatalf("settled: %t, in state %d, want state %d", settled, c.State(), want)
	}
}

// wantLog also checks that the log has one of the fault's Traces.
func (w *worker) wantLog(f plan.Fault, want steps) {
	w.t.Helper()
	w.recording.Lock()
	defer w.recording.Unlock()
	if !slices.Equal(w.logged, want) {
		w.t.Errorf("logged %v, want %v", w.logged, want)
	}
	if f != plan.NoFault && !slices.ContainsFunc(Traces(f), func(s deliverylog.Step) bool { return slices.Contains(w.logged, s) }) {
		w.t.Errorf("logged %v, want one of the traces %v", w.logged, Traces(f))
	}
}

// send makes one Redis request on a new connection. A driver would add retries and requests of its own.
func (w *worker) send(command, key string) error {
	conn, err := net.Dial("tcp", w.Env.Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := fmt.Fprintf(conn, "*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(command), command, len(key), key); err != nil {
		return err
	}
	reply, err := bufio.NewReader(conn).ReadString('\n')
	if strings.HasPrefix(reply, "-") {
		return fmt.Errorf("the server answered %q", reply)
	}
	return err
}

func (w *worker) increment(context.Context, *Call) error { return w.send("INCR", "n") }

// once injects a fault at the first stop.
func once(f plan.Fault) Script {
	next := make(chan plan.Fault, 1)
	next <- f
	return Script{Decide: func(*Stop) plan.Fault {
		select {
		case f := <-next:
			return f
		default:
			return plan.NoFault
		}
	}}
}

func effectAt(p plan.Point) work {
	return func(ctx context.Context, c *Call) error { return c.At(ctx, &Stop{Point: p, External: true}) }
}
