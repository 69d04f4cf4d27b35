package handlertest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Plans run in the first lane. Those that need the data to themselves, and spend their time waiting, take one of several.

// lane is what the suite keeps for a namespace.
type lane struct {
	played  atomic.Int64 // plans since the data was restored
	offsets atomic.Int64 // that those have taken, see [placed]
}

func (s *suite) stateOf(l *rig.Lane) *lane {
	return rig.Locked(&s.workers.mu, func() *lane { return s.workers.inLane[l] })
}

// furnish saves the data of a new lane as its first worker finds it.
func (s *suite) furnish(ctx context.Context, l *rig.Lane) error {
	s.workers.mu.Lock()
	s.workers.inLane[l] = &lane{}
	s.workers.mu.Unlock()
	l.OnClose(func() error { return s.closeIdle(ctx, l) })
	if s.First == nil {
		l.OnClose(func() error { return s.workers.standby.close(ctx) })
	}
	var pool *proxy.SessionPool // that of a server has to be empty when it is tried
	if s.Upstream == "" && s.reusesBackends() {
		pool = l.Pool
	}
	c, err := s.take(ctx, l, pool, 0, func(*consumer) {})
	if err != nil {
		return err
	}
	if !s.defersWork {
		s.put(c)
		return l.Data.Save(ctx)
	}
	if c.HasProcesses() { // one without a port may still create its tables
		timeout.Pause(ctx, s.jobs.IdleTime())
	}
	if err := c.Close(ctx); err != nil { // it would take the jobs of a plan
		return err
	}
	jobs.OutlastStart(ctx, l.Data)
	return l.Data.Save(ctx)
}

// lanesOfSchedules returns more than one if a schedule leaves the processors idle.
func (s *suite) lanesOfSchedules(ctx context.Context) (int, error) {
	const waits = 10 * time.Millisecond
	if s.defersWork && !s.jobs.AreWaitedFor() || s.clean.works < waits && !s.clean.sleeps && !s.fetches {
		return 1, nil
	}
	return s.openLanes(ctx)
}

// openLanes returns more than one if nothing is known to connect two lanes.
func (s *suite) openLanes(ctx context.Context) (int, error) {
	watchesProcess := slices.ContainsFunc(s.Hooks, func(h adapters.Hook) bool { return h.Role == adapters.Watches && h.Query == "" })
	isShared := watchesProcess || s.clean.sharesLock || s.workers.isOneProcess || !s.First.Data.Restores()
	if isShared || !s.Allowed().Has(playscenes.ParallelNamespaces) || s.Config.Compared != nil {
		return 1, nil
	}
	if s.tryLanes(ctx, rig.MostLanes) {
		return rig.MostLanes, nil
	}
	return 1, s.CloseOtherLanes()
}

// playInLanes is [suite.Play] for plans that wait for jobs. It returns nil if they have to take turns.
func (s *suite) playInLanes(ctx context.Context, all []playscenes.Scene) ([]playscenes.Outcome, error) {
	if slices.ContainsFunc(all, needsFirstLane) {
		return nil, nil
	}
	if len(all) == 1 && all[0].Random && s.workers.spreadsRandom && s.Allowed().Has(playscenes.ParallelNamespaces) {
		return s.playSideBySide(ctx, all, 1)
	}
	waits := s.jobs.AreWaitedFor() || s.jobs.KnowsClaim() && slices.ContainsFunc(all, breaksJob)
	if !waits || len(all) < 2*rig.MostLanes || all[0].Random {
		return nil, nil
	}
	for _, one := range all {
		if err := s.prepareOracle(ctx, len(one.Plan.Keys)); err != nil {
			return nil, err
		}
	}
	lanes, err := s.openLanes(ctx)
	if lanes == 1 || err != nil {
		return nil, err
	}
	return s.playSideBySide(ctx, all, lanes)
}

func needsFirstLane(one playscenes.Scene) bool {
	return slices.ContainsFunc(one.Plan.Steps, crashesServer) || one.Plan.IsUndisturbed()
}

// breaksJob reports whether a scene waits for a worker's back-off, however often that worker polls.
func breaksJob(one playscenes.Scene) bool {
	return slices.ContainsFunc(one.Plan.Steps, func(step plan.Step) bool { return step.Point == plan.InJob })
}

// SpreadRandom implements [playscenes.Spreader]. The oracle learns first, because it needs all lanes for that.
func (s *suite) SpreadRandom(ctx context.Context) (int, error) {
	if !s.jobs.AreWaitedFor() {
		return 1, nil
	}
	for messages := 1; messages <= mostDrawnMessages; messages++ {
		if err := s.prepareOracle(ctx, messages); err != nil {
			return 1, err
		}
	}
	lanes, err := s.openLanes(ctx)
	s.workers.spreadsRandom = lanes > 1
	return lanes, err
}

func (s *suite) playSideBySide(ctx context.Context, all []playscenes.Scene, lanes int) ([]playscenes.Outcome, error) {
	return playscenes.SideBySide(ctx, all, lanes, func(one playscenes.Scene) (*playscenes.Outcome, error) {
		m := s.modeOf(one).with(playscenes.ParallelNamespaces)
		m = m.withIf(playscenes.ReusedBackends, one.Random || !s.MayNoticeReuse())
		return s.play(ctx, one, m)
	}, (*playscenes.Outcome).Violated)
}

// tryLanes handles a message in each of so many lanes at once. The server may have no room for them, or the code may choose its
// database itself.
func (s *suite) tryLanes(ctx context.Context, n int) (works bool) {
	m := s.quickly().with(playscenes.ParallelNamespaces)
	err := s.execute(ctx, planOf(s.story("")), m, func(ctx context.Context, x *execution) (err error) {
		if works = rig.KeepsToLanes(ctx) && x.Lane.Data.Restores() && (n == 1 || s.tryLanes(ctx, n-1)); works {
			works, err = x.compare(ctx)
		}
		works = works && x.happened(1, model.Acknowledged) && (!x.canAge() || x.Age(ctx, time.Millisecond) == nil)
		return err
	})
	return works && err == nil
}

// enter waits until a plan can run. restores says that its lane is due for that, and has no other plan.
func (s *suite) enter(ctx context.Context, p *plan.Plan, m mode) (l *rig.Lane, restores bool, leave func(), err error) {
	isDue := func(l *rig.Lane) bool {
		played := s.stateOf(l).played.Add(1)
		return played == restoreAtLatest || m.isAlone() && (played > restoreAfter || s.Watches() || m.needsNewWorkers() || s.fetches)
	}
	if m.may(playscenes.ParallelNamespaces) {
		if l, leave, err = s.Enter(ctx, rig.Need{Slots: consumersAtOnce / rig.MostLanes, Own: true}); err != nil {
			return nil, false, nil, err
		}
		return l, isDue(l), leave, nil
	}
	slots := min(len(p.Zones), consumersAtOnce)
	if restores = isDue(s.First); m.isAlone() || restores {
		slots = consumersAtOnce
	}
	if l, leave, err = s.Enter(ctx, rig.Need{Slots: slots}); err == nil && m.isAlone() && slices.ContainsFunc(p.Steps, crashesServer) {
		if err = s.CloseOtherLanes(); err != nil {
			leave()
		}
	}
	return l, restores, leave, err
}

func crashesServer(s plan.Step) bool { return s.Verb == plan.ServerCrashStep }
