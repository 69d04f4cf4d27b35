package handlertest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// work says when the code does the work of a message: in its delivery ([immediateWork]), or later in a job ([deferredWork]).
type work interface {
	// The next methods know when the work of a message has ended.

	// awaitResult waits for the work of the acknowledged messages, and compares the data with that of clean deliveries.
	awaitResult(context.Context, *execution) (events []deliverylog.Event, right bool, err error)
	// endedBy returns the time of the plan by which the work of a message with this acknowledgement has ended.
	endedBy(x *execution, acknowledged time.Duration) time.Duration
	// mayOutliveDelivery reports whether an effect belongs to work that goes on after its delivery.
	mayOutliveDelivery(*delivery, *instance.Stop) bool

	// The next methods pass consumers on from plan to plan.

	// releaseFirst takes the consumer that has set up a lane, before the data of that lane is saved.
	releaseFirst(context.Context, *consumer) error
	// join is called before the code of a consumer can run in a plan. It is not called for the [standby]. That is safe,
	// because a test with jobs has none.
	join(ctx context.Context, x *execution, c *consumer, worker int)
	// idleUntilNextPlan keeps a consumer from doing anything until the next plan. It returns false if that is impossible.
	idleUntilNextPlan(context.Context, *execution, *consumer) bool

	// The next methods choose what to play.

	// playUsualScenes looks for the usual bugs before the lease and the window are measured, if that takes minutes.
	playUsualScenes(context.Context, *playscenes.Series) (*checker.Report, error)
	// batchesOf returns the scenes in the order in which they are played.
	batchesOf(sceneSet) [][]playscenes.Scene
	// prepareSearch tries the shortcuts that only a search repays.
	prepareSearch(context.Context) error
	searchTraits() searchTraits
}

func (s *suite) setWork() {
	s.work = immediateWork{s}
	s.workers.negligibleStart = quickStart
	if s.Config.DeferredWork > 0 {
		s.work = deferredWork{s}
		s.workers.fetch = true
		s.workers.doJobs = true
		s.PlansHavePools = true
		s.workers.negligibleStart = 0 // the kit cannot see when a job worker is ready, so each start may be slow
	}
}
