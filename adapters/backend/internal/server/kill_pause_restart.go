package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// FindProcesses lists the server's live processes, the parent first if it is alive. It finds them by their working
// directory, as the server's own user; cleanup_after_crash.go explains why.
func (p *Process) FindProcesses(ctx context.Context) ([]int, error) {
	found, err := shellCommand(ctx, p.Cred, findProcessesScript+`find_processes; echo $pids`, p.Dir).Output()
	if err != nil {
		return nil, fmt.Errorf("list the server's processes: %w", err)
	}
	var pids []int
	for _, field := range strings.Fields(string(found)) {
		pid, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("list the server's processes: %w", err)
		}
		pids = append(pids, pid)
	}
	if p.cmd != nil {
		if i := slices.Index(pids, p.cmd.Process.Pid); i > 0 {
			pids[0], pids[i] = pids[i], pids[0]
		}
	}
	return pids, nil
}

// isStopped reports whether a process has really stopped. SIGSTOP takes effect some time after it is sent.
func isStopped(pid int) bool {
	if !hasProc() {
		state, _ := exec.Command("/bin/ps", "-o", "stat=", "-p", strconv.Itoa(pid)).Output() // empty if the process is gone
		state = bytes.TrimSpace(state)
		return len(state) == 0 || state[0] == 'T' || state[0] == 'Z'
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true // the process is gone
	}
	// The state follows the command's name. The name is in parentheses and may contain some itself.
	rest := stat[bytes.LastIndexByte(stat, ')')+1:]
	fields := bytes.Fields(rest)
	return len(fields) > 0 && (fields[0][0] == 'T' || fields[0][0] == 'Z')
}

// signalUntil sends the signal to all processes of the server until done is true twice in a row. Once is too few, because a
// process may fork while the list is read.
func (p *Process) signalUntil(ctx context.Context, sig syscall.Signal, done func(pids []int) bool) error {
	poll := time.Tick(time.Millisecond)
	quiet := 0
	for {
		pids, err := p.FindProcesses(ctx)
		if err != nil {
			return errors.Join(err, ctx.Err())
		}
		if done(pids) {
			if quiet++; quiet == 2 {
				return nil
			}
		} else {
			quiet = 0
			for _, pid := range pids {
				_ = sendSignal(pid, sig) // an error means that it is gone; the next pass will see that
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("processes %v did not react to %v: %w", pids, sig, ctx.Err())
		case <-poll:
		}
	}
}

func (p *Process) killAll(ctx context.Context) error {
	if err := p.signalUntil(ctx, syscall.SIGKILL, func(pids []int) bool { return len(pids) == 0 }); err != nil {
		return err
	}
	if p.exited == nil {
		return nil
	}
	select {
	case <-p.exited:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the server was killed, but its parent process was not reaped: %w", ctx.Err())
	}
}

// ErrClosed means that a fault came after Close.
var ErrClosed = errors.New("the server was closed")

// locked runs one fault while it holds the lock.
func (p *Process) locked(what string, fault func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := ErrClosed
	if !p.closed {
		err = fault()
	}
	if err != nil {
		return fmt.Errorf("backend: %s: %s: %w", p.name, what, err)
	}
	return nil
}

func (p *Process) running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// Kill implements Server.Kill.
func (p *Process) Kill(ctx context.Context) error {
	return p.locked("kill", func() error { return p.killAll(ctx) })
}

// Stop implements Server.Stop.
func (p *Process) Stop(ctx context.Context) error {
	return p.locked("stop", func() error {
		switch {
		case !p.running():
			return errors.New("it is not running")
		case isStopped(p.cmd.Process.Pid):
			return errors.New("it is paused: resume it first")
		}
		if err := p.stopFirstProcess(ctx); err != nil {
			return err
		}
		const none = syscall.Signal(0) // only wait: the children end by themselves
		return p.signalUntil(ctx, none, func(pids []int) bool { return len(pids) == 0 })
	})
}

// resendStopAfter is the time after which the stop signal is sent again. Redis ignores the signal for good if it is writing
// its first append-only file at that moment.
const resendStopAfter = 100 * time.Millisecond

// stopFirstProcess sends the stop signal to the server's first process and waits until that has ended.
func (p *Process) stopFirstProcess(ctx context.Context) error {
	again := time.Tick(resendStopAfter)
	for {
		if err := p.cmd.Process.Signal(p.StopSignal); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return err
		}
		select {
		case <-p.exited:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("it did not react to %v: %w%s", p.StopSignal, ctx.Err(), p.logTail())
		case <-again:
		}
	}
}

// Restart implements Server.Restart.
func (p *Process) Restart(ctx context.Context) error {
	err := p.locked("restart", func() error {
		if p.running() {
			return errors.New("it is still running: kill it first")
		}
		return p.start(ctx, p.Port)
	})
	return explainShortage(err)
}

// Pause implements Server.Pause.
func (p *Process) Pause(ctx context.Context) error {
	return p.locked("pause", func() error {
		if !p.running() {
			return errors.New("it is not running")
		}
		return p.signalUntil(ctx, pauseSignal, func(pids []int) bool {
			return !slices.ContainsFunc(pids, func(pid int) bool { return !isStopped(pid) })
		})
	})
}

// Resume implements Server.Resume.
func (p *Process) Resume(ctx context.Context) error {
	return p.locked("resume", func() error {
		return p.signalUntil(ctx, resumeSignal, func(pids []int) bool { return !slices.ContainsFunc(pids, isStopped) })
	})
}
