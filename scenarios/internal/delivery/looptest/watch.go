package looptest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file reads the effects of a loop from the team's own data.

// watch is what the kit has learned of the watching queries.
type watch struct {
	cleans int // that the oracle has asked for
	// isTotal says that a result depends on several messages, as a balance does. The kit then takes each acknowledged message for
	// done, and compares the result at the end of the plan.
	isTotal bool
	tables  []string // that a delivery writes and a query reads
	isBlind bool     // no request of the loop has a message's id
}

func (s *suite) watchesTotal() bool { return s.watch != nil && s.watch.isTotal }

// cleanIn lets the oracle make its clean deliveries in a lane.
func (s *suite) cleanIn(l *rig.Lane) rig.Clean {
	return func(ctx context.Context, n int, order []int, pause time.Duration) (observe.Result, error) {
		return s.clean(ctx, l, n, order, pause)
	}
}

func (s *suite) learnWatches(ctx context.Context) error {
	if err := s.LearnWatches(ctx, s.cleanIn(s.First)); err != nil {
		return err
	}
	err := s.AskOracle(s.cleanIn(s.First), func(o *observe.Oracle) error {
		isPerMessage, err := o.IsPerMessage(ctx)
		if s.watch.isTotal, o.JudgesTotal = !isPerMessage, !isPerMessage; err != nil {
			return err
		}
		return o.Prepare(ctx, 1)
	})
	if err != nil {
		return err
	}
	return s.First.Data.Restore(ctx)
}

// cleanPlan has messages and no steps.
func cleanPlan(messages int) *plan.Plan {
	return &plan.Plan{Tier: plan.Loop, Zones: []int{0}, Keys: make([]model.Key, messages)}
}

// clean implements [observe.Oracle.Clean].
func (s *suite) clean(ctx context.Context, l *rig.Lane, n int, order []int, pause time.Duration) (result observe.Result, err error) {
	// Each time the messages lie at another place. So a stored offset is masked, and a stored partition is refused.
	s.watch.cleans++
	p, partition := cleanPlan(n), s.watch.cleans%s.partitions()
	p.Steps = []plan.Step{{Verb: plan.PublishStep, Partition: partition}}
	x := s.newExecution(p, mode{lane: l, begin: int64(1 + s.watch.cleans)})
	if err := x.seedBatch(ctx, n); err != nil {
		return nil, err
	}
	read := func(ctx context.Context) (err error) {
		result, err = l.Data.Read(ctx, x.batch)
		return err
	}
	if len(order) == 0 {
		err = read(ctx)
		return result, err
	}
	phases := []phase{x.skip, x.startAll, x.waitForDeclaration}
	for _, k := range order {
		next := func(ctx context.Context) error { return x.deliverCleanly(ctx, x.messages[k-1], partition) }
		if k == observe.Pause {
			next = func(ctx context.Context) error {
				if err := x.Age(ctx, pause); err != nil {
					return observe.NotAged{Err: err}
				}
				return l.Data.CleanUp(ctx)
			}
		} else if len(order) == 1 && !s.isKnown {
			next = x.learningTables(next)
		}
		phases = append(phases, next)
	}
	err = x.run(ctx, append(phases, func(ctx context.Context) error {
		x.killAll()
		return errors.Join(x.closeAll(ctx), read(ctx)) // the plan's end restores aged data
	})...)
	if err == nil && result == nil {
		err = read(ctx)
	}
	return result, err
}

func (x *execution) learningTables(deliver phase) phase {
	return func(ctx context.Context) error {
		watched, err := x.WatchedTables(ctx, func() error { return deliver(ctx) })
		x.Mu.Lock()
		defer x.Mu.Unlock()
		x.suite.watch.tables, x.suite.watch.isBlind = watched, x.suite.watch.isBlind || !x.hasBegun()
		return err
	}
}

// deliverCleanly publishes a message, and waits until the result has changed and the loop is done with it. A commit alone does not say
// that: it may come before the work, or seconds later.
func (x *execution) deliverCleanly(ctx context.Context, m *message, partition int) error {
	before, err := x.Lane.Data.Read(ctx, x.batch)
	if err = errors.Join(err, x.publish(ctx, m, m.Outgoing, partition)); err != nil {
		return err
	}
	changed, isPassed, deferred := false, false, x.suite.Config.DeferredWork
	var readAt time.Duration
	mayRefuse := !x.suite.isKnown || x.Aged() > 0
	for w := timeout.NewStopwatch(); ctx.Err() == nil && w.Total < x.suite.Config.Recovery()+deferred; timeout.Pause(ctx, timeout.CheckEvery) {
		x.Mu.Lock()
		w.Tick(x.worked)
		isPassed = m.isBefore(x.committed)
		isIdle := x.applying == 0 && !slices.ContainsFunc(x.Running(), (*consumer).InTransaction)
		givesUp := x.givesUp() || mayRefuse && w.Total > x.atLeast(firstWithin)+deferred
		x.Mu.Unlock()
		if !changed && w.Total > readAt {
			now, err := x.Lane.Data.Read(ctx, x.batch)
			if err != nil {
				return err
			}
			changed, readAt = !now.Equal(before), w.Total+min(w.Total, quietFor)
		}
		rests := func(d time.Duration) bool { return isIdle && w.Quiet > d }
		if changed && (isPassed && rests(commitsWithin/2) || rests(2*quietFor)) || !changed && (givesUp || isPassed && rests(time.Second+deferred)) {
			break
		}
	}
	switch failure := rig.Locked(&x.Mu, x.alwaysFails); {
	case changed || ctx.Err() != nil:
	case x.Aged() > 0 && !isPassed:
		return observe.ErrRefused
	case x.Aged() > 0:
	case failure != nil:
		return x.suite.Errorf("%w", failure)
	case !isPassed:
		return x.suite.Errorf("your loop has neither changed the watched data nor acknowledged the message: %s", cmp.Or(x.trouble(), "can it read the messages of this test? Give it your own format with the option Body"))
	}
	return ctx.Err()
}

// seedBatch begins a plan that has its lane to itself. All its messages are seeded now, because a seed may change the total.
func (x *execution) seedBatch(ctx context.Context, n int) error {
	if err := x.Lane.Data.Restore(ctx); err != nil {
		return err
	}
	x.batch = x.suite.Sender.New(n)
	return x.Lane.Data.Seed(ctx, x.batch)
}

// batchSize has room for the probes of a plan. It is rounded, so that plans can share their clean deliveries.
func (x *execution) batchSize() int {
	const unit = 16
	n := len(x.Plan.Keys) + 3*x.partitions
	for _, step := range x.Plan.Steps {
		if step.Verb != plan.PublishStep {
			n += 3 * x.partitions
		}
	}
	return (n + unit - 1) / unit * unit
}

// readResult runs the test's queries for one message.
func (x *execution) readResult(ctx context.Context, m *message) error {
	dead, err := x.Lane.Data.DeadLetters(ctx, &observe.Messages{All: m.batch.All[m.inBatch-1 : m.inBatch]})
	var judged []model.DeliveryEvent
	isHalf := false
	if err == nil && x.suite.watch != nil && x.batch == nil {
		var found observe.Result
		if found, err = x.Lane.Data.Read(ctx, m.batch); err != nil {
			return err
		}
		aged := x.Aged()
		at := rig.Locked(&x.Mu, func() observe.Timeline { return x.timelineOf(m, aged) })
		err = x.suite.AskOracle(x.suite.cleanIn(x.Lane), func(o *observe.Oracle) (err error) {
			var right bool
			judged, right, err = o.Judge(ctx, found, 1, []int{1}, at)
			isHalf = !right && o.IsHalf(found)
			return err
		})
	}
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if len(dead) > 0 && !m.aside {
		m.aside = true
		x.Add(model.DeliveryEvent{Message: m.number, What: model.MessageAside})
	}
	if m.result, m.isHalf = (model.DeliveryEvent{}), isHalf; len(judged) > 0 {
		m.result = judged[len(judged)-1]
	} else if x.batch != nil && x.isDue(m) {
		m.result.What = model.ResultMatches
	}
	return err
}

// isDue reports whether the total has to hold the message's effect. The caller holds x.Mu.
func (x *execution) isDue(m *message) bool {
	isPassed := m.isBefore(x.committed) || m.isBefore(x.reported)
	return isPassed && m.defect == "" && !m.aside && !m.isRetried && len(x.suite.outputs.deadLetters(m, x.elsewhere)) == 0
}

// judgeTotal compares the data at the end of a plan. A difference is laid on the message that met the most trouble.
func (x *execution) judgeTotal(ctx context.Context) error {
	found, err := x.Lane.Data.Read(ctx, x.batch)
	if err != nil {
		return err
	}
	x.Mu.Lock()
	published := x.published()
	due := slices.DeleteFunc(slices.Clone(published), func(m *message) bool { return !x.isDue(m) || x.suite.skips && x.failuresOf(m) > 1 })
	x.Mu.Unlock()
	if len(due) == 0 {
		if !x.suite.commits.Load() {
			x.Misused("your loop acknowledges no message, so the kit cannot tell which ones the watched total must hold; watch each message with $1")
		}
		return nil
	}
	var result model.DeliveryEvent
	err = x.suite.AskOracle(x.suite.cleanIn(x.Lane), func(o *observe.Oracle) (err error) {
		result, err = o.JudgeTotal(ctx, found, len(x.batch.All), len(due), len(published), observe.Timeline{Now: x.Now(), Aged: x.Aged()})
		return err
	})
	x.Mu.Lock()
	defer x.Mu.Unlock()
	slices.MaxFunc(due, func(a, b *message) int {
		return cmp.Or(len(a.faults)-len(b.faults), len(a.copies)-len(b.copies), len(a.workers)-len(b.workers))
	}).result = result
	return err
}

// failuresOf counts how often the kit has made a message fail. An outage can do that to every message. The caller holds x.Mu.
func (x *execution) failuresOf(m *message) (n int) {
	for _, e := range x.Events {
		switch {
		case e.What == model.NetworkBroken || e.What == model.ServerCrashed:
			n += countedRepeats
		case e.Message == m.number && e.What.IsFault():
			n++
		}
	}
	return n
}

// writesEffect reports whether a request stands for an effect at which the kit cannot stop: it writes a watched table, or anything if
// no such table is known.
func (s *suite) writesEffect(at *instance.Stop) bool {
	if at.Request.Role != proxy.Statement || at.IsPreamble() || s.stopsAtEffects.Load() {
		return false
	}
	return s.watch == nil || !s.namesTables.Load() || s.watch.isNamedIn(at.Request)
}

func (w *watch) isNamedIn(r *proxy.Request) bool {
	return r.Role == proxy.Statement && slices.ContainsFunc(w.tables, func(table string) bool { return statement.Mentions(r.Text, table) })
}
