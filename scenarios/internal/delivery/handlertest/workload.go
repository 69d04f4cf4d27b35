package handlertest

import (
	"context"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// workload is what the code under test works on: independent messages, or events about one thing. Jobs and a consume
// loop each wrap another workload.
type workload interface {
	learner
	planner
	observer
	needs() traits
	// describe notes what a pass of this workload leaves out.
	describe()
}

// learner gets to know the code, in this order.
type learner interface {
	prepare(context.Context) error
	learnWatches(context.Context) error
	// learn fills in the [profile].
	learn(context.Context) error
	findClaim(context.Context) error
	tryLater(context.Context) error
	measureWindow(context.Context) (observe.Span, error)
	// measureOwnTimes runs last, if the data can be aged.
	measureOwnTimes(context.Context) error
}

// planner is the source of plans.
type planner interface {
	firstScene() playscenes.Scene
	scenes() [][]playscenes.Scene
	lateDuplicate(title string, after time.Duration) playscenes.Scene
	races(context.Context) ([]race, error)
	// drawStart returns the workers, the messages and the first steps of a random plan.
	drawStart(*rapid.T) *plan.Plan
}

// observer follows one plan.
type observer interface {
	// started sees a new consumer before its code runs.
	started(ctx context.Context, x *execution, c *consumer, worker int)
	returned(*delivery)
	// settle looks at the result until the work that may follow an acknowledgement is done.
	settle(ctx context.Context, x *execution, look func() (progress, error)) error
	// cleanResult is [rig.Clean] in a plan without steps.
	cleanResult(ctx context.Context, x *execution, n int, order []int, pause time.Duration) (observe.Result, error)
	// result compares the data with that of clean deliveries.
	result(context.Context, *execution) (events []model.DeliveryEvent, right bool, err error)
	// hasEffects reports whether each due message has had the effects that a clean delivery announces.
	hasEffects(context.Context, *execution) (bool, error)
	usualRequests(message int) []request
	// isOwnEffect reports whether several messages have this effect, each for itself.
	isOwnEffect(name string) bool
}

// traits say what the executor may assume. The zero value is for independent messages.
type traits struct {
	// isStory says that each plan has the same messages, and that only their common result counts.
	isStory bool
	// defersWork says that a worker may write at any time, so no plan can hand it on to another one.
	defersWork bool
	// fetches says that workers fetch their work. Plans then wait much, need clean data, and may take another course
	// when they are repeated.
	fetches bool
}

// setWorkload takes nil for a handler.
func (s *suite) setWorkload(loop *Loop) {
	s.loop, s.workload = loop, messageWorkload{s}
	if len(s.Config.Events) > 0 {
		s.workload = &eventWorkload{messageWorkload: messageWorkload{s}}
	}
	if s.Config.DeferredWork > 0 {
		s.workload = jobWorkload{s.workload, s}
	}
	if loop != nil {
		s.workload = loopWorkload{s.workload, s}
		s.Profile, s.Sender.Body, loop.isSearched = loop.Profile, loop.Body, false
	}
	s.traits = s.workload.needs()
}
