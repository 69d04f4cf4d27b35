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

// workload is what the code under test works on: independent messages, or events about one thing.
type workload interface {
	learner
	planner
	observer
}

// learner gets to know the code, in this order.
type learner interface {
	learnWatches(context.Context) error
	// learn fills in the [profile].
	learn(context.Context) error
	findClaim(context.Context) error
	measureWindow(context.Context) (observe.Span, error)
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

// traits say what the executor may assume. The zero value is for a handler of independent messages.
type traits struct {
	// isStory says that each plan has the same events, and that only their common result counts.
	isStory bool
	// defersWork says that a worker may write at any time, so no plan can simply hand it on to another one.
	defersWork bool
	// fetches says that workers fetch their work. Plans then wait much, need clean data, and may take another course
	// when they are repeated.
	fetches bool
}

func (s *suite) setWorkload() {
	s.isStory = len(s.Config.Events) > 0
	s.defersWork = s.Config.DeferredWork > 0
	s.fetches = s.defersWork

	s.workload = messageWorkload{s}
	if s.isStory {
		s.workload = &eventWorkload{messageWorkload: messageWorkload{s}}
	}
}
