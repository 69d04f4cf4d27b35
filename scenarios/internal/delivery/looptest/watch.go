package looptest

import (
	"cmp"
	"context"
	"slices"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file reads the effects of a loop from the team's own data.

// watch is what the kit has learned of the watching queries.
type watch struct {
	cleanRuns int // how many clean runs the oracle has asked for
	// isTotal says that a result depends on several messages, as a balance does. The kit then takes each acknowledged message for
	// done, and compares the result at the end of the plan.
	isTotal    bool
	tables     []string // that a delivery writes and a query reads
	sendsNoIDs bool     // no request of the loop has a message's id
}

func (s *suite) watchesTotal() bool { return s.watch != nil && s.watch.isTotal }

func (s *suite) learnWatches(ctx context.Context) error {
	if err := s.LearnWatches(ctx, s.cleanRunsIn(s.First)); err != nil {
		return err
	}
	err := s.AskOracle(s.cleanRunsIn(s.First), func(o *observe.Oracle) error {
		isPerMessage, err := o.IsPerMessage(ctx)
		s.watch.isTotal = !isPerMessage
		o.JudgesTotal = !isPerMessage
		if err != nil {
			return err
		}
		return o.Prepare(ctx, 1)
	})
	if err != nil {
		return err
	}
	return s.First.Data.Restore(ctx)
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
	var judged []deliverylog.Event
	isHalf := false
	if err == nil && x.suite.watch != nil && x.batch == nil {
		var found observe.Result
		if found, err = x.Lane.Data.Read(ctx, m.batch); err != nil {
			return err
		}
		aged := x.Aged()
		at := rig.Locked(&x.Mu, func() observe.Timeline { return x.timelineOf(m, aged) })
		err = x.suite.AskOracle(x.suite.cleanRunsIn(x.Lane), func(o *observe.Oracle) (err error) {
			var right bool
			judged, right, err = o.Judge(ctx, found, 1, []int{1}, at)
			isHalf = !right && o.IsHalf(found)
			return err
		})
	}
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if len(dead) > 0 && !m.isPutAside {
		m.isPutAside = true
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.MessageAside})
	}
	m.result = deliverylog.Event{}
	m.isHalf = isHalf
	if len(judged) > 0 {
		m.result = judged[len(judged)-1]
	} else if x.batch != nil && x.isDue(m) {
		m.result.What = deliverylog.ResultMatches
	}
	return err
}

// isDue reports whether the total has to hold the message's effect. The caller holds x.Mu.
func (x *execution) isDue(m *message) bool {
	if !x.isCommitted(m) || m.defect != "" || m.isRetried {
		return false
	}
	isDeadLetter := m.isPutAside || len(x.suite.outputs.deadLetters(m, x.elsewhere)) > 0
	return !isDeadLetter
}

// judgeTotal compares the data at the end of a plan. A total does not show which message is wrong, so a difference is
// blamed on the one with the most faults, copies and deliveries.
func (x *execution) judgeTotal(ctx context.Context) error {
	found, err := x.Lane.Data.Read(ctx, x.batch)
	if err != nil {
		return err
	}
	x.Mu.Lock()
	published := x.published()
	due := slices.DeleteFunc(slices.Clone(published), func(m *message) bool {
		mayBeSkipped := x.suite.skipsPoison && x.failuresOf(m) > 1
		return !x.isDue(m) || mayBeSkipped
	})
	x.Mu.Unlock()
	if len(due) == 0 {
		if !x.suite.commits.Load() {
			x.Misused("your loop acknowledges no message, so the kit cannot tell which ones the watched total must hold; watch each message with $1")
		}
		return nil
	}
	var result deliverylog.Event
	err = x.suite.AskOracle(x.suite.cleanRunsIn(x.Lane), func(o *observe.Oracle) (err error) {
		result, err = o.JudgeTotal(ctx, found, len(x.batch.All), len(due), len(published), observe.Timeline{Now: x.Now(), Aged: x.Aged()})
		return err
	})
	x.Mu.Lock()
	defer x.Mu.Unlock()
	blamed := slices.MaxFunc(due, func(a, b *message) int {
		return cmp.Or(len(a.faults)-len(b.faults), len(a.copies)-len(b.copies), len(a.workers)-len(b.workers))
	})
	blamed.result = result
	return err
}

// failuresOf counts how often the kit has made a message fail. An outage can do that to every message. The caller holds x.Mu.
func (x *execution) failuresOf(m *message) (n int) {
	for _, e := range x.Events {
		switch {
		case e.What == deliverylog.NetworkBroken || e.What == deliverylog.ServerCrashed:
			n += maxCountedRepeats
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
