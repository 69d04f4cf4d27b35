package looptest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

const (
	// quietFor ends a wait in which nothing moves. Too early costs a restart, not a wrong verdict.
	quietFor = 300 * time.Millisecond
	// commitsWithin is for a loop that commits each message. Without this wait it would be asked to end just before its last
	// commit, and another instance would have to start.
	commitsWithin = 50 * time.Millisecond
	// joinsWithin is how long a new instance may take to receive a message.
	joinsWithin = 3 * time.Second
	// stuckAfter is for a last instance that does not get on although messages wait. Only a message that is called stuck depends
	// on it.
	stuckAfter = 30 * time.Second
	// patienceElsewhere is for messages that a group reads from another topic, and for a group whose offsets are elsewhere.
	patienceElsewhere = 3 * time.Second
)

// settle lets the plan run until nobody has a message in memory. After that, a message without an effect is lost if the group
// has passed it, and stuck if it still waits. It returns the effects that the loop's transactions have left.
func (x *execution) settle(ctx context.Context) (effects map[string][]int, err error) {
	if err := x.waitForFirst(ctx); err != nil || x.isUseless() {
		return nil, err
	}
	if err := x.wait(ctx, quietFor, x.isDone); err != nil {
		return nil, err
	}
	if trouble := x.trouble(); trouble != "" && !x.suite.isKnown {
		_ = x.misused("your loop handles messages, but %s", trouble)
		return nil, nil
	}
	// The commit of one more message passes whatever the loop has left out.
	if err := errors.Join(x.publishLast(ctx), x.wait(ctx, quietFor, x.isDone), x.wait(ctx, commitsWithin, x.isAllPassed)); err != nil {
		return nil, err
	}
	if err := x.waitForRetry(ctx); err != nil {
		return nil, err
	}
	if effects, err = x.effects(ctx); err != nil {
		return nil, err
	}
	if x.hasLost(effects) {
		x.killAll(ctx) // whoever still has the message in memory loses it
	} else if err := x.askAll(ctx); err != nil {
		return nil, err
	}
	if err := x.closeAll(ctx); err != nil {
		return nil, err
	}
	if err := x.resetOffsets(ctx); err != nil {
		return nil, err
	}
	return x.readRest(ctx)
}

// waitForRetry is for a loop that neither passes a failed message nor handles it again. After this time only a restart can help, and
// nobody restarts a program that seems to work. Where single messages are acknowledged, the broker repeats them by itself.
func (x *execution) waitForRetry(ctx context.Context) error {
	if x.suite.Loop.Acks || x.suite.isIdle.Load() || !x.plan.HasOnlyFault(plan.HandlerFailed) {
		return nil
	}
	err := x.wait(ctx, x.suite.stuckAfter, x.isDone)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.isIdle = err == nil && !x.isDone()
	return err
}

// publishLast publishes one more message to each partition.
func (x *execution) publishLast(ctx context.Context) error {
	for partition := range x.partitions {
		x.mu.Lock()
		m := x.newMessage(len(x.messages)+1, "last")
		x.messages = append(x.messages, m)
		x.mu.Unlock()
		if err := x.publish(ctx, m, partition); err != nil {
			return err
		}
	}
	return nil
}

func (x *execution) effects(ctx context.Context) (map[string][]int, error) {
	return playscenes.CommittedEffects(ctx, x.suite.Harness, x.suite.namespace)
}

// wait returns when done is true and no effect is in progress, or when nothing has moved for some time. Whatever a loop does,
// it ends after stuckAfter.
func (x *execution) wait(ctx context.Context, quiet time.Duration, done func() bool) error {
	for w := timeout.NewStopwatch(); ; timeout.Pause(ctx, timeout.CheckEvery) {
		x.mu.Lock()
		w.Tick(x.moved)
		isDone := x.applying == 0 && done()
		limit := quiet
		if x.isJoining() {
			limit = max(limit, joinsWithin)
		}
		isQuiet := x.standing == 0 && w.Quiet > limit
		x.mu.Unlock()
		if isDone || isQuiet || w.Total > x.suite.stuckAfter || ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// isJoining reports whether the only instance has just started. If there are others, the new one gets nothing until their next
// heartbeat, which is too long to wait for. The caller holds x.mu.
func (x *execution) isJoining() bool {
	i := x.lastStart
	return i != nil && i.received == 0 && !slices.ContainsFunc(x.running, func(other *instance) bool { return other != nil && other != i && !other.isDead() })
}

// isDone reports whether each message has an effect or is passed. The caller holds x.mu.
func (x *execution) isDone() bool {
	return !slices.ContainsFunc(x.messages, func(m *message) bool { return !m.hasEffect() && !m.isBefore(x.committed) })
}

// hasEffect reports whether the message has probably had its effect. Only the end of the plan can tell this for sure.
func (m *message) hasEffect() bool { return m.effects > 0 || m.written || m.aside }

// isWithout reports for sure whether a message has no effect, once nobody works on it any more.
func (m *message) isWithout(effects map[string][]int) bool {
	return len(m.copies) > 0 && m.effects == 0 && !m.aside && len(effects[m.id]) == 0
}

// hasLost reports whether a message without an effect is passed.
func (x *execution) hasLost(effects map[string][]int) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.ContainsFunc(x.messages, func(m *message) bool { return m.isWithout(effects) && m.isBefore(x.committed) })
}

// resetOffsets moves the group back to a message, if the plan says so. A lost message would come again by that, so the fault is
// left out if there is one.
func (x *execution) resetOffsets(ctx context.Context) error {
	effects, err := x.effects(ctx)
	if err != nil || x.hasLost(effects) {
		return err
	}
	committed, err := x.broker.Committed(ctx)
	if err != nil {
		return err
	}
	for _, m := range x.messages {
		for _, f := range m.faults {
			if f.Fault != plan.OffsetsReset || len(m.copies) == 0 || !m.isBefore(committed) {
				continue // the group has not come so far, and must not skip anything
			}
			at := m.copies[0]
			if x.skips(at, committed) {
				continue
			}
			if err := x.broker.Rewind(ctx, at.partition, at.offset); err != nil {
				return fmt.Errorf("scenarios: %s: reset the offsets: %w", x.suite.Name, err)
			}
			f.fired = true
			again := adapters.Progress{Next: at.offset}
			committed[at.partition] = again
			x.mu.Lock()
			x.committed[at.partition] = again
			x.add(model.DeliveryEvent{Message: m.number, What: model.OffsetsReset, Partition: at.partition, Offset: at.offset})
			x.mu.Unlock()
		}
	}
	return nil
}

// skips reports whether the group would never read an unfinished message if it began again at this place. Only a broker that
// acknowledges single messages can have one there.
func (x *execution) skips(at copyAt, committed []adapters.Progress) bool {
	for _, m := range x.messages {
		for _, earlier := range m.copies {
			if earlier.partition == at.partition && earlier.offset < at.offset && !committed[at.partition].Has(earlier.offset) {
				return true
			}
		}
	}
	return false
}

// readRest starts one more instance, without faults, if something is left to read. It returns all effects.
func (x *execution) readRest(ctx context.Context) (map[string][]int, error) {
	rest, err := x.rest(ctx)
	if err != nil {
		return nil, err
	}
	if rest.waiting || rest.elsewhere {
		x.mu.Lock()
		x.healed, x.ending, x.inVain = true, false, 0
		patience := patienceElsewhere
		if rest.waiting && (x.suite.commits.Load() || !x.suite.isKnown) { // the first commit may take long
			patience = x.suite.stuckAfter
		}
		x.mu.Unlock()
		if err := x.start(ctx, 1); err != nil {
			return nil, err
		}
		if err := x.wait(ctx, patience, x.isDone); err != nil {
			return nil, err
		}
		if rest, err = x.rest(ctx); err != nil { // by now, this instance may have lost a message, too
			return nil, err
		}
		if err := errors.Join(
			x.wait(ctx, patience, func() bool { return x.isRead(rest) }), x.wait(ctx, quietFor, x.isAllPassed), x.askAll(ctx), x.closeAll(ctx),
		); err != nil {
			return nil, err
		}
	}
	return x.effects(ctx)
}

// rest is what the group has not read yet.
type rest struct {
	waiting   bool              // in the topic of the plan
	elsewhere bool              // in another topic, such as one for retries
	lost      map[*message]bool // messages without an effect that nobody will read again
}

func (x *execution) rest(ctx context.Context) (r rest, err error) {
	effects, err := x.effects(ctx)
	if err != nil {
		return r, err
	}
	elsewhere, err := x.broker.Elsewhere(ctx)
	if err != nil {
		return r, err
	}
	committed, err := x.broker.Committed(ctx)
	if err != nil {
		return r, err
	}
	r.lost = map[*message]bool{}
	for _, m := range x.messages {
		if !m.isBefore(committed) {
			r.waiting = true
		} else if m.isWithout(effects) {
			if m.isReadIn(elsewhere) {
				r.elsewhere = true
			} else {
				r.lost[m] = true
			}
		}
	}
	return r, nil
}

// isReadIn reports whether a group will read the message in another topic.
func (m *message) isReadIn(all []adapters.Elsewhere) bool {
	for _, e := range all {
		if e.IsRead && !e.Passed && m.forms.IsNamedIn(e.Body) {
			return true
		}
	}
	return false
}

// isRead reports whether the last instance has nothing left to do. The caller holds x.mu.
func (x *execution) isRead(r rest) bool {
	return !slices.ContainsFunc(x.messages, func(m *message) bool { return !m.hasEffect() && !r.lost[m] })
}

// isAllPassed reports whether the group has no message left. The caller holds x.mu.
func (x *execution) isAllPassed() bool {
	return !slices.ContainsFunc(x.messages, func(m *message) bool { return !m.isBefore(x.committed) })
}
