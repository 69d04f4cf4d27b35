package handlertest

import (
	"context"
	"fmt"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Run tests a handler: scenes, schedules, and random plans. found receives the report of a violation before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	return subject{h: h, c: c, found: found}.test(ctx)
}

// Scenes plays the scenes only. It trusts the measured lease, because it is for spoiled handlers, which pass as they are.
func Scenes(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	c.ChooseSeed()
	own := *c
	onlyScenes := func(_ *suite, series *playscenes.Series) (checker.Report, error) {
		own.LeaseIsKnown = true
		return series.RunScenes(ctx)
	}
	return subject{h: h, c: &own, insteadOfPlans: onlyScenes}.test(ctx)
}

// Announces reports whether the kit learns of the handler's effects only through its messages.
func Announces(ctx context.Context, h *adapters.Harness, c *config.Config) (announces bool, err error) {
	look := func(s *suite, _ *playscenes.Series) (checker.Report, error) {
		announces = !s.Watches() && !s.clean.sendsHTTP
		return checker.Report{}, nil
	}
	_, err = subject{h: h, c: c, insteadOfPlans: look}.test(ctx)
	return announces, err
}

// subject is the code under test, with its settings.
type subject struct {
	h    *adapters.Harness
	c    *config.Config
	loop *Loop // nil: the code is a handler

	// A whole test sets found, which receives a violation before its plan shrinks. Any other use sets insteadOfPlans; see [rig.Rig].
	found          func(checker.Report)
	insteadOfPlans func(*suite, *playscenes.Series) (checker.Report, error)
}

// test runs on reused Postgres backends, and once more on new ones if the handler can tell them apart.
func (sub subject) test(ctx context.Context) (checker.Report, error) {
	s := sub.newSuite()
	report, err := s.Test(ctx, sub.entryOf(s), sub.found)
	if report.Verdict == checker.Violated || ctx.Err() != nil || !s.mayHaveFailedByReuse(err) {
		return report, err
	}
	s = sub.newSuite()
	s.useNewBackends("the test failed on reused ones")
	return s.Test(ctx, sub.entryOf(s), sub.found)
}

func (sub subject) entryOf(s *suite) rig.Entry {
	if sub.loop != nil {
		return s.asLoop(sub.loop)
	}
	return s
}

func (sub subject) newSuite() *suite {
	h, c := *sub.h, sub.c
	s := &suite{
		Rig:     rig.New(&h, c, plan.Handler),
		found:   sub.found,
		workers: consumerPool{inLane: map[*rig.Lane]*lane{}},
		times: calibration{
			claim:           claimPlace{1, "point=before-effect"},
			lease:           c.Lease,
			minLease:        c.Lease,
			whyNotAgeable:   "it is not calibrated",
			affordablePause: longestWait,
		},
	}
	s.TestsHandler = sub.loop == nil && sub.found != nil
	s.PlansAtOnce = consumersAtOnce / 2
	if sub.insteadOfPlans != nil {
		s.InsteadOfPlans = func(series *playscenes.Series) (checker.Report, error) { return sub.insteadOfPlans(s, series) }
	}
	s.jobs = jobs.NewProfile(s.Rig, testOfJobs{s})
	s.program = handlerProgram{s}
	s.broker = anyBroker{}
	s.setWorkload()
	s.setWork()
	if statement := h.EffectStatement; statement != nil {
		h.EffectStatement = func(namespace, messageID, effectID string) string {
			s.habits.writesRows.Store(true)
			return statement(namespace, messageID, effectID)
		}
	}
	return s
}

// SetUp implements [rig.Entry].
func (s *suite) SetUp(ctx context.Context) error {
	if err := s.setUpFirstLane(ctx); err != nil {
		return err
	}
	s.workers.canKeepJobWorkers = s.jobs.CanKeepWorkers() && s.First.Data.Restores()
	if err := s.jobs.LearnPolls(ctx); err != nil {
		return err
	}
	if err := s.findSharedConnections(ctx); err != nil {
		return err
	}
	return s.setUpWatches(ctx)
}

func (s *suite) setUpFirstLane(ctx context.Context) error {
	if err := s.KeepLanes(ctx, consumersAtOnce, s.setUpLane); err != nil {
		return err
	}
	if s.Config.Expected != nil && !s.Watches() {
		return s.Errorf("the option Expect needs a watch; see Database.Watch")
	}
	for _, accepted := range s.Config.Accepted {
		harm, _ := accepted.Risk.Cell()
		if harm == model.Doubled && accepted.Risk != harm.After(model.Shutdown) && s.Watches() {
			return s.Errorf("a test with watches cannot accept %s, because watched data does not show which delivery has repeated the effect. "+
				"Announce the effect with m.Apply or m.ApplyTx instead, or accept CrashRepeatsEffect", accepted.Risk)
		}
	}
	s.backends.postponesReuse = s.startsSlowly()
	return nil
}

// setUpWatches learns what clean deliveries do to the watched data.
func (s *suite) setUpWatches(ctx context.Context) error {
	if !s.Watches() {
		return nil
	}
	if err := s.tryShortcuts(ctx); err != nil {
		return err
	}
	if err := s.AskOracle(s.deliverCleanly, func(o *observe.Oracle) error {
		o.TryUsedWorker = s.tryKeepingForOracle
		return nil
	}); err != nil {
		return err
	}
	return s.LearnWatches(ctx, s.deliverCleanly, s.input.orders...)
}

// Learn implements [rig.Entry].
func (s *suite) Learn(ctx context.Context, series *playscenes.Series) (*checker.Report, error) {
	if err := s.learnMiddleware(ctx, series); err != nil {
		return nil, err
	}
	if !s.Watches() { // with watches, SetUp has done this
		if err := s.tryShortcuts(ctx); err != nil {
			return nil, err
		}
	}
	if err := s.tryKeepingWorkers(ctx); err != nil {
		return nil, err
	}
	if err := s.learnCleanWork(ctx); err != nil {
		return nil, err
	}
	if isLeft, err := s.findLockAfterPanic(ctx); isLeft || err != nil {
		return new(series.Inconclusive(lockOutlivesPanic)), err
	}
	series.Optional = ^playscenes.NoShortcuts
	if failed, err := s.work.playUsualScenes(ctx, series); failed != nil || err != nil {
		return failed, err
	}
	activity.Of(ctx).Enter("trying whether the data can be aged")
	if limit, err := s.calibrate(ctx); err != nil || limit != "" {
		return new(series.Inconclusive(limit)), err
	}
	activity.Of(ctx).Enter("learning from duplicates, failed work and crashes")
	if err := s.learnPaths(ctx); err != nil {
		return nil, err
	}
	for _, learn := range []func(context.Context) error{
		s.learnTimers, s.findSurvivingMemory, s.askAboutSharedClient, s.askAboutRowsOfDuplicates, s.learnRows,
	} {
		if err := learn(ctx); err != nil {
			return nil, err
		}
	}
	series.Claim = s.kindOfClaim()
	if s.isSerial() {
		series.AtOnce = 1
	}
	if !s.ages() {
		series.WaitsFor(s.times.lease, fmt.Sprintf("leases of %v end", s.times.lease))
	}
	s.backends.isSetUp = true
	series.InProcess = s.sendsNoRequests()
	s.askForShorterLease()
	return nil, s.watchForRenewals(ctx)
}
