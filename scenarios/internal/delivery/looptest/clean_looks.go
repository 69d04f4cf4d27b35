package looptest

import (
	"context"
	"errors"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file looks closely at one undisturbed message, to check what the comparison and the ageing assume. No other plan runs.

// inspectOneMessage starts one consumer, and gives look a message that is not published yet.
func (s *suite) inspectOneMessage(ctx context.Context, prepare func(*execution), look func(context.Context, *execution, *message) error) error {
	p := cleanPlan(1)
	p.Keys[0].Consumer = "customer"
	x := s.newExecution(p, mode{lane: s.First, firstOffset: s.takeOffsets(p)})
	prepare(x)
	if s.watchesTotal() {
		if err := x.seedBatch(ctx, 1); err != nil {
			return err
		}
	}
	return x.run(ctx, x.skipOffsets, x.startAll, x.waitForDeclaration, func(ctx context.Context) error { return look(ctx, x, x.messages[0]) })
}

// handle publishes a message, and waits until the loop is done with it.
func (x *execution) handle(ctx context.Context, m *message) error {
	if err := x.publish(ctx, m, m.Outgoing, 0); err != nil {
		return err
	}
	x.wait(ctx, x.startTimeout(firstMessageTimeout), func() bool { return x.hasBegun() || x.isAllPassed() })
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		x.Mu.Lock()
		defer x.Mu.Unlock()
		isFinished := x.isIdle() && x.isAllPassed() && w.Quiet > commitTimeout/2
		return isFinished || w.Quiet > x.suite.refusalTimeout()
	})
	x.awaitDeferred(ctx)
	return x.Err(ctx)
}

// surveyTimes learns which times the loop writes, and which of them ageing does not move.
func (s *suite) surveyTimes(ctx context.Context) error {
	err := s.inspectOneMessage(ctx, func(*execution) {}, func(ctx context.Context, x *execution, m *message) error {
		return x.SurveyTimes(ctx, m.batch, func() error { return errors.Join(x.handle(ctx, m), x.stop(ctx)) })
	})
	return errors.Join(err, s.First.Data.Restore(ctx))
}

// watchBetweenRequests shows the oracle the results between the requests of a message, and then those of a duplicate.
func (s *suite) watchBetweenRequests(ctx context.Context) error {
	if s.watch == nil {
		return nil
	}
	if s.buffersMessages {
		s.NotChecked("what a duplicate changes outside the watches, because the loop holds messages back")
		return nil
	}
	var steps []observe.Result
	isOver := false
	read := func(x *execution) {
		x.Mu.Lock()
		m, isLate := x.messages[0], isOver
		x.Mu.Unlock()
		if isLate {
			return
		}
		x.reading.Lock()
		defer x.reading.Unlock()
		now, err := x.Lane.Data.Read(ctx, m.batch)
		x.Check("read the watches between two requests", err)
		if err == nil {
			steps = append(steps, now)
		}
	}
	betweenTransactions := func(x *execution) {
		x.beforeStop = func(c *consumer, at *instance.Stop) {
			if at.Request != nil && !c.InTransaction() {
				read(x)
			}
		}
	}
	return s.inspectOneMessage(ctx, betweenTransactions, func(ctx context.Context, x *execution, m *message) error {
		read(x)
		err := x.handle(ctx, m)
		read(x)
		x.Mu.Lock()
		isOver = true
		x.Mu.Unlock()
		if err != nil {
			return err
		}
		_ = s.AskOracle(s.cleanRunsIn(x.Lane), func(o *observe.Oracle) error {
			o.LearnSteps(rig.Locked(&x.reading, func() []observe.Result { return steps }))
			return nil
		})
		deliverAgain := func() error { return x.handle(ctx, m) }
		return x.WatchDuplicate(ctx, m.batch, func() error { return x.AskAboutRowsOfDuplicate(ctx, deliverAgain) })
	})
}
