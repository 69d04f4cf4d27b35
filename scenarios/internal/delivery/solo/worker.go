package solo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Worker is one instance of the loop. It has one message at a time.
type Worker struct {
	// Changed gets a value when [Worker.End] may have another result.
	Changed chan struct{}

	broker adapters.Broker
	client adapters.BrokerProxy

	mu         sync.Mutex
	next       []int64          // the next offset, by partition; nil: the broker chooses the offsets
	offsetByID map[string]int64 // the last offset of each id that the broker has got
	exitErr    error            // why the loop has returned; nil: it runs

	// Where the current message lies, and what the loop has done since it was published.
	partition int
	offset    int64
	commits   []adapters.Commit
	givenBack []int64 // offsets
	published [][]byte
}

// End is what a loop has done with its message.
type End struct {
	Err error // nil: it has acknowledged the message
	// Published is what the loop has sent to its broker meanwhile. IsRejected says that the broker may have moved the message.
	Published  [][]byte
	IsRejected bool
}

var (
	errGivenBack = errors.New("given back to the broker")
	errDropped   = errors.New("the broker drops a second copy of a message")
)

func newWorker(partitions int) *Worker {
	return &Worker{Changed: make(chan struct{}, 1), next: make([]int64, partitions), offsetByID: map[string]int64{}}
}

func (w *Worker) connect(ctx context.Context, offset int64) (err error) {
	if b, skips := w.broker.(adapters.Skipper); !skips {
		w.next = nil
	} else if offset > 0 {
		if err := b.SkipTo(ctx, offset); err != nil {
			return err
		}
		w.next = slices.Repeat([]int64{offset}, len(w.next))
	}
	w.client, err = w.broker.Connect(ctx, adapters.CommitHooks{
		Before: func(adapters.Commit) adapters.CommitAnswer { return adapters.PassCommit },
		After:  func(c adapters.Commit) { w.update(func() { w.commits = append(w.commits, c) }) },
	})
	if err != nil {
		return err
	}
	if c, is := w.client.(Refuser); is {
		c.OnGiveBack(func(offset int64) { w.update(func() { w.givenBack = append(w.givenBack, offset) }) })
	}
	w.client.OnPublish(func(content []byte) (refuse bool, loseAck func()) {
		w.update(func() { w.published = append(w.published, slices.Clone(content)) })
		return false, nil
	})
	return nil
}

// update runs a change under the lock, and signals it on w.Changed.
func (w *Worker) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	select {
	case w.Changed <- struct{}{}:
	default:
	}
}

func (w *Worker) returned(alive context.Context, err error) {
	if c, is := w.client.(adapters.Flusher); is {
		ctx, cancel := context.WithTimeout(alive, timeout.Grace) // the code may leave its connection open
		defer cancel()
		c.Flush(ctx)
	}
	w.update(func() { w.exitErr = cmp.Or(err, errors.New("the loop has returned")) })
}

func (w *Worker) awaitStart(ctx context.Context, within time.Duration) error {
	const pollInterval = 500 * time.Microsecond
	for waited := timeout.NewStopwatch(); ; waited.Tick(time.Time{}) {
		switch {
		case w.ExitError() != nil:
			return fmt.Errorf("the loop ended at its start: %w", w.ExitError())
		case w.isReady():
			return nil
		case waited.Total > within || ctx.Err() != nil:
			return fmt.Errorf("an instance of the loop was not ready for messages within %v", within)
		}
		timeout.Pause(ctx, pollInterval)
	}
}

// isReady reports whether the loop has joined its group and waits for messages, as far as its proxy can tell.
func (w *Worker) isReady() bool {
	if !w.client.IsConsuming() {
		return false
	}
	if fetcher, is := w.client.(Fetcher); is && !fetcher.HasFetched() {
		return false
	}
	return w.client.Trouble() == ""
}

// ExitError returns why the loop has returned; nil: it runs.
func (w *Worker) ExitError() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.exitErr
}

// SharesPartition is false for a broker that is no [Sharer].
func (w *Worker) SharesPartition() bool {
	c, is := w.client.(Sharer)
	return is && c.SharesPartition()
}

// Next returns the offset that the next message of a partition gets, unless the broker chooses it.
func (w *Worker) Next(partition int) (offset int64, isKnown bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next == nil {
		return 0, false
	}
	return w.next[partition], true
}

// HasID reports whether the broker has got a message with this id.
func (w *Worker) HasID(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, had := w.offsetByID[id]
	return had
}

// MessageCount counts the ids that the broker has got.
func (w *Worker) MessageCount() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.offsetByID)
}

// IsDropped reports whether an error of [Worker.Give] says that the broker takes each message only once.
func IsDropped(err error) bool { return errors.Is(err, errDropped) }

// Give publishes the next message. isAgain says that the last consumer which had it has not acknowledged it.
func (w *Worker) Give(ctx context.Context, m adapters.Outgoing, isAgain bool) error {
	if c, is := w.client.(Refuser); is {
		c.Redelivers(isAgain)
	}
	w.update(func() {
		w.commits = nil
		w.givenBack = nil
		w.published = nil
	})
	offset, err := w.broker.Send(ctx, m)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if earlier, had := w.offsetByID[m.ID]; had && earlier == offset {
		return errDropped
	}
	w.partition, w.offset = m.Partition, offset
	w.offsetByID[m.ID] = offset
	if w.next != nil {
		w.next[m.Partition] = offset + 1
	}
	return nil
}

// End returns what the loop has done with its message. It returns false while the loop still works on it.
func (w *Worker) End() (End, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.Contains(w.givenBack, w.offset) {
		return End{Err: errGivenBack}, true
	}
	for _, c := range w.commits {
		if c.Partition == w.partition && c.Has(w.offset) {
			return End{Published: w.published, IsRejected: c.Detail != ""}, true
		}
	}
	return End{Err: w.exitErr}, w.exitErr != nil
}

// Elsewhere is [adapters.Broker.Elsewhere].
func (w *Worker) Elsewhere(ctx context.Context) ([]adapters.Elsewhere, error) {
	return w.broker.Elsewhere(ctx)
}
