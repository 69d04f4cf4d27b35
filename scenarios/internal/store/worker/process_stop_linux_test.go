package worker_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/campaign"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// waiting is a store whose claim of the message "hangs" returns only when its context ends. It writes a file when this call
// has begun.
type waiting struct{ *memory.Handle }

const hungCall = "hung-call"

func (w waiting) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if id == "hangs" {
		if err := os.WriteFile(filepath.Join(os.Getenv(pidFolder), hungCall), nil, 0o600); err != nil {
			return model.Record{}, false, err
		}
		<-ctx.Done()
		return model.Record{}, false, ctx.Err()
	}
	return w.Handle.Begin(ctx, consumer, id, now, lease)
}

// oneWorker runs plans with one worker process.
type oneWorker struct {
	t       *testing.T
	sandbox *sandbox.Sandbox
	dir     string
}

func startWorker(t *testing.T) *oneWorker {
	t.Helper()
	dir := t.TempDir()
	h := ownMemory(t, func(env scenarios.Env, s *memory.Handle) (model.Store, error) {
		if !isWorker() {
			return waiting{s}, nil
		}
		return waiting{s}, leavePid(env)
	}, pidFolder+"="+dir)
	h.Settled = func(context.Context, string) error { return nil }
	store := target.Target{Harness: &h}
	if _, err := worker.ServeIfWorker(store); err != nil { // a worker process does not return from here
		t.Fatal(err)
	}
	_, found, err := store.OpenHandle(t.Context(), scenarios.Env{})
	if err != nil {
		t.Fatal(err)
	}
	w := &oneWorker{t, &sandbox.Sandbox{Target: store, Server: &sandbox.Server{}, Program: &worker.Program{
		Store: h.Name, Args: h.Process.Args, Env: h.Process.Env, Facts: store.Facts(&found), Found: found,
	}}, dir}
	t.Cleanup(w.close)
	return w
}

func (w *oneWorker) close() {
	if err := w.sandbox.Close(context.Background()); err != nil {
		w.t.Error(err)
	}
}

// pid is the worker's latest process.
func (w *oneWorker) pid() int {
	all := pids(w.dir, 1)
	for _, pid := range all {
		if alive(pid) {
			return pid
		}
	}
	w.t.Fatalf("none of the processes %v is alive", all)
	return 0
}

// start runs a plan with the messages "m" and "hangs". The channel receives its history.
func (w *oneWorker) start(steps string) <-chan *model.History {
	p, err := plan.Parse(`effectonce plan 1; tier concurrent; worker w1 zone=0; key k1 "orders" "m"; key k2 "orders" "hangs"; ` + steps)
	if err != nil {
		w.t.Fatal(err)
	}
	done := make(chan *model.History, 1)
	go func() {
		r, err := campaign.RunPlan(w.t.Context(), w.sandbox, p)
		if err != nil {
			w.t.Error(err)
			r = &run.Result{History: &model.History{}}
		}
		done <- r.History
	}()
	return done
}

func (w *oneWorker) wait(done <-chan *model.History) *model.History {
	w.t.Helper()
	select {
	case h := <-done:
		return h
	case <-time.After(timeout):
		w.t.Fatalf("the plan did not end within %v", timeout)
		return nil
	}
}

func TestStoppedWorkerProcessContinues(t *testing.T) {
	w := startWorker(t)
	w.wait(w.start("w1 begin k1 lease=1s; end 1"))
	pid, process := w.pid(), w.sandbox.Handle(1).Process()
	if err := process.Stall(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the process stops", func() bool { return stateOf(pid) == "T" })
	done := w.start("w1 begin k1 lease=1s; end 1")
	select {
	case <-done:
		t.Fatal("a stopped process answered")
	case <-time.After(200 * time.Millisecond): // far longer than a call takes
	}
	if state := stateOf(pid); state != "T" {
		t.Fatalf("the process has the state %q, want T", state)
	}
	if err := process.Resume(); err != nil {
		t.Fatal(err)
	}
	if h := w.wait(done); len(h.Operations) != 1 || h.Operations[0].Answer.Outcome != model.OK || w.pid() != pid {
		t.Errorf("process %d, then %d\n%s", pid, w.pid(), h.Print())
	}
}

func TestStoppedWorkerProcessEndsWithSandbox(t *testing.T) {
	w := startWorker(t)
	w.wait(w.start("w1 begin k1 lease=1s; end 1"))
	pid := w.pid()
	if err := w.sandbox.Handle(1).Process().Stall(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the process stops", func() bool { return stateOf(pid) == "T" })
	w.close()
	if state := stateOf(pid); state != "" {
		t.Errorf("the process is still there, state %q", state)
	}
}

// A killed worker leaves its call without an answer. The call may have taken effect.
func TestKilledWorkerProcessLeavesCallOpen(t *testing.T) {
	w := startWorker(t)
	w.wait(w.start("w1 begin k1 lease=1s; end 1"))
	pid, process := w.pid(), w.sandbox.Handle(1).Process()
	done := w.start("w1 begin k1 lease=1s; w1 begin k2 lease=1s; w1 crash; w1 begin k1 lease=1s; end 4")
	eventually(t, "the worker is in the call that hangs", func() bool {
		_, err := os.Stat(filepath.Join(w.dir, hungCall))
		return err == nil
	})
	if err := process.Kill(); err != nil {
		t.Fatal(err)
	}
	h := w.wait(done)
	if state := stateOf(pid); state != "" {
		t.Errorf("the process is still there, state %q", state)
	}
	if err := h.Validate(); err != nil {
		t.Fatal(err)
	}
	if len(h.Operations) != 3 {
		t.Fatalf("want three operations:\n%s", h.Print())
	}
	if o := h.Operations[1]; o.Answer.Outcome != model.Unknown || o.Answer.Error != "worker killed" || o.Closed <= o.Return || o.Lease != time.Second {
		t.Errorf("the killed call: %s", h.PrintOperation(&o))
	}
	if o := h.Operations[2]; o.Answer.Outcome != model.OK || o.Handle == h.Operations[0].Handle {
		t.Errorf("the call after the crash: %s", h.PrintOperation(&o))
	}
}

func TestHungWorkerProcessIsKilled(t *testing.T) {
	testlevel.CI(t, "it waits in real time")
	if testing.Short() {
		t.Skip("-short: this test waits 6 s until the call counts as hung")
	}
	w := startWorker(t)
	w.wait(w.start("w1 begin k1 lease=1s; end 1"))
	pid := w.pid()
	h := w.wait(w.start("w1 begin k2 lease=1s; w1 begin k2 lease=1s; end 2"))
	if len(h.Operations) != 1 || !h.Operations[0].Hung {
		t.Errorf("want one hung call, because the worker gets no other step:\n%s", h.Print())
	}
	if state := stateOf(pid); state != "" {
		t.Errorf("the process is still there, state %q", state)
	}
}
