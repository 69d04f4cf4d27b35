package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// immediateWork is the [work] of code that has done all of it when a delivery returns. Its workers make no effect between
// deliveries. Two more methods are in restore.go and usual_scenes.go.
type immediateWork struct{ *suite }

func (immediateWork) awaitResult(ctx context.Context, x *execution) ([]model.DeliveryEvent, bool, error) {
	return x.watched(ctx)
}

func (immediateWork) endedBy(_ *execution, acknowledged time.Duration) time.Duration {
	return acknowledged
}

func (immediateWork) mayOutliveDelivery(*delivery, *instance.Stop) bool { return false }
func (immediateWork) beginClean(context.Context, *execution) error      { return nil }
func (immediateWork) awaitCleanEvent(context.Context, *execution) error { return nil }

func (immediateWork) endLeakedTransaction(ctx context.Context, x *execution) {
	if x.holdsLocks() {
		x.usedConsumers[0].Kill()
		x.Group.Settle(ctx, timeout.Grace)
	}
}

func (immediateWork) negligibleStart() time.Duration { return quickStart }
func (immediateWork) keepsToItsPlan() bool           { return true }

func (s immediateWork) releaseFirst(_ context.Context, c *consumer) error {
	s.keepIdle(c)
	return nil
}

func (immediateWork) prepare(context.Context, *execution) error             { return nil }
func (immediateWork) watchJobs(context.Context, *execution, *consumer, int) {}
func (immediateWork) adoptIdle(context.Context, *execution) error           { return nil }
func (immediateWork) survivesLostConnection(*consumer) bool                 { return false }

func (immediateWork) idleUntilNextPlan(_ context.Context, _ *execution, c *consumer) bool {
	return !c.InTransaction()
}

func (immediateWork) scenes(batches [][]playscenes.Scene) [][]playscenes.Scene { return batches }

func (s immediateWork) reportNoLease() {
	s.Observe("lease: none, a crashed worker's message can be handled at once")
}

func (s immediateWork) prepareSearch(ctx context.Context) error { return s.tryPostponedReuse(ctx) }

// races marks those in which an acknowledged message must already have had its effect.
func (s immediateWork) races(ctx context.Context) ([]race, error) {
	races, err := s.workload.races(ctx)
	for i := range races {
		races[i].effectIsDueAtAck = s.input.eachHasEffect && !races[i].isResentEvent
	}
	return races, err
}

func (s immediateWork) leavesProcessorsIdle() bool {
	const noticeableWork = 10 * time.Millisecond
	waitsForBroker := s.workers.fetch
	return s.clean.workTime >= noticeableWork || s.clean.duplicateSleeps || waitsForBroker
}

// hasSlowSchedules reports whether a schedule has to wait for new backends, or for the start of a process.
func (s immediateWork) hasSlowSchedules() bool {
	if s.startsSlowly() {
		return !s.sparesProcesses()
	}
	return !s.reusesBackends()
}

func (s immediateWork) reducerFor(x *execution, racers []*delivery) *search.Reducer {
	if racers[0].consumer == racers[1].consumer || s.goroutines.hasPeriodic.Load() {
		return nil
	}
	if compared := s.Config.Compared; compared != nil && !compared.Reduces {
		return nil
	}
	isAcknowledged := func(i int) bool { return slices.ContainsFunc(racers[i].parts, racers[i].acknowledged) }
	return &search.Reducer{Anonymous: x.messages.Anonymous, IsLookup: s.lookups.has, Acknowledged: isAcknowledged}
}
