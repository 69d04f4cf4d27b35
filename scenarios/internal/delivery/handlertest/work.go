package handlertest

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
)

// work says when the code does the work of a message: in its delivery ([immediateWork]), or later in a job ([deferredWork]).
type work interface {
	completion
	handover
	exploration
}

// completion waits for the end of a message's work.
type completion interface {
	// awaitResult waits for the work of the acknowledged messages, and compares the data with that of clean deliveries.
	awaitResult(context.Context, *execution) (events []model.DeliveryEvent, right bool, err error)
	// endedBy returns the time of the plan by which the work of a message with this acknowledgement has ended.
	endedBy(x *execution, acknowledged time.Duration) time.Duration
	// mayOutliveDelivery reports whether an effect belongs to work that goes on after its delivery.
	mayOutliveDelivery(*delivery, *instance.Stop) bool
	// beginClean runs before the clean deliveries of a plan, so that the kit can time their work.
	beginClean(context.Context, *execution) error
	// awaitCleanEvent waits for the work of one event in a clean story.
	awaitCleanEvent(context.Context, *execution) error
	// endLeakedTransaction kills the only worker of a plan if it still holds locks after its work.
	endLeakedTransaction(context.Context, *execution)
}

// handover passes workers on from plan to plan.
type handover interface {
	// negligibleStart is the time up to which the start of a process is too quick to be worth avoiding.
	negligibleStart() time.Duration
	// keepsToItsPlan reports whether a worker leaves the messages of other plans in its lane alone.
	keepsToItsPlan() bool
	// releaseFirst takes the worker that has set up a lane, before the data of that lane is saved.
	releaseFirst(context.Context, *consumer) error
	// tryRestore finds out whether a worker survives a restore of the data.
	tryRestore(context.Context) error

	// prepare deals with the idle workers before the data is restored for a plan.
	prepare(context.Context, *execution) error
	// watchJobs is called for each consumer that joins a plan, before its code can run there.
	watchJobs(ctx context.Context, x *execution, c *consumer, worker int)
	// adoptIdle is called once the plan has the workers that its steps name.
	adoptIdle(context.Context, *execution) error
	// survivesLostConnection reports whether a later plan may get a consumer whose handler has lost a connection.
	survivesLostConnection(*consumer) bool
	// idleUntilNextPlan keeps a consumer from doing anything until the next plan. It returns false if that is impossible.
	idleUntilNextPlan(context.Context, *execution, *consumer) bool
}

// exploration adapts the scenes and the search of schedules.
type exploration interface {
	// playUsualScenes looks for the usual bugs before the lease and the window are measured, if that takes minutes.
	playUsualScenes(context.Context, *playscenes.Series) (*checker.Report, error)
	// scenes adds to those of the workload.
	scenes(batches [][]playscenes.Scene) [][]playscenes.Scene
	// reportNoLease is called if a crashed delivery leaves no claim.
	reportNoLease()

	// prepareSearch tries the shortcuts that only a search repays.
	prepareSearch(context.Context) error
	// races adapts those of the workload.
	races(context.Context) ([]race, error)
	// leavesProcessorsIdle reports whether a schedule mostly waits, so that several lanes pay.
	leavesProcessorsIdle() bool
	// hasSlowSchedules is [search.Search.Slow].
	hasSlowSchedules() bool
	// reducerFor returns what lets the search skip equivalent schedules. It returns nil if the racers can affect each other in
	// other ways than by their own requests.
	reducerFor(x *execution, racers []*delivery) *search.Reducer
}

func (s *suite) setWork() {
	s.work = immediateWork{s}
	if s.Config.DeferredWork > 0 {
		s.work = deferredWork{s}
		s.workers.fetch = true
	}
}
