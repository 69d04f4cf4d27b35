package worker

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Process is a worker process as its parent sees it. Orders go down one pipe, and answers come up
// another one. Its standard output is for people and is never parsed.
type Process struct {
	worker    int // whom it serves as
	cmd       *exec.Cmd
	printed   *tail
	temporary string // its folder for temporary files

	exchanging sync.Mutex // held from an order to its answer
	writing    sync.Mutex // held while an order is written
	orders     *os.File
	answers    *os.File
	encoder    *gob.Encoder
	decoder    *gob.Decoder

	endWanted atomic.Bool // the kit asked it to end
	stalled   atomic.Bool
	lost      atomic.Bool // an exchange failed because it is gone
	reported  atomic.Bool // its end was reported once
	gone      chan struct{}
	ended     error // how it ended, once gone is closed
}

// Program says how one run starts its worker processes.
type Program struct {
	Store     string // the harness's name
	Args, Env []string
	Facts     string              // what every worker process has to find, too
	Found     target.Capabilities // what this process found
}

const (
	// startLimit is long, because a loaded machine has to start a test binary and to reach the harness in it.
	startLimit = time.Minute
	closeLimit = 5 * time.Second
)

// Start starts a worker process. Whether it reaches its harness shows when it is told to open a store.
func Start(p *Program) (*Process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	temporary, err := os.MkdirTemp("", "effectonce-worker-")
	if err != nil {
		return nil, err
	}
	ordersOut, orders, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, os.Remove(temporary))
	}
	defer ordersOut.Close()
	answers, answersIn, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, orders.Close(), os.Remove(temporary))
	}
	defer answersIn.Close()
	c := &Process{temporary: temporary, orders: orders, answers: answers, printed: &tail{}, gone: make(chan struct{})}
	c.encoder = gob.NewEncoder(orders)
	c.decoder = gob.NewDecoder(answers)
	c.cmd = exec.Command(program, p.Args...)
	c.cmd.Env = append(append(os.Environ(), p.Env...), workerVariable(p.Store), exitWithoutRaceDelay(), "TMPDIR="+temporary, parentTemporary+"="+os.TempDir())
	c.cmd.ExtraFiles = []*os.File{ordersOut, answersIn} // ordersFile and answersFile
	c.cmd.Stdout, c.cmd.Stderr = c.printed, &tee{os.Stderr, c.printed}
	c.cmd.WaitDelay = timeout.Grace // a program that it started may keep its output open
	dieWithParent(c.cmd)
	started := make(chan error, 1)
	go c.run(started)
	if err := <-started; err != nil {
		return nil, errors.Join(err, orders.Close(), answers.Close())
	}
	return c, nil
}

// exitWithoutRaceDelay switches off the second for which the race detector sleeps at exit.
func exitWithoutRaceDelay() string {
	return strings.TrimSpace("GORACE=" + os.Getenv("GORACE") + " atexit_sleep_ms=0")
}

// run starts the process and waits for its end. It keeps its thread, because the kernel kills the process when the
// thread that started it ends.
func (c *Process) run(started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := c.cmd.Start()
	started <- err
	if err != nil {
		_ = os.Remove(c.temporary)
		return
	}
	c.ended = c.cmd.Wait()
	_ = os.RemoveAll(c.temporary) // a test that became a worker never cleans up
	// A program that it started may hold the pipe open, so reading what it wrote has a bound.
	_ = c.answers.SetReadDeadline(time.Now().Add(timeout.Grace))
	close(c.gone)
}

// open opens a store in the process. It must have the capabilities that this process found.
func (c *Process) open(ctx context.Context, at Place, facts string) error {
	c.worker = at.Worker
	var got answer
	err := timeout.Run(ctx, startLimit, func(context.Context) (err error) {
		got, err = c.exchange(order{Verb: orderOpen, Place: at})
		return err
	})
	switch {
	case err != nil && c.isGone():
		c.reported.Store(true)
		return fmt.Errorf("worker process w%d ended before it opened the store (%s). It must reach the call of Test or Explore with this harness. It printed:\n%s",
			c.worker, exitText(c.ended), c.printed)
	case err != nil:
		return fmt.Errorf("worker process w%d did not open the store: %w", c.worker, err)
	case got.HasFailed:
		c.reported.Store(true)
		return fmt.Errorf("in worker process w%d: %s", c.worker, got.Text)
	case got.Text != facts:
		return fmt.Errorf("worker process w%d opened another store than this process: %q, here %q", c.worker, got.Text, facts)
	}
	return nil
}

// send gives an order that has no answer. If it is lost, the next exchange fails.
func (c *Process) send(o order) { _ = c.write(o) }

func (c *Process) write(o order) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	// A stalled process reads nothing, and a pipe holds only so much.
	if err := c.orders.SetWriteDeadline(time.Now().Add(timeout.OfCall)); err != nil {
		return err
	}
	return c.encoder.Encode(o)
}

// exchange gives an order and waits for its answer, or for the end of the process.
func (c *Process) exchange(o order) (a answer, err error) {
	c.exchanging.Lock()
	defer c.exchanging.Unlock()
	if err := c.write(o); err != nil {
		return a, err
	}
	err = c.decoder.Decode(&a)
	return a, err
}

// done gives an order and reports whether the process has carried it out.
func (c *Process) done(ctx context.Context, limit time.Duration, o order) bool {
	var got answer
	err := timeout.Run(ctx, limit, func(context.Context) (err error) {
		got, err = c.exchange(o)
		return err
	})
	return err == nil && !got.HasFailed
}

func (c *Process) isGone() bool {
	select {
	case <-c.gone:
		return true
	case <-time.After(timeout.Grace): // the pipe ends a moment before the process is waited for
		return false
	}
}

// Kill ends the process as kill -9 does, even if it is stalled, and returns when it is gone. It may be called at any
// time and more than once.
func (c *Process) Kill() error {
	c.endWanted.Store(true)
	if err := c.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("worker: kill process w%d: %w", c.worker, err)
	}
	select {
	case <-c.gone:
	case <-time.After(timeout.OfConnectionEnd):
		return fmt.Errorf("worker: process w%d was killed but is still there after %v", c.worker, timeout.OfConnectionEnd)
	}
	_, _ = c.orders.Close(), c.answers.Close()
	if strings.Contains(c.printed.String(), "WARNING: DATA RACE") && c.reported.CompareAndSwap(false, true) {
		return fmt.Errorf("worker: the race detector found a race in process w%d:\n%s", c.worker, c.printed)
	}
	return nil
}

// closeHandle closes the store, and reports whether the process can open another one.
func (c *Process) closeHandle() bool {
	if c.endWanted.Load() || c.stalled.Load() || c.lost.Load() {
		return false
	}
	return c.done(context.Background(), closeLimit, order{Verb: orderClose})
}

// End closes the store and ends the process. It kills a process that does not end, and reports one that had crashed.
func (c *Process) End() error {
	if !c.endWanted.Load() && !c.stalled.Load() {
		c.send(order{Verb: orderEnd})
		select {
		case <-c.gone:
		case <-time.After(closeLimit):
			return c.Kill()
		}
		if c.ended != nil && c.reported.CompareAndSwap(false, true) {
			return errors.Join(fmt.Errorf("worker: process w%d ended with %s. It printed:\n%s", c.worker, exitText(c.ended), c.printed), c.Kill())
		}
	}
	return c.Kill()
}

func exitText(err error) string {
	if err == nil {
		return "exit status 0"
	}
	return err.Error()
}

var errNoProcesses = errors.New("worker processes need the signals and pipes of a Unix system")
