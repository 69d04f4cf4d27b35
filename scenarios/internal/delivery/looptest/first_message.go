package looptest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file finds out why a loop handles no message at all.

const (
	// troubleAfter is how long a client may take to join the group.
	troubleAfter = 5 * time.Second
	// firstWithin is how long a loop in the group may take to handle its first message.
	firstWithin = 10 * time.Second
)

// waitForFirst waits until the loop has received a message. If that takes too long, it says why.
func (x *execution) waitForFirst(ctx context.Context) error {
	for w := timeout.NewStopwatch(); ; timeout.Pause(ctx, timeout.CheckEvery) {
		x.mu.Lock()
		w.Tick(x.moved)
		first := slices.ContainsFunc(x.messages, func(m *message) bool { return m.deliveries > 0 })
		x.mu.Unlock()
		if first || x.isUseless() || ctx.Err() != nil {
			return ctx.Err()
		}
		if w.Total < troubleAfter {
			continue
		}
		trouble := x.trouble()
		if trouble == "" && w.Total < firstWithin {
			continue
		}
		if why := x.withoutCall(); trouble == "" && why != "" {
			_ = x.misused("%s", why)
		} else {
			_ = x.misused("your loop has handled no message within %v: %s", w.Total.Round(time.Second), cmp.Or(trouble, "it has joined the group, but received no message"))
		}
		return nil
	}
}

// withoutCall says that the loop has received a message and not called env.Message; empty: it has received none.
func (x *execution) withoutCall() string {
	x.mu.Lock()
	started, lastError := slices.Clone(x.instances), x.lastError
	x.mu.Unlock()
	for _, i := range started {
		first := i.client.Received()
		if first == "" {
			continue
		}
		text := fmt.Sprintf("your loop has received %s, but never called env.Message or env.Apply", first)
		if lastError != nil {
			text += fmt.Sprintf("; it returned: %v", lastError)
		}
		return text
	}
	return ""
}

// trouble says why the loop does not belong to the group of the test; empty: an instance does.
func (x *execution) trouble() (text string) {
	x.mu.Lock()
	started := slices.Clone(x.instances)
	x.mu.Unlock()
	for n, i := range slices.Backward(started) {
		trouble := i.client.Trouble()
		if trouble == "" {
			return ""
		}
		if n == 0 || n < len(started)-1 { // the newest one may just have started
			text = cmp.Or(text, trouble)
		}
	}
	return text
}
