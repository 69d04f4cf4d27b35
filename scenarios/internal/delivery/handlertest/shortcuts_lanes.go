package handlertest

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A lane is a namespace with its own data; see [rig.Lane]. Plans usually run in the first lane. Plans that need the data to
// themselves and mostly wait are spread over several lanes.

// fewLanes is for real processes, and for a server with little room.
const fewLanes = rig.MostLanes / 2

// lane is what the suite keeps for a namespace.
type lane struct {
	played  atomic.Int64 // plans since the data was restored
	offsets atomic.Int64 // how many offsets those plans have reserved; see [offsetPlan]
}

func (s *suite) stateOf(l *rig.Lane) *lane {
	return rig.Locked(&s.workers.mu, func() *lane { return s.workers.inLane[l] })
}

// setUpLane starts the first worker of a new lane, and saves the data as that worker leaves it. Restores return to that state.
func (s *suite) setUpLane(ctx context.Context, l *rig.Lane) error {
	s.workers.mu.Lock()
	s.workers.inLane[l] = &lane{}
	s.workers.mu.Unlock()
	l.OnClose(func() error { return s.closeIdle(ctx, l) })
	if s.First == nil {
		l.OnClose(func() error { return s.workers.standby.close(ctx) })
	}
	var pool *proxy.SessionPool // with a server, the pool has to stay empty until [suite.tryReuse]
	if s.Upstream == "" && s.reusesBackends() {
		pool = l.Pool
	}
	c, err := s.takeConsumer(ctx, l, pool, 0, func(*consumer) {})
	if err != nil {
		return err
	}
	if err := s.work.releaseFirst(ctx, c); err != nil {
		return err
	}
	return l.Data.Save(ctx)
}

// hasSeparateLanes reports whether the code may keep the data and the connections of two lanes apart.
func (s *suite) hasSeparateLanes() bool {
	watchesProcess := slices.ContainsFunc(s.Hooks, func(h adapters.Hook) bool { return h.Role == adapters.Watches && h.Query == "" })
	isShared := watchesProcess || s.workers.shareConnections || !s.First.Data.Restores()
	return !isShared && s.Allowed().Has(playscenes.ParallelNamespaces) && s.Config.Compared == nil
}

// mayUseLanes reports whether nothing is known to connect two lanes, not even a lock.
func (s *suite) mayUseLanes() bool {
	return s.hasSeparateLanes() && !s.clean.sharesLock && !s.workers.isOneProcess
}

// openLanes returns how many lanes the plans can take. A server may have room for half of the wanted ones.
func (s *suite) openLanes(ctx context.Context, wanted int) (int, error) {
	if wanted == 1 || !s.mayUseLanes() {
		return 1, nil
	}
	for n := wanted; n >= fewLanes; n /= 2 {
		if s.tryLanes(ctx, n) {
			return n, nil
		}
	}
	return 1, s.CloseOtherLanes()
}

// lanesOfJobs returns in how many lanes the plans of jobs run. Each waits for polls, but real processes need a processor to start.
func (s *suite) lanesOfJobs() int {
	switch {
	case !s.workers.doJobs:
		return 1
	case !s.startsProcesses():
		return rig.MostLanes
	case s.jobs.AreWaitedFor():
		return fewLanes
	}
	return 1
}

// playInLanes is [suite.Play] for plans that wait for jobs. It returns nil if they have to take turns.
func (s *suite) playInLanes(ctx context.Context, scenes []playscenes.Scene) ([]playscenes.Outcome, error) {
	isOneRandomPlan := len(scenes) == 1 && scenes[0].Random && !needsFirstLane(scenes[0])
	if isOneRandomPlan && s.workers.spreadsRandom && s.Allowed().Has(playscenes.ParallelNamespaces) {
		return s.playSideBySide(ctx, scenes, 1)
	}
	wanted := s.lanesOfJobs()
	if s.jobs.KnowsClaim() && slices.ContainsFunc(scenes, breaksJob) {
		wanted = max(wanted, fewLanes)
	}
	if wanted == 1 || len(scenes) < 2*fewLanes || scenes[0].Random {
		return nil, nil
	}
	for _, scene := range scenes {
		if err := s.workload.prepareOracle(ctx, len(scene.Plan.Keys)); err != nil {
			return nil, err
		}
	}
	lanes, err := s.openLanes(ctx, wanted)
	if lanes == 1 || err != nil {
		return nil, err
	}
	return s.playSideBySide(ctx, scenes, lanes)
}

func needsFirstLane(scene playscenes.Scene) bool {
	return slices.ContainsFunc(scene.Plan.Steps, crashesServer) || scene.Plan.IsUndisturbed()
}

// breaksJob reports whether a scene waits for a worker's back-off, however often that worker polls.
func breaksJob(scene playscenes.Scene) bool {
	return slices.ContainsFunc(scene.Plan.Steps, func(step plan.Step) bool { return step.Point == plan.InJob })
}

// SpreadRandom implements [playscenes.Spreader]. The oracle learns first, because it needs all lanes for that.
func (s *suite) SpreadRandom(ctx context.Context) (int, error) {
	if s.lanesOfJobs() == 1 {
		return 1, nil
	}
	for messages := 1; messages <= mostDrawnMessages; messages++ {
		if err := s.workload.prepareOracle(ctx, messages); err != nil {
			return 1, err
		}
	}
	lanes, err := s.openLanes(ctx, s.lanesOfJobs())
	s.workers.spreadsRandom = lanes > 1
	return lanes, err
}

func (s *suite) playSideBySide(ctx context.Context, scenes []playscenes.Scene, lanes int) ([]playscenes.Outcome, error) {
	return playscenes.SideBySide(ctx, scenes, lanes, func(ctx context.Context, scene playscenes.Scene) (*playscenes.Outcome, error) {
		m := s.modeOf(scene).withIf(playscenes.ParallelNamespaces, !needsFirstLane(scene))
		m = m.withIf(playscenes.ReusedBackends, scene.Random || !s.MayNoticeReuse())
		if o, err := s.playUnlessItWaits(ctx, scene, m); !errors.Is(err, errOpen) {
			return o, err
		}
		return s.playUnlessItWaits(ctx, scene, m.withIf(playscenes.ParallelNamespaces, false))
	}, (*playscenes.Outcome).Violated)
}

// tryLanes handles a message in each of so many lanes at once. The server may have no room for them, or the code may choose its
// database itself.
func (s *suite) tryLanes(ctx context.Context, n int) bool {
	othersWork := func() bool { return n == 1 || s.tryLanes(ctx, n-1) }
	return s.tryLane(ctx, s.quickly().with(playscenes.ParallelNamespaces), othersWork)
}

// tryLane handles a message, and calls othersWork while it has its lane.
func (s *suite) tryLane(ctx context.Context, m mode, othersWork func() bool) (ok bool) {
	err := s.execute(ctx, planOf(s.story("")), m, func(ctx context.Context, x *execution) error {
		if !rig.KeepsToLanes(ctx) || !x.Lane.Data.Restores() || !othersWork() {
			return nil
		}
		right, err := x.compare(ctx)
		if right && x.happened(1, deliverylog.Acknowledged) {
			ok = !x.canAge() || x.Age(ctx, time.Millisecond) == nil
		}
		return err
	})
	return ok && err == nil
}

// enter waits until a plan can run. restores says that the data of its lane is due for a restore; the lane has no other plan then.
func (s *suite) enter(ctx context.Context, p *plan.Plan, m mode) (l *rig.Lane, restores bool, leave func(), err error) {
	if m.lane != nil {
		return m.lane, s.countPlan(m.lane, m), func() {}, nil
	}
	if slices.ContainsFunc(p.Steps, crashesServer) {
		s.AwaitBackground(ctx)
	}
	if m.may(playscenes.ParallelNamespaces) {
		l, leave, err = s.Enter(ctx, rig.Need{Slots: consumersAtOnce / rig.MostLanes, OwnLane: true})
		if err != nil {
			return nil, false, nil, err
		}
		return l, s.countPlan(l, m), leave, nil
	}
	slots := min(len(p.Zones), consumersAtOnce)
	restores = s.countPlan(s.First, m)
	if m.isAlone() || restores {
		slots = consumersAtOnce
	}
	if instance.UsesFile(s.Harness) { // a parked transaction would block the plans beside it
		slots = consumersAtOnce
	}
	l, leave, err = s.Enter(ctx, rig.Need{Slots: slots})
	if err == nil && m.isAlone() && slices.ContainsFunc(p.Steps, crashesServer) {
		if err = s.CloseOtherLanes(); err != nil {
			leave()
		}
	}
	return l, restores, leave, err
}

// countPlan counts one more plan in a lane, and reports whether the data has to be restored before it.
func (s *suite) countPlan(l *rig.Lane, m mode) (restores bool) {
	played := s.stateOf(l).played.Add(1)
	switch {
	case played == restoreAtLatest:
		return true
	case !m.isAlone():
		return false
	case played > restoreAfter:
		return true
	}
	return s.Watches() || m.needsNewWorkers() || s.workers.fetch
}

func crashesServer(s plan.Step) bool { return s.Verb == plan.ServerCrashStep }
