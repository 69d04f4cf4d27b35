package handlertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// suite tests one handler in one namespace. It implements [rig.Entry].
type suite struct {
	*rig.Rig
	program  program
	workload workload
	input    input
	work     work
	broker   broker
	loop     *Loop                // only for the files of loops; nil: the code is a handler
	found    func(checker.Report) // see [subject]

	// The next fields are what the kit has learned about the code.
	clean                profile
	http                 httpDesign
	times                calibration
	jobs                 *jobs.Profile
	goroutines           concurrency
	lookups              lookups
	kinds                requestKinds
	habits               habits
	blocked              sync.Map                    // see instance.Group.Blocked
	awaitWatch           func(context.Context) error // see [suite.watchForRenewals]
	placesWithoutTimeout []string                    // places at which a stalled worker was seen not to time out

	workers       consumerPool
	backends      backendReuse
	background    backgroundRuns
	ageingFailure atomic.Pointer[string] // an error of the kit, after which plans wait in real time
	coverage      coverage
}

// habits are what the code has done in any plan so far.
type habits struct {
	writesRows      atomic.Bool // the handler has asked for the statement of an effect
	namesRequests   atomic.Bool // a provider has got an effect
	sharesAddresses atomic.Bool // a worker has called the provider at the address of another one
	hasViolated     atomic.Bool // a plan has failed, even if that was taken back
	hasIncidental   atomic.Bool // see [instance.Stop.IsIncidental]
	waitedInVain    atomic.Bool // a message has stayed stuck for the whole wait in real time
	hasTimers       atomic.Bool // a worker has sent a request while the kit waited for such a message
}

// consumerPool has the consumers between plans, and knows how the next one can start.
type consumerPool struct {
	standby       standby
	opened        atomic.Int64 // consumers so far
	shortestStart atomic.Int64 // the shortest time that a process took to get ready; 0: the workers are no processes, or are loops

	// fetch says that the workers fetch their work, as loops and job workers do. Plans then wait much, need clean data, and may
	// take another course when they are repeated.
	fetch bool
	// doJobs says that the workers are active between deliveries: they take the jobs of any plan in their lane.
	doJobs bool
	// negligibleStart is the time up to which the start of a process is too quick to be worth avoiding.
	negligibleStart time.Duration

	shareConnections  bool
	isOneProcess      bool // the workers share their connections, or the test says that there is one
	canKeepJobWorkers bool // see [suite.tryKeepingWorkers]
	spreadsRandom     bool // see [suite.SpreadRandom]
	restores          atomic.Int64

	mu     sync.Mutex
	inLane map[*rig.Lane]*lane
	idle   []*consumer
}

const (
	// consumersAtOnce is well below what a server has connections for: a handler may open several.
	consumersAtOnce = 16
	// The data is restored after so many plans, so that ageing and counting stay cheap. Plans side by side have to pause for that.
	restoreAfter, restoreAtLatest = 16, 500
)

// isSerial reports whether every plan has to run alone.
func (s *suite) isSerial() bool {
	if s.Watches() || s.workers.isOneProcess || s.workers.doJobs {
		return true
	}
	return s.ages() && s.times.lease > config.HandlerLease
}

// isQuick reports whether plans are faster one by one with ageing than side by side in real time.
func (s *suite) isQuick() bool {
	if s.isSerial() {
		return true
	}
	if s.program.worksSlowly() || s.Upstream == "" {
		return false
	}
	return s.ages() || s.Claimless
}

// modeOf chooses how a plan runs. Pauses and outages stay in real time if they can, because they test the handler's own timers.
func (s *suite) modeOf(scene playscenes.Scene) mode {
	hasStep := func(matches func(plan.Step) bool) bool { return slices.ContainsFunc(scene.Plan.Steps, matches) }
	cutsOff := func(step plan.Step) bool {
		return step.Fault == plan.CutOff || step.Renewal != "" && step.Renewal != plan.RenewalWaits
	}
	needsRealTime := func(step plan.Step) bool { return step.InRealTime }
	isLongPause := func(step plan.Step) bool { return step.By > shortWait }
	testsTimers := func(step plan.Step) bool { return step.Verb == plan.ClockStep || step.Fault == plan.Outage }
	switch {
	case hasStep(crashesServer), isInLockstep(scene.Plan):
		return s.withIdleWorkers()
	case hasStep(needsRealTime), s.isSerial() && s.times.lease <= config.HandlerLease && hasStep(cutsOff):
		m := s.withIdleWorkers().with(playscenes.ReusedBackends)
		m.realTimeUpTo = shortWait
		return m
	case s.isSerial(), s.ages() && hasStep(isLongPause):
		return s.quickly()
	case s.isQuick() && scene.Plan.IsSchedule():
		return s.quickly()
	case s.isQuick() && !scene.Random && !hasStep(testsTimers):
		return s.quickly()
	}
	return s.sideBySide()
}

// execute takes the steps of a plan, and hands the execution to then.
func (s *suite) execute(ctx context.Context, p *plan.Plan, m mode, then func(context.Context, *execution) error) (err error) {
	if s.backends.hasAffectedPlan.Load() {
		return errReuseShows
	}
	l, restores, leave, err := s.enter(ctx, p, m)
	if err != nil {
		return err
	}
	defer leave()
	if m.needsNewWorkers() {
		err = s.closeIdle(ctx, l)
	}
	x := s.newExecution(p, l, m)
	x.Callsites = callsite.Of(ctx)
	forgetPlan := x.NotePlan()
	defer forgetPlan()
	err = errors.Join(err, x.prepareKeptWorkers(ctx))
	if restores && m.control != playscenes.WarmsWorkers {
		s.stateOf(l).played.Store(0)
		err = errors.Join(err, s.restore(ctx, l))
	}
	if len(p.Keys) > s.input.mostMessages {
		return s.Errorf("the plan has %d messages, and the test lists %d events", len(p.Keys), s.input.mostMessages)
	}
	defer func() {
		err = errors.Join(err, x.end(ctx))
		if x.Aged() > shortWait { // rows of the schema may have expired
			err = errors.Join(err, s.restore(ctx, l))
		}
	}()
	if err = errors.Join(err, l.Data.Seed(ctx, x.messages)); err != nil {
		return err
	}
	ctx = goexit.While(ctx, p)
	if err := x.takeSteps(ctx); err != nil {
		return err
	}
	if err := then(ctx, x); err != nil {
		return err
	}
	return x.finishCleanJobs(ctx)
}

// busyMachineDelay is how long a busy machine may hold up a server or a job.
const busyMachineDelay = 2 * time.Second

// playNow runs and judges a plan. A scene waits for a slow server or job, because it would miss its situation otherwise. But either
// may also wait for the stalled worker, as in a stored function that polls. So such a scene runs once more without that wait.
func (s *suite) playNow(ctx context.Context, scene playscenes.Scene, m mode) (*playscenes.Outcome, error) {
	if isInLockstep(scene.Plan) {
		return s.playInLockstep(ctx, scene, m)
	}
	patient := m
	if !scene.Random {
		patient.extraWait = busyMachineDelay
	}
	o, hasWaited, err := s.playOnce(ctx, scene, patient)
	if err == nil && hasWaited && !o.Violated() {
		o, _, err = s.playOnce(ctx, scene, m)
	}
	return o, err
}

func (s *suite) playOnce(ctx context.Context, scene playscenes.Scene, m mode) (o *playscenes.Outcome, neededExtraWait bool, err error) {
	isRevived := false
	err = s.execute(ctx, scene.Plan, m, func(ctx context.Context, x *execution) (err error) {
		o, err = x.judge(ctx, scene)
		neededExtraWait = x.Group.NeededExtraWait
		isRevived = slices.ContainsFunc(x.begunDeliveries(), func(d *delivery) bool { return d.consumer.isRevived })
		return err
	})
	if err != nil || !isRevived || scene.Random {
		return o, neededExtraWait, err
	}
	if o.Unfired && !o.Violated() && m.isAlone() { // the pool of the revived process may have had a broken connection left
		return s.playOnce(ctx, scene, m.onNewWorkers())
	}
	return o, neededExtraWait, err
}

// Play implements [playscenes.Player]. The plans that run alone come first. After a slow violation the rest of them is left out,
// because a stuck handler would make each of them wait.
func (s *suite) Play(ctx context.Context, scenes []playscenes.Scene) ([]playscenes.Outcome, error) {
	if outcomes, err := s.playInLanes(ctx, scenes); outcomes != nil || err != nil {
		return outcomes, err
	}
	outcomes := make([]playscenes.Outcome, len(scenes))
	play := func(i int, m mode) error {
		o, err := s.playUnlessItWaits(ctx, scenes[i], m)
		activity.Of(ctx).CountScene()
		if err == nil {
			outcomes[i] = *o
		}
		return err
	}
	var parallel []int
	hadSlowViolation := false
	for i := range scenes {
		m := s.modeOf(scenes[i])
		began := time.Now()
		m = m.withIf(playscenes.SparedProcess, s.sparesIn(scenes[i]))
		if !scenes[i].Random && s.MayNoticeReuse() {
			m = m.withIf(playscenes.ReusedBackends, false)
		}
		switch {
		case !m.isAlone():
			parallel = append(parallel, i)
		case hadSlowViolation && !s.isInBackground(scenes[i], faithfully()):
			outcomes[i] = playscenes.Outcome{Scene: scenes[i]}
		default:
			if err := play(i, m); err != nil {
				return nil, err
			}
			hadSlowViolation = outcomes[i].Violated() && !scenes[i].FillsTable && time.Since(began) > time.Second
		}
	}
	var group errgroup.Group
	for _, i := range parallel {
		group.Go(func() error { return play(i, s.sideBySide().withIf(playscenes.SparedProcess, s.sparesIn(scenes[i]))) })
	}
	return outcomes, group.Wait()
}
