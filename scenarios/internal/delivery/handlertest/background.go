package handlertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Only a run shows whether a pause can be aged, because that depends on the transactions that are open then. So a scene begins in
// the first lane. If it comes to a long wait, it ends there and begins again in the background. The series plays it once more after
// its other plans, and then gets the outcome of that run.

// errMustWait ends a run that has come to a long wait in real time.
var errMustWait = errors.New("handlertest: the plan has to wait in real time")

// backgroundRuns are the runs that have begun before the series needs them.
type backgroundRuns struct {
	probe      sync.Once
	isPossible bool
	told       sync.Once // the user, of the first long confirmation

	mu   sync.Mutex
	runs map[runKey]*backgroundRun
}

// runKey has all that changes the course of a run on new workers.
type runKey struct {
	title, plan            string
	control                playscenes.Control
	realTimeUpTo, patience time.Duration
}

func keyOf(scene playscenes.Scene, m mode) runKey {
	return runKey{scene.Title, scene.Plan.OneLine(), m.control, m.realTimeUpTo, m.patience}
}

type backgroundRun struct {
	task    *rig.Task
	outcome *playscenes.Outcome
	fails   bool // the series may take the verdict of the outcome back
}

// longestWaitInPlace is the longest real wait that may hold up the other plans. It is zero if most plans have such waits.
func (s *suite) longestWaitInPlace(onWait playscenes.OnWait) time.Duration {
	switch {
	case !s.ages() || s.workers.doJobs:
		return 0
	case onWait == playscenes.IsDropped:
		return shortWait
	case s.times.hasHeartbeat || s.Config.RenewsClaims: // with a short lease, it must not compete for a processor
		return shortWait
	}
	return time.Second
}

// canWaitInBackground must be called while the caller has no lane.
func (s *suite) canWaitInBackground(ctx context.Context) bool {
	if !s.backends.isSetUp || s.workers.doJobs || !s.mayUseLanes() {
		return false
	}
	s.background.probe.Do(func() { s.background.isPossible = s.worksBesideStalledWorker(ctx) })
	return s.background.isPossible
}

// worksBesideStalledWorker reports whether a worker handles a message while one in another lane stands at its effect. A lock for
// all messages may reach across lanes.
func (s *suite) worksBesideStalledWorker(ctx context.Context) (works bool) {
	l, err := s.OpenLane(ctx)
	if err != nil {
		return false
	}
	defer s.CloseLane(l)
	err = s.execute(ctx, s.withClaim(plan.Stall, ""), s.quickly(), func(ctx context.Context, _ *execution) error {
		works = s.tryLane(ctx, s.withIdleWorkers().forPurpose(probing).in(l), func() bool { return true })
		return nil
	})
	return works && err == nil
}

// startInBackground returns the earlier run, if such a run has begun already. The oracle must know plans of this size.
func (s *suite) startInBackground(ctx context.Context, scene playscenes.Scene, m mode) *backgroundRun {
	b := &s.background
	b.mu.Lock()
	defer b.mu.Unlock()
	key := keyOf(scene, m)
	if run := b.runs[key]; run != nil {
		return run
	}
	run := &backgroundRun{}
	run.task = s.InBackground(callsite.Record(ctx), func(ctx context.Context, l *rig.Lane) (err error) {
		run.outcome, err = s.playNow(ctx, scene, m.in(l))
		run.fails = err == nil && run.outcome.Violated()
		return err
	})
	b.runs[key] = run
	return run
}

func (s *suite) isInBackground(scene playscenes.Scene, m mode) bool {
	return rig.Locked(&s.background.mu, func() bool { return s.background.runs[keyOf(scene, m)] != nil })
}

// play runs and judges a plan, or waits for the run that has begun in the background. Each run counts only once.
func (s *suite) play(ctx context.Context, scene playscenes.Scene, m mode) (*playscenes.Outcome, error) {
	if err := s.workload.prepareOracle(ctx, len(scene.Plan.Keys)); err != nil {
		return nil, err
	}
	key := keyOf(scene, m)
	run := rig.Locked(&s.background.mu, func() *backgroundRun {
		defer delete(s.background.runs, key)
		return s.background.runs[key]
	})
	if run == nil {
		return s.playNow(ctx, scene, m)
	}
	err := run.task.Wait(ctx)
	if errors.Is(err, rig.ErrNoLane) {
		return s.playNow(ctx, scene, m)
	}
	if err != nil {
		return nil, err
	}
	run.outcome.Scene = scene
	run.outcome.MarkFaithful()
	return run.outcome, nil
}

// playUnlessItWaits follows [playscenes.Scene.OnWait]. A crash of the server has to wait, too, while plans run in the background.
func (s *suite) playUnlessItWaits(ctx context.Context, scene playscenes.Scene, m mode) (*playscenes.Outcome, error) {
	hasBegun := s.isInBackground(scene, faithfully())
	if scene.OnWait == playscenes.WaitsInPlace {
		if hasBegun {
			m = faithfully()
		}
		return s.play(ctx, scene, m)
	}
	waiting := &playscenes.Outcome{Scene: scene, IsWaiting: true}
	wouldHitOthers := slices.ContainsFunc(scene.Plan.Steps, crashesServer) && len(s.RunningInBackground()) > 0
	if hasBegun || wouldHitOthers {
		return waiting, nil
	}

	if m.isAlone() {
		m.waitsUpTo = s.longestWaitInPlace(scene.OnWait)
	}
	o, err := s.play(ctx, scene, m)
	if !errors.Is(err, errMustWait) {
		return o, err
	}
	if scene.OnWait == playscenes.WaitsInBackground && s.canWaitInBackground(ctx) {
		s.startInBackground(ctx, scene, faithfully())
		if scene.Otherwise != nil { // it would have to wait, too
			s.startInBackground(ctx, *scene.Otherwise, faithfully())
		}
	}
	return waiting, nil
}

// StartConfirming implements [playscenes.Waiter].
func (s *suite) StartConfirming(ctx context.Context, o *playscenes.Outcome) (fails func(context.Context) bool) {
	m, isSlow := s.modeOfConfirmation(o)
	if !isSlow || !s.canWaitInBackground(ctx) {
		return nil
	}
	s.background.told.Do(func() { s.sayLongRun(m) })
	run := s.startInBackground(ctx, o.Scene, m)
	return func(ctx context.Context) bool { return run.task.Wait(ctx) == nil && run.fails }
}

func (s *suite) modeOfConfirmation(o *playscenes.Outcome) (m mode, isSlow bool) {
	if o.IsProof() {
		m = faithfully()
		m.control = playscenes.HoldsStalled
		return m, true
	}
	m, isNeeded := s.patientMode(o)
	waitsInRealTime := m.patience > 0 && m.realTimeUpTo > 0
	return m, isNeeded && waitsInRealTime && s.loop == nil // see [loopSuite.PlayPatiently]
}

// startProbe starts a run that measures something in real time. The result waits for it, or makes it now if it got no lane.
func (s *suite) startProbe(ctx context.Context, probe func(context.Context, mode) error) (await func(context.Context) error) {
	inPlace := func(ctx context.Context) error { return probe(ctx, faithfully()) }
	if !s.canWaitInBackground(ctx) {
		return inPlace
	}
	task := s.InBackground(ctx, func(ctx context.Context, l *rig.Lane) error { return probe(ctx, faithfully().in(l)) })
	return func(ctx context.Context) error {
		if err := task.Wait(ctx); !errors.Is(err, rig.ErrNoLane) {
			return err
		}
		return inPlace(ctx)
	}
}
