package sandbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// handles are the opened stores of a namespace.
type handles struct {
	open    []*worker.Handle // by worker
	crashed []any            // stores of crashed workers, still open
	// stale says that the handles may hold dead connections, and must be opened anew for the next plan.
	stale     bool
	processes bool              // they are opened in worker processes
	spare     []*worker.Process // processes that can serve another handle
	warmUps   int
	// toBreak returns the calls of a worker that the rest of the plan breaks at a request; nil: it may be any.
	toBreak func(worker int) []model.Kind
}

// useProcesses says where the next plan's handles are opened. Handles of the other kind cannot be used again.
func (b *Sandbox) useProcesses(yes bool) {
	if yes != b.handles.processes {
		b.handles.processes = yes
		b.Discard()
	}
}

// InProcesses reports whether the workers of this plan run in processes of their own.
func (b *Sandbox) InProcesses() bool { return b.handles.processes }

// WarmOnly limits warm-ups to the calls that the plan breaks at a request. Other calls need none.
func (b *Sandbox) WarmOnly(toBreak func(worker int) []model.Kind) { b.handles.toBreak = toBreak }

// MarkStale has the handles opened anew before the next plan, because their connections may be dead.
func (b *Sandbox) MarkStale() { b.handles.stale = true }

// Handle is a worker's open handle; nil: it has none.
func (b *Sandbox) Handle(number int) *worker.Handle {
	if number > len(b.handles.open) {
		return nil
	}
	return b.handles.open[number-1]
}

// Open returns the worker's handle, and opens and warms it up if there is none.
func (b *Sandbox) Open(ctx context.Context, w *worker.Worker) (*worker.Handle, error) {
	if h := b.Handle(w.Number); h != nil {
		h.SetClock(w)
		return h, nil
	}
	h, err := b.OpenCold(ctx, w)
	if err == nil {
		b.WarmUp(ctx, w.Number)
	}
	return h, err
}

// anyHandle returns an open handle, or else it opens the first worker's.
func (b *Sandbox) anyHandle(ctx context.Context) (*worker.Handle, error) {
	for _, h := range b.handles.open {
		if h != nil {
			return h, nil
		}
	}
	return b.Open(ctx, b.Observer())
}

// OpenCold opens a handle without a warm-up.
func (b *Sandbox) OpenCold(ctx context.Context, w *worker.Worker) (*worker.Handle, error) {
	if ctx.Err() != nil { // Open may take long, and may ignore the context
		return nil, ctx.Err()
	}
	b.Reserve(w.Number)
	addr, err := b.addrOf(w.Number)
	if err != nil {
		return nil, err
	}
	at := worker.Place{Namespace: b.namespace.name, Worker: w.Number, Addr: addr}
	var h *worker.Handle
	started := time.Now()
	if b.handles.processes {
		h, err = worker.OpenInProcess(ctx, b.Target, b.Program, b.spareProcess(), at)
	} else {
		h, err = worker.Open(ctx, b.Target, at, w, &b.Server.Asked)
	}
	if err != nil {
		if addr != "" && b.Proxy(w.Number).ConnectError() != nil {
			err = fmt.Errorf("%w: %w", b.Proxy(w.Number).ConnectError(), err)
		}
		return nil, fmt.Errorf("scenarios: %s: open: %w", b.Target.Name, err)
	}
	b.Server.opens.note(time.Since(started), fastOpen)
	b.handles.open[w.Number-1] = h
	return h, nil
}

// WarmUp makes the first calls of a handle, so that the plan does not meet them.
func (b *Sandbox) WarmUp(ctx context.Context, number int) {
	if b.Target.Upstream == "" {
		return
	}
	needed := func(model.Kind) bool { return true }
	if b.handles.toBreak != nil {
		kinds := b.handles.toBreak(number)
		if len(kinds) == 0 {
			return
		}
		needed = func(k model.Kind) bool { return slices.Contains(kinds, k) }
	}
	b.handles.warmUps++
	warmUp := b.handles.warmUps
	_ = timeout.Call(ctx, func(ctx context.Context) error { b.Handle(number).WarmUp(ctx, warmUp, needed); return nil })
}

// Ping makes one call of its own through a worker's handle.
func (b *Sandbox) Ping(ctx context.Context, number int) error {
	b.handles.warmUps++
	return b.Handle(number).Ping(ctx, b.handles.warmUps)
}

// Reserve makes room for the workers of a plan, so that several of them can be opened and crash concurrently.
func (b *Sandbox) Reserve(workers int) {
	for len(b.handles.open) < workers {
		b.handles.open = append(b.handles.open, nil)
	}
	for len(b.proxies) < workers {
		b.proxies = append(b.proxies, nil)
	}
}

// CloseHandles closes the handles in an orderly way.
func (b *Sandbox) CloseHandles(ctx context.Context) error {
	var err error
	for i, h := range b.handles.open {
		if h == nil {
			continue
		}
		reusable, closing := h.Close(ctx)
		if reusable != nil {
			b.handles.spare = append(b.handles.spare, reusable)
		}
		err = errors.Join(err, closing)
		b.handles.open[i] = nil
	}
	b.handles.stale = false
	return err
}

// Crash takes a worker away as a crash does: its connections are cut, its process is killed, and nothing is closed in
// an orderly way.
func (b *Sandbox) Crash(number int) error {
	h := b.Handle(number)
	if h == nil {
		return nil
	}
	open, err := h.Crash()
	if err != nil {
		return err
	}
	if open != nil {
		b.handles.crashed = append(b.handles.crashed, open)
	}
	b.handles.open[number-1] = nil
	return b.cutProxy(number)
}

// closeCrashed closes the stores of crashed workers after their namespace was dropped, because a long run has many.
// Close can hang on a stuck call; after a while it is abandoned.
func (b *Sandbox) closeCrashed(ctx context.Context) {
	if len(b.handles.crashed) == 0 {
		return
	}
	var all sync.WaitGroup
	for _, value := range b.handles.crashed {
		all.Add(1)
		go goexit.Run(ctx, func() error { worker.CloseValue(value); return nil }, func(error) { all.Done() })
	}
	b.handles.crashed = nil
	closed := make(chan struct{})
	go func() { all.Wait(); close(closed) }()
	select {
	case <-closed:
	case <-time.After(timeout.Grace):
	}
}

func (b *Sandbox) spareProcess() *worker.Process {
	last := len(b.handles.spare) - 1
	if last < 0 {
		return nil
	}
	p := b.handles.spare[last]
	b.handles.spare = b.handles.spare[:last]
	return p
}

func (b *Sandbox) endSpareProcesses() (err error) {
	for _, p := range b.handles.spare {
		err = errors.Join(err, p.End())
	}
	b.handles.spare = nil
	return err
}
