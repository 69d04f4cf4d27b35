package handlertest

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file looks for repeated rows that the watches do not show.

// askAboutRowsOfDuplicates delivers a message, or each event, a second time.
func (s *suite) askAboutRowsOfDuplicates(ctx context.Context) error {
	if s.Upstream == "" {
		return nil
	}
	story := planOf(s.story(""))
	return s.execute(ctx, story, s.quickly(), func(ctx context.Context, x *execution) error {
		if _, err := x.compare(ctx); err != nil { // which waits for deferred work
			return err
		}
		return x.AskAboutRowsOfDuplicate(ctx, func() (err error) {
			for key := range story.Keys {
				err = errors.Join(err, x.extend(ctx, plan.Step{Worker: 1, Verb: model.Deliver, Key: key + 1}))
			}
			_, compareErr := x.compare(ctx)
			return errors.Join(err, compareErr)
		})
	})
}

// learnRows comes after the measurements, because those let the code forget its messages. Events are unlike each other, so they
// do not show which columns are generated.
func (s *suite) learnRows(ctx context.Context) error {
	if !s.Watches() || s.Config.Events != nil {
		return nil
	}
	return s.execute(ctx, planOf("w1 deliver k1; w2 deliver k2"), s.quickly(), func(ctx context.Context, x *execution) (err error) {
		if _, err := x.compare(ctx); err != nil {
			return err
		}
		s.clean.rows, err = x.Lane.Data.LearnRows(ctx, x.messages)
		return err
	})
}

// askAboutRepeatedRows needs a plan whose messages are done. It is silent if the watches have shown a repeat, or one is allowed.
func (x *execution) askAboutRepeatedRows(ctx context.Context) error {
	hasTwoIDs := slices.ContainsFunc(x.Plan.Steps, func(step plan.Step) bool { return step.Nonce > 0 })
	if hasTwoIDs || x.hasStuckDelivery || x.suite.clean.rows == nil {
		return nil
	}
	if x.happened(0, deliverylog.ResultBeyond, deliverylog.ResultShort, deliverylog.WindowOver, deliverylog.MessageAside) {
		return nil
	}
	tables := x.suite.clean.rows
	if !x.isOnlyRace() { // another table may log each attempt and each takeover
		tables = slices.DeleteFunc(slices.Clone(tables), func(t observe.CleanRows) bool { return !t.IsWatched })
	}
	return x.AskAboutRepeatedRows(ctx, x.messages, tables, x.suite.Tell(x.Plan).Title)
}

// isOnlyRace reports whether each delivery has succeeded, without a fault or a pause.
func (x *execution) isOnlyRace() bool {
	hasFault := func(step plan.Step) bool { return step.Fault != plan.NoFault && step.Fault != plan.Stall }
	failed := x.happened(0, deliverylog.HandlerError, deliverylog.EffectFails, deliverylog.WorkerCrashed, deliverylog.ServerCrashed, deliverylog.TimePasses)
	return !failed && !slices.ContainsFunc(x.Plan.Steps, hasFault)
}
