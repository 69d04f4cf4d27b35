package worker_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// pidFolder is the variable with the folder in which each worker process leaves its process id.
const pidFolder = "PID_FOLDER"

// leavePid fails if the worker's previous process is still alive.
func leavePid(env scenarios.Env) error {
	dir := os.Getenv(pidFolder)
	for _, before := range pids(dir, env.Worker) {
		if alive(before) {
			return fmt.Errorf("process %d of worker %d is still alive", before, env.Worker)
		}
	}
	return os.WriteFile(filepath.Join(dir, fmt.Sprintf("%d.%d", env.Worker, os.Getpid())), nil, 0o600)
}

func pids(dir string, worker int) (all []int) {
	files, _ := filepath.Glob(filepath.Join(dir, fmt.Sprintf("%d.*", worker)))
	for _, f := range files {
		var w, pid int
		if _, err := fmt.Sscanf(filepath.Base(f), "%d.%d", &w, &pid); err == nil {
			all = append(all, pid)
		}
	}
	return all
}

// alive is false for a process that has ended and that its parent has not waited for yet.
func alive(pid int) bool {
	state := stateOf(pid)
	return state != "" && state != "Z" && state != "X"
}

// stateOf is the letter of a process's state under /proc: T is stopped. It is empty if there is no such process.
func stateOf(pid int) string {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	return string(stat[bytes.LastIndexByte(stat, ')')+2:][:1])
}

// timeout bounds what an idle machine does at once.
const timeout = 30 * time.Second

func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	for begun := time.Now(); !is(); time.Sleep(time.Millisecond) {
		if time.Since(begun) > timeout {
			t.Fatalf("%s: not within %v", what, timeout)
		}
	}
}

func TestCrashKillsWorkerProcess(t *testing.T) {
	dir := t.TempDir()
	h := ownMemory(t, func(env scenarios.Env, s *memory.Handle) (model.Store, error) {
		if !isWorker() {
			return &closing{Store: s}, nil
		}
		return &closing{s, filepath.Join(os.Getenv(pidFolder), fmt.Sprintf("closed.%d", os.Getpid()))}, leavePid(env)
	}, pidFolder+"="+dir)
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier concurrent; worker w1 zone=0; key k1 "orders" "m"; key k2 "orders" "n"; `+
		`w1 begin k1 lease=1s; w1 crash; w1 begin k2 lease=1s; end 3`)
	const once = 1 // a budget after which the plan does not run again
	r := testharness.Explore(t, h, scenarios.Workers(scenarios.Processes), scenarios.Budget(once))
	if strings.Count(r.History, "ok claimed") != 2 {
		t.Fatalf("%s\n%s", r.Explain(), r.History)
	}
	started := pids(dir, 1)
	if len(started) != 2 {
		t.Fatalf("processes %v, want one before the crash and one after it", started)
	}
	closed, _ := filepath.Glob(filepath.Join(dir, "closed.*"))
	if len(closed) != 1 {
		t.Errorf("%d stores were closed, want only the one without a crash", len(closed))
	}
	for _, pid := range started {
		if alive(pid) {
			t.Errorf("process %d is still alive", pid)
		}
	}
}

// closing is a store that writes a file when it is closed.
type closing struct {
	model.Store
	file string
}

func (c *closing) Close() error {
	if c.file == "" {
		return nil
	}
	return os.WriteFile(c.file, nil, 0o600)
}

// hanging is a store whose claims never return, except in the kit's own check before the first plan.
type hanging struct{ *memory.Handle }

func (h hanging) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if !strings.HasPrefix(consumer, "effectonce") {
		select {}
	}
	return h.Handle.Begin(ctx, consumer, id, now, lease)
}

func TestWorkerProcessesEndWithParent(t *testing.T) {
	const parent = "KILLED_PARENT"
	if os.Getenv(parent) != "" {
		scenarios.Test(t, ownMemory(t, func(env scenarios.Env, s *memory.Handle) (model.Store, error) {
			if !isWorker() {
				return s, nil
			}
			return hanging{s}, leavePid(env)
		}), scenarios.Workers(scenarios.Processes))
		t.Fatal("the workers' calls returned")
	}
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=1m")
	cmd.Env = append(os.Environ(), parent+"=1", pidFolder+"="+dir,
		`EFFECTONCE_PLAN=effectonce plan 1; tier concurrent; worker w1 zone=0; worker w2 zone=0; key k1 "orders" "m"; w1 begin k1 lease=1s; w2 begin k1 lease=1s; end 2`)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.WaitDelay = time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	workers := func() []int { return append(pids(dir, 1), pids(dir, 2)...) }
	eventually(t, "two worker processes", func() bool { return len(workers()) == 2 })
	all := workers()
	// A stopped process does not notice that its pipe has ended.
	if err := syscall.Kill(all[1], syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the second worker process stops", func() bool { return stateOf(all[1]) == "T" })
	if !alive(all[0]) || !alive(cmd.Process.Pid) {
		t.Fatalf("a process ended too early:\n%s", output.String())
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	for _, pid := range all {
		eventually(t, fmt.Sprintf("process %d ends", pid), func() bool { return !alive(pid) })
	}
}
