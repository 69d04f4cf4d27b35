package looptest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// worksFor is how long the second instance may need from its first message to the effect or to a lock. If it needs longer, the plan
// shows less, but nothing wrong.
const worksFor = 600 * time.Millisecond

// standUntilTakenOver lets two instances hold the same message. The session of the first one runs out, so its group is empty, and
// another instance gets the message at once. The first one goes on when the other has finished the message or waits for a lock.
func (d *delivery) standUntilTakenOver(ctx, callCtx context.Context) error {
	x, isRead := d.of, false
	takeOver := func() error {
		d.log(model.SessionOver, "")
		if err := d.to.client.Expire(ctx); err != nil {
			return x.fail("end the session", err)
		}
		return x.startAnother(ctx)
	}
	return d.stand(callCtx, takeOver, func(w *timeout.Stopwatch) bool {
		if !isRead && x.isReadBesides(d.to) {
			isRead, w.Quiet = true, 0
		}
		return x.isPassed(d.message) || w.Total > joinsWithin || isRead && w.Quiet > worksFor
	})
}

// startAnother starts one more instance.
func (x *execution) startAnother(ctx context.Context) error {
	x.mu.Lock()
	next := len(x.running) + 1
	x.mu.Unlock()
	if err := x.start(ctx, next); err != nil {
		return x.fail("start one more instance", err)
	}
	return nil
}

// isReadBesides reports whether another instance has got a message. It may not have called env.Message yet.
func (x *execution) isReadBesides(one *instance) bool {
	x.mu.Lock()
	running := slices.Clone(x.running)
	x.mu.Unlock()
	return slices.ContainsFunc(running, func(i *instance) bool { return i != nil && i != one && i.client.Received() != "" })
}
