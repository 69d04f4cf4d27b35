package handlertest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// immediateWork is the [work] of code that has done all of it when a delivery returns. Its workers make no effect between
// deliveries. One more method is in scenes_usual.go.
type immediateWork struct{ *suite }

func (immediateWork) awaitResult(ctx context.Context, x *execution) ([]deliverylog.Event, bool, error) {
	return x.watched(ctx)
}

func (immediateWork) endedBy(_ *execution, acknowledged time.Duration) time.Duration {
	return acknowledged
}

func (immediateWork) mayOutliveDelivery(*delivery, *instance.Stop) bool { return false }

func (s immediateWork) releaseFirst(_ context.Context, c *consumer) error {
	s.keepIdle(c)
	return nil
}

// join has nothing to do, because such a consumer does no work before its first delivery.
func (immediateWork) join(context.Context, *execution, *consumer, int) {}

func (immediateWork) idleUntilNextPlan(_ context.Context, _ *execution, c *consumer) bool {
	return !c.InTransaction()
}

func (immediateWork) batchesOf(set sceneSet) [][]playscenes.Scene {
	return [][]playscenes.Scene{set.repeats, set.faults, set.serverCrashes}
}

func (s immediateWork) prepareSearch(ctx context.Context) error { return s.tryPostponedReuse(ctx) }

func (s immediateWork) searchTraits() searchTraits {
	return searchTraits{
		onlyRacersWrite: true,
		lanes:           s.lanesThatPay(),
		isSlow:          s.waitsForWorkers(),
	}
}

// lanesThatPay is more than one if a schedule spends its time in the code's own work or sleep, or at a broker.
func (s immediateWork) lanesThatPay() int {
	const noticeableWork = 10 * time.Millisecond
	waitsForBroker := s.workers.fetch
	sleeps := s.clean.duplicateSleeps || (waitsForBroker && s.loop.hasSlept.Load())
	switch {
	case sleeps && !s.startsSlowly():
		return rig.MostLanes
	case sleeps, waitsForBroker, s.clean.workTime >= noticeableWork:
		return fewLanes
	}
	return 1
}

// waitsForWorkers reports whether a schedule has to wait for new backends, or for the start of a process.
func (s immediateWork) waitsForWorkers() bool {
	if s.startsSlowly() {
		return !s.sparesProcesses()
	}
	return !s.reusesBackends()
}
