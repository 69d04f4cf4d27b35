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
// The rest of the package does not ask which of the two it has.
type work interface {
	completion
	handover
	exploration
}

// completion knows when the work of a message has ended.
type completion interface {
	// result waits for the work of the acknowledged messages, and compares the data with that of clean deliveries.
	result(context.Context, *execution) (events []model.DeliveryEvent, right bool, err error)
	// endedBy returns the time of the plan by which the work of a message with this acknowledgement has ended.
	endedBy(x *execution, acknowledged time.Duration) time.Duration
	// mayOutliveDelivery reports whether an effect belongs to work that goes on after its delivery.
	mayOutliveDelivery(*delivery, *instance.Stop) bool

	// beginClean runs before the clean deliveries of a plan, and awaitCleanEvent after each event of a clean story.
	beginClean(context.Context, *execution) error
	awaitCleanEvent(context.Context, *execution) error
	// endLeakedTransaction frees the data of a plan with one worker whose work has ended.
	endLeakedTransaction(context.Context, *execution)
}

// handover passes workers on from plan to plan.
type handover interface {
	// negligibleStart is the longest start of a process that is not worth saving.
	negligibleStart() time.Duration
	// keepsToItsPlan reports whether a worker leaves the messages of other plans in its lane alone.
	keepsToItsPlan() bool
	// releaseFirst takes the worker that has set up a lane, before the data of that lane is saved.
	releaseFirst(context.Context, *consumer) error
	// tryRestore finds out whether a worker survives a restore of the data.
	tryRestore(context.Context) error

	// The next five methods run in each plan, in this order. prepare runs before the data is restored.
	prepare(context.Context, *execution) error
	follow(ctx context.Context, x *execution, c *consumer, worker int)
	adoptIdle(context.Context, *execution) error
	survivesLostConnection(*consumer) bool
	// leavesIdle reports whether a consumer will do nothing until the next plan.
	leavesIdle(context.Context, *execution, *consumer) bool
}

// exploration adapts the scenes and the search of schedules.
type exploration interface {
	// playUsualScenes looks for the usual bugs before the lease and the window are measured, if that takes minutes.
	playUsualScenes(context.Context, *playscenes.Series) (*checker.Report, error)
	// scenes adds to those of the workload.
	scenes(batches [][]playscenes.Scene) [][]playscenes.Scene
	// observeNoLease is called if a crashed delivery leaves no claim.
	observeNoLease()

	prepareSearch(context.Context) error
	races(context.Context) ([]race, error)
	// leavesProcessorsIdle reports whether a schedule mostly waits, so that several lanes pay.
	leavesProcessorsIdle() bool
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
