package handlertest

import (
	"context"
	"math"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// workload is what the code under test works on: independent messages, or events about one thing.
type workload interface {
	learner
	planner
	referee
}

// learner gets to know the code. Its method learn comes first.
type learner interface {
	// learn fills in the [profile].
	learn(context.Context) error
	// surveyStory looks for times in the data while deliver runs the story.
	surveyStory(ctx context.Context, x *execution, deliver func() error) error
	// findClaim finds out whether a crashed worker leaves a claim, and where it has one.
	findClaim(context.Context) error
	// learnOldData finds out what the code does after a long time, and so measures the dedup window.
	learnOldData(context.Context) error
}

// planner is the source of plans.
type planner interface {
	scenes() sceneSet
	// cleanPaths returns the path of each new message.
	cleanPaths() []path
	// stalls returns plans that together stall a worker at each place where it has a claim. Events have none.
	stalls() []*plan.Plan
	races(context.Context) ([]race, error)
	// nameOfPair names the messages of two racers.
	nameOfPair(first, second int) string
	// drawStart returns the workers, the messages and the first steps of a random plan.
	drawStart(*rapid.T) *plan.Plan
}

// referee knows what the result of a plan has to be.
type referee interface {
	// prepareOracle makes the clean deliveries for plans with so many messages. It runs before the plan, because they need the
	// data to themselves.
	prepareOracle(ctx context.Context, messages int) error
	// cleanResult delivers messages in an order without faults, and returns the watched data. The plan has n
	// messages; see [rig.Clean].
	cleanResult(ctx context.Context, x *execution, n int, order []int, pause time.Duration) (observe.Result, error)
	// result compares the data with that of clean deliveries.
	result(context.Context, *execution) (events []deliverylog.Event, right bool, err error)
	// orderOfCheck is the order in which n finished messages come once more.
	orderOfCheck(n int) []int
	// usualRequests are those of a clean delivery of the message.
	usualRequests(message int) []request
}

// input is what the kit knows of a workload before it has run any code.
type input struct {
	mostMessages  int  // in one plan
	isOrdered     bool // the sender holds a message back until those before it are acknowledged
	eachHasEffect bool // otherwise only the common result of all messages counts

	orders     [][]int // in which the events may come, the listed one first; nil: the messages are independent
	cleanTitle string  // of the scene without faults
}

func (s *suite) setWorkload() {
	s.workload = messageWorkload{s}
	s.input = input{mostMessages: math.MaxInt, eachHasEffect: true, cleanTitle: "nothing went wrong"}
	if events := s.Config.Events; len(events) > 0 {
		s.workload = &eventWorkload{suite: s}
		s.input = input{
			mostMessages: len(events),
			isOrdered:    s.Config.KeepsOrder,
			orders:       s.ordersOfEvents(),
			cleanTitle:   "the events came as listed",
		}
	}
}
