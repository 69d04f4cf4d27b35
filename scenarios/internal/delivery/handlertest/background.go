package handlertest

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Only a run shows whether a pause can be aged, because that depends on the transactions that are open then. So a scene begins in
// the first lane. If it comes to a long wait, it ends there and begins again in the background. The series plays it once more after
// its other plans, and then gets the outcome of that run.

// backgroundRuns is what the suite knows about runs in the background.
type backgroundRuns struct {
	probe       sync.Once
	isPossible  bool
	told        sync.Once // the user, of the first long confirmation
	toldOfTurns sync.Once
}

func keyOf(scene playscenes.Scene, m mode) rig.RunKey {
	key := rig.KeyOf(scene)
	key.Control = m.control
	key.RealTimeUpTo = m.realTimeUpTo
	key.Patience = m.patience
	return key
}

// longestWaitInPlace is the longest real wait that may hold up the other plans. It is zero if most plans have such waits.
func (s *suite) longestWaitInPlace(onWait playscenes.OnWait) time.Duration {
	switch {
	case !s.ages():
		return 0
	case onWait == playscenes.IsDropped, s.workers.doJobs:
		return shortWait
	case s.times.hasHeartbeat || s.Config.RenewsClaims: // with a short lease, it must not compete for a processor
		return shortWait
	}
	return time.Second
}

// canWaitInBackground must be called while the caller has no lane.
func (s *suite) canWaitInBackground(ctx context.Context) bool {
	if !s.backends.isSetUp || !s.hasSeparateLanes() {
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
	stall := cmp.Or(s.jobs.StallAtWork(), s.withClaim(plan.Stall, ""))
	err = s.execute(ctx, stall, s.quickly(), func(ctx context.Context, _ *execution) error {
		works = s.tryLane(ctx, s.withIdleWorkers().forPurpose(probing).in(l), func() bool { return true })
		return nil
	})
	return works && err == nil
}

// inBackground starts a run in a new lane.
func (s *suite) inBackground(ctx context.Context, play rig.LanePlay) *rig.Task {
	return s.InBackground(ctx, func(ctx context.Context, l *rig.Lane) (*playscenes.Outcome, error) {
		if !l.Data.Restores() { // it shares its data with other lanes
			return nil, rig.ErrNoLane
		}
		return play(ctx, l)
	})
}

// startInBackground returns the earlier run, if such a run has begun already. The oracle must know plans of this size.
func (s *suite) startInBackground(ctx context.Context, scene playscenes.Scene, m mode) *rig.Task {
	key := keyOf(scene, m)
	if task := s.Kept(key); task != nil {
		return task
	}
	task := s.inBackground(ctx, func(ctx context.Context, l *rig.Lane) (*playscenes.Outcome, error) {
		return s.playNow(ctx, scene, m.in(l))
	})
	s.Keep(key, task)
	return task
}

func (s *suite) isInBackground(scene playscenes.Scene, m mode) bool {
	return s.Kept(keyOf(scene, m)) != nil
}

// play runs and judges a plan, or waits for the run that has begun in the background.
func (s *suite) play(ctx context.Context, scene playscenes.Scene, m mode) (*playscenes.Outcome, error) {
	if err := s.workload.prepareOracle(ctx, len(scene.Plan.Keys)); err != nil {
		return nil, err
	}
	o, err := s.Collect(ctx, keyOf(scene, m))
	if errors.Is(err, rig.ErrNoLane) {
		return s.playNow(ctx, scene, m)
	}
	if err != nil {
		return nil, err
	}
	o.Scene = scene
	o.MarkFaithful()
	o.MayBeDisturbed = s.workers.isOneProcess // its state may be in variables of the package, which the start of another plan resets
	return o, nil
}

// playUnlessItWaits follows [playscenes.Scene.OnWait]. A crash of the server has to wait, too, while plans run in the background.
// A scene with such a crash also waits if the later plans need several lanes, because it closes them.
func (s *suite) playUnlessItWaits(ctx context.Context, scene playscenes.Scene, m mode) (*playscenes.Outcome, error) {
	hasBegun := s.isInBackground(scene, faithfully())
	if scene.OnWait == playscenes.WaitsInPlace {
		if hasBegun {
			m = faithfully()
		}
		return s.play(ctx, scene, m)
	}
	waiting := &playscenes.Outcome{Scene: scene, IsWaiting: true, IsDropped: scene.OnWait == playscenes.IsDropped}
	wouldHitOthers := len(s.RunningInBackground()) > 0 || (!scene.Random && s.lanesOfJobs() > 1)
	if hasBegun || (wouldHitOthers && rig.CrashesServer(scene.Plan)) {
		return waiting, nil
	}

	if m.isAlone() {
		m.waitsUpTo = s.longestWaitInPlace(scene.OnWait)
		m.waitsInBackground = !waiting.IsDropped && !s.startsProcesses() // a second run would start them again
	}
	o, err := s.play(ctx, scene, m)
	if !errors.Is(err, rig.ErrMustWait) {
		return o, err
	}
	switch {
	case waiting.IsDropped:
	case s.canWaitInBackground(ctx):
		s.startInBackground(ctx, scene, faithfully())
		if scene.Otherwise != nil { // it would have to wait, too
			s.startInBackground(ctx, *scene.Otherwise, faithfully())
		}
	case !s.leaseIsShort():
		s.background.toldOfTurns.Do(s.sayThatWaitsAddUp)
	}
	return waiting, nil
}

func (s *suite) sayThatWaitsAddUp() {
	if s.Config.Progress != nil {
		s.Config.Progress(s.Name + ": dozens of plans have to wait for the lease one after the other, because they share connections, " +
			"a lock or their data; give your code a lease of about one second in the test")
	}
}

// BeginPause implements [playscenes.Pauser].
func (s *suite) BeginPause(ctx context.Context, scene playscenes.Scene) {
	if s.workload.prepareOracle(ctx, len(scene.Plan.Keys)) == nil && s.canWaitInBackground(ctx) { // its turn reports the error
		s.startInBackground(ctx, scene, faithfully())
	}
}

// StartConfirming implements [playscenes.Waiter].
func (s *suite) StartConfirming(ctx context.Context, o *playscenes.Outcome) (fails func(context.Context) bool) {
	m, isSlow := s.modeOfConfirmation(o)
	if !isSlow || s.workers.isOneProcess || !s.canWaitInBackground(ctx) {
		return nil
	}
	s.background.told.Do(func() {
		if o.Log.Has(deliverylog.JobOverdue) && !o.IsProof() {
			s.jobs.AnnounceWait(o)
		} else {
			s.sayLongRun(m)
		}
	})
	return s.startInBackground(ctx, o.Scene, m).Fails
}

func (s *suite) modeOfConfirmation(o *playscenes.Outcome) (m mode, isSlow bool) {
	if o.IsProof() {
		m = faithfully()
		m.control = playscenes.HoldsStalled
		return m, true
	}
	if o.Log.Has(deliverylog.JobOverdue) {
		_, risk := judge.KnownRisk(o.Log)
		_, keysOfQueue := risk.Split()
		beginsAgain := keysOfQueue != nil // the kit measures a queue that may lose jobs in another way
		return s.awaitingSweeper(), s.jobs.WouldAwaitSweeper() && !beginsAgain && !s.startsProcesses()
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
	task := s.inBackground(ctx, func(ctx context.Context, l *rig.Lane) (*playscenes.Outcome, error) {
		return nil, probe(ctx, faithfully().in(l))
	})
	return func(ctx context.Context) error {
		if _, err := task.Wait(ctx); !errors.Is(err, rig.ErrNoLane) {
			return err
		}
		return inPlace(ctx)
	}
}
