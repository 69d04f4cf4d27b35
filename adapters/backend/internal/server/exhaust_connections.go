package server

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// ExhaustFunc uses up a server's connections until release is called.
type ExhaustFunc func(context.Context) (release func(context.Context) error, err error)

// ErrStarved means that Starve was called twice.
var ErrStarved = errors.New("its connections are already exhausted")

// starve returns the function Server.Starve for a server whose connections exhaust uses up. Only one starvation runs at a time.
func starve(name string, exhaust ExhaustFunc) ExhaustFunc {
	var isStarved atomic.Bool
	return func(ctx context.Context) (func(context.Context) error, error) {
		if !isStarved.CompareAndSwap(false, true) {
			return nil, fmt.Errorf("backend: %s: starve: %w", name, ErrStarved)
		}
		release, err := exhaust(ctx)
		if err != nil {
			isStarved.Store(false)
			return nil, fmt.Errorf("backend: %s: starve: %w", name, err)
		}
		var once sync.Once
		var released error
		return func(ctx context.Context) error {
			once.Do(func() {
				defer isStarved.Store(false)
				if err := release(ctx); err != nil {
					released = fmt.Errorf("backend: %s: release: %w", name, err)
				}
			})
			return released
		}, nil
	}
}

// starvePoll is the pause between attempts to take a connection that a client gave back.
const starvePoll = 2 * time.Millisecond

// heldConnections are all connections that a server had left. A goroutine also takes those that clients give back.
type heldConnections struct {
	connect ConnectFunc
	isFull  func(error) bool // reports whether the server refused a connection because it has too many
	mu      sync.Mutex       // for adding to held
	held    []CloseFunc      // complete once done is closed
	stop    context.CancelFunc
	done    chan struct{}
}

// ConnectFunc opens a connection and returns the function that closes it.
type ConnectFunc func(context.Context) (CloseFunc, error)

// CloseFunc closes a connection.
type CloseFunc func(context.Context) error

// TakeConnections opens connections until the server refuses. isFull reports whether it refused because it has too many.
func TakeConnections(connect ConnectFunc, isFull func(error) bool) ExhaustFunc {
	return func(ctx context.Context) (func(context.Context) error, error) {
		on, stop := context.WithCancel(context.WithoutCancel(ctx))
		h := &heldConnections{connect: connect, isFull: isFull, stop: stop, done: make(chan struct{})}
		if err := h.takeAll(ctx); err != nil {
			close(h.done)
			return nil, fmt.Errorf("%d connections held, then: %w", h.release(ctx), err)
		}
		go func() {
			defer close(h.done)
			poll := time.Tick(starvePoll)
			for h.isFull(h.takeUntilRefused(on)) { // any other error: the server was killed or stopped, or release was called
				select {
				case <-on.Done():
				case <-poll:
				}
			}
		}()
		return func(ctx context.Context) error {
			h.release(ctx)
			return h.waitUntilFree(ctx)
		}, nil
	}
}

// takeAttempts bounds the number of connections that may fail for another reason. On an overloaded machine a connection
// can be reset. Only the server's own refusal proves that it has none left.
const takeAttempts = 10

// takeAll opens connections until the server refuses with "too many connections".
func (h *heldConnections) takeAll(ctx context.Context) (err error) {
	h.takeOnEachCore(ctx)
	poll := time.Tick(starvePoll)
	for range takeAttempts {
		if err = h.takeUntilRefused(ctx); h.isFull(err) {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-poll:
		}
	}
	return err
}

// takeOnEachCore opens most connections, because each login keeps one core busy for several milliseconds. Its errors prove nothing:
// the server may refuse one goroutine while the connection of another one is failing.
func (h *heldConnections) takeOnEachCore(ctx context.Context) {
	var takers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		takers.Go(func() { _ = h.takeUntilRefused(ctx) })
	}
	takers.Wait()
}

// takeUntilRefused opens connections until one fails, and returns that error.
func (h *heldConnections) takeUntilRefused(ctx context.Context) error {
	for {
		disconnect, err := h.connect(ctx)
		if err != nil {
			return err
		}
		h.mu.Lock()
		h.held = append(h.held, disconnect)
		h.mu.Unlock()
	}
}

// release closes all held connections and returns their number.
func (h *heldConnections) release(ctx context.Context) int {
	h.stop()
	<-h.done // immediate: stop has cancelled its connection attempt
	for _, disconnect := range h.held {
		_ = disconnect(ctx) // it fails if the server is gone
	}
	return len(h.held)
}

// waitUntilFree waits until the server accepts a connection again: its processes end a little after their connections. It
// also returns if the server is down.
func (h *heldConnections) waitUntilFree(ctx context.Context) error {
	poll := time.Tick(starvePoll)
	for {
		disconnect, err := h.connect(ctx)
		if err == nil {
			return disconnect(ctx)
		}
		if !h.isFull(err) && ctx.Err() == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the server still refuses connections: %w (last: %w)", ctx.Err(), err)
		case <-poll:
		}
	}
}
