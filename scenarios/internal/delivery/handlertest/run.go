package handlertest

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Run tests a handler: scenes, schedules, and random plans. found receives the report of a violation before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	return within(ctx, h, c, func(_ *suite, t *playscenes.Series) (checker.Report, error) { return t.Run(ctx, found) })
}

// Scenes plays the scenes only. It trusts the measured lease, because it is for spoiled handlers, which pass as they are.
func Scenes(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	c.ChooseSeed()
	own := *c
	return within(ctx, h, &own, func(_ *suite, t *playscenes.Series) (checker.Report, error) {
		own.LeaseIsKnown = true
		return t.RunScenes(ctx)
	})
}

// Announces reports whether the kit learns of the handler's effects only through its messages.
func Announces(ctx context.Context, h *adapters.Harness, c *config.Config) (announces bool, err error) {
	_, err = within(ctx, h, c, func(s *suite, _ *playscenes.Series) (checker.Report, error) {
		announces = s.oracle == nil && !s.sendsHTTP
		return checker.Report{}, nil
	})
	return announces, err
}

// testFunc goes on with a handler that the kit has got to know.
type testFunc func(*suite, *playscenes.Series) (checker.Report, error)

// within runs a test on reused Postgres backends, and once more on new ones if the handler can tell them apart.
func within(ctx context.Context, h *adapters.Harness, c *config.Config, test testFunc) (checker.Report, error) {
	s := newSuite(*h, c)
	report, err := s.run(ctx, test)
	if report.Verdict == checker.Violated || ctx.Err() != nil || !s.mayHaveFailedByReuse(err) {
		return report, err
	}
	s = newSuite(*h, c)
	s.whyNotReused = "the test failed on reused ones"
	return s.run(ctx, test)
}

// run prepares a namespace and plays the scene in which nothing goes wrong. If that fails, nothing else would show more.
func (s *suite) run(ctx context.Context, test testFunc) (report checker.Report, err error) {
	h, c := s.Harness, s.config
	if err := errors.Join(c.ForScenes("a handler"), s.sender.Check()); err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: %s: %w", h.Name, err)
	}
	c.ChooseSeed()
	namespace, drop, err := playscenes.Prepare(ctx, h)
	if err != nil {
		return checker.Report{}, err
	}
	s.namespace, s.pool = namespace, proxy.NewSessionPool()
	s.data, err = observe.Open(ctx, h, namespace)
	defer func() {
		err = errors.Join(err, s.closeIdle(ctx))
		s.data.Close()
		s.pool.Close()
		err = errors.Join(err, drop())
	}()
	if err != nil {
		return checker.Report{}, err
	}
	if err := s.watch(ctx); err != nil {
		return checker.Report{}, err
	}
	t := &playscenes.Series{Player: s, Config: c, Name: h.Name, Tier: plan.Handler, AtOnce: consumersAtOnce / 2, Called: &s.called}
	t.Begin()
	if failed, err := t.First(ctx, undisturbed()); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	if err := s.learn(ctx); err != nil {
		return checker.Report{}, err
	}
	if limit, err := s.calibrate(ctx); err != nil || limit != "" {
		return t.Inconclusive(limit), err
	}
	if s.isSerial() {
		t.AtOnce = 1
	}
	if !s.ages() {
		t.WaitsFor(s.lease, fmt.Sprintf("leases of %v end", s.lease))
	}
	s.isSetUp, t.InProcess = true, s.sendsNoRequests()
	report, err = test(s, t)
	s.describe(&report)
	playscenes.Assess(&report)
	return report, err
}

func newSuite(h adapters.Harness, c *config.Config) *suite {
	s := &suite{
		Harness: &h, config: c, sender: &observe.Sender{ID: c.MessageID, Body: c.MessageBody}, slots: semaphore.NewWeighted(consumersAtOnce),
		timing:   timing{lease: c.Lease, sureLease: c.Lease, whyNotAged: "it is not calibrated", longestPause: longestWait},
		coverage: coverage{faults: map[plan.Fault]reach{}},
	}
	if statement := h.EffectStatement; statement != nil {
		h.EffectStatement = func(namespace, messageID, effectID string) string {
			s.writesRows.Store(true)
			return statement(namespace, messageID, effectID)
		}
	}
	return s
}

// watch saves the data as the first worker finds it, and learns what the watching queries return.
func (s *suite) watch(ctx context.Context) error {
	c, err := s.take(ctx, s.reusing())
	if err != nil {
		return err
	}
	s.put(c)
	if err := s.data.Save(ctx); err != nil || !observe.Has(s.Harness, adapters.Watches) {
		return err
	}
	if err := s.tryReuse(ctx); err != nil {
		return err
	}
	s.called.Store(true)
	s.oracle = &observe.Oracle{Clean: s.deliverCleanly}
	return s.oracle.Learn(ctx, s.Name)
}
