package looptest

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// suite tests one loop. It implements [rig.Entry].
type suite struct {
	*rig.Rig
	bodyHasID bool
	hasOneKey bool // the test gives all messages the same key, so a partition orders them
	kinds     map[plan.Fault]faultKind
	withholds bool         // see [Withholding]
	offsets   atomic.Int64 // how many offsets the plans have taken, see [suite.takeOffsets]

	isLearned bool   // the first plan has passed, so the loop reads from the broker of the test
	watch     *watch // nil: the test has no watching query

	cleanDelivery
	loopTraits
	brokerTraits
	timing
	seenOnce
	branches      []path
	earlyRequests map[earlyRequest]bool
	brokerStops   brokerStops
	readers       readers
	whyNoTimeout  sync.Map // by the kind of a request; see [instance.Stop.WhyNoTimeout]
}

// cleanDelivery is what the loop does for a message when nothing fails. The first plan shows it.
type cleanDelivery struct {
	effects []string // the names of the effects that every message has
	outputs outputs
	// timePerMessage is an upper bound, because it includes the start and the end of the loop.
	timePerMessage time.Duration

	// atomicSteps counts the transactions and the requests outside of one, for all messages of the first plan.
	atomicSteps atomic.Int64

	// Its requests to the database. The first three are copied from the first plan's [setUp].
	requests        int
	serverErrors    map[int][]instance.ServerError
	requestNames    map[int]plan.RequestName
	usualKinds      map[string]bool // see [execution.learnRequestNames]
	repeats         int             // how often a delivery repeats its first request
	writesWithoutID map[string]int  // how often each message has a write without its id, by [statement.Kind]
}

// loopTraits are the properties of a loop that change how its plans run.
type loopTraits struct {
	sharesOffsets bool // see [suite.detectSharedOffsets]
	// isSerial says that the broker hands out one message after the other. Plans on the same data would overlap more.
	isSerial        bool
	buffersMessages bool // the loop leaves messages waiting until it ends, as a batch without a timer does
	skipsPoison     bool // the loop drops a message that fails for ever, and the team wants that
}

// brokerTraits is what [execution.learnBroker] finds.
type brokerTraits struct {
	deliveryLimit      int      // see [deliveryLimiter]
	choosesStartOffset bool     // see [offsetChooser]
	brokerNeverDoes    []string // see [simplifiedBroker]
	brokerLease        string   // see [adapters.Broker]
}

// seenOnce is what the loop has done at least once, in any plan.
type seenOnce struct {
	commits          atomic.Bool
	makesDeadLetters atomic.Bool
	sendsHTTP        atomic.Bool // it has sent an effect to a provider
	announcesEffects atomic.Bool // it has made an effect through its message
	stopsAtEffects   atomic.Bool // it has made an effect at which the kit can stop it
	reachesEffect    atomic.Bool // see [suite.needAtEffect]
	usesKitsClient   atomic.Bool // see [instance.Stop.IsOnKitsClient]
	namesTables      atomic.Bool // it has written a watched table by name, and not through a trigger or a procedure
}

func newSuite(h *adapters.Harness, c *config.Config) *suite {
	s := &suite{Rig: rig.New(h, c, plan.Loop), kinds: kindsOf(h.Loop)}
	s.earlyRequests = map[earlyRequest]bool{}
	s.repeats = maxCountedRepeats
	s.PlansAtOnce = parallelPlans(h, c)
	s.PlansHavePools = true
	s.brokerStops.byTitle = map[string]brokerStop{}
	if s.Watches() {
		s.watch = &watch{}
	}
	if c.MessageBody == nil {
		s.Sender.Body = func(m adapters.Message) []byte { return h.Loop.BodyOf(m.ID) }
	}
	return s
}
