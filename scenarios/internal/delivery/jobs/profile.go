package jobs

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// Profile is what idle workers and clean jobs have shown.
type Profile struct {
	// Takes is how long the work of a clean message takes after its acknowledgement.
	Takes time.Duration

	rig  *rig.Rig
	test Test

	polls        sync.Map // by kind of request: a *poll
	jobKinds     kindSet
	handlerKinds kindSet
	// pollsArePortless says that only processes without a port poll.
	pollsArePortless atomic.Bool
	// runApart says that the handler's requests come from another process than the polls. The origin of a request then tells
	// whose it is, and not its kind. Behind a front proxy or a pooler, the origin tells nothing.
	runApart atomic.Bool

	outlastsCutOff atomic.Bool // a web process has kept trying after it was cut off from its servers
	areSlow        atomic.Bool // after a fault, a job has needed more time than DeferredWork
	retryLate      atomic.Bool // a control run has seen that, too; unlike areSlow, it replaces no patient run
	waitedInVain   atomic.Bool // a job has stayed undone for as long as a slow sweeper takes
	areUnaged      atomic.Bool // a job has stayed undone, and ageing cannot show that it always will
	maySitIdle     atomic.Bool // a new worker has not asked for jobs

	// mu guards the next fields, and the state of each Tracker and Worker.
	mu           sync.Mutex
	idle         map[exchange]bool // what an idle worker asks and hears
	heartbeats   map[exchange]bool // see [withoutCounts]
	firstPopper  map[string]int    // by key of Redis: the first worker that has waited there
	queues       map[string]bool   // the keys at which both idle workers have waited
	stops        []stop            // that each clean job has, and then those of a duplicate's job
	stopsPerJob  int               // how many of them belong to the first job
	afterFailure []stop            // of a job whose work has failed, each kind once
	takeover     []stop            // of a worker that takes up a crashed job, each kind once
	mostRepeats  int               // of one kind of stop
	longestWork  time.Duration     // between two stops
	// claim is the poll that finds a job as soon as that is stored. It is empty if the workers have no such poll.
	claim string

	// Only the goroutine of the test writes the rest.
	groups         streamGroups
	recovery       string        // the steps after which a sweep finishes a delivery; empty: none does
	firstWithLease int           // the stop at which the kit has measured the lease
	crashStop      int           // the stop at which a job crashes before a takeover
	lease          time.Duration // after which the job of a crashed worker is done; 0: at once, or never
	// sweepsAtStart says that a worker sweeps when it starts, and later too rarely to wait for it in each plan.
	sweepsAtStart   bool
	effectsDiffered bool // between two clean jobs
	timedEvents     int  // whose job has got all of its time; see [Tracker.AwaitCleanEvent]
}

// NewProfile returns a profile that knows nothing yet.
func NewProfile(r *rig.Rig, test Test) *Profile {
	return &Profile{
		rig:         r,
		test:        test,
		idle:        map[exchange]bool{},
		heartbeats:  map[exchange]bool{},
		firstPopper: map[string]int{},
		queues:      map[string]bool{},
		groups:      streamGroups{acksLate: map[string]bool{}},
	}
}

// exchange is a kind of request with the summary of its reply.
type exchange struct{ kind, reply string }

// stop is a request or an effect of a job.
type stop struct {
	kind              string
	name              string // for the title of a scene
	isEffect          bool
	isCall, isRelayed bool // see [instance.Stop]
	isOnKitsClient    bool
	mayWrite          bool
	namesWatchedKey   bool
	inTransaction     bool
	foundNothing      bool                   // by its reply
	errors            []instance.ServerError // with which a server can fail it
	whyNoTimeout      string
	isPrompt          bool          // no request of this kind has missed the job before
	after             time.Duration // the stop before it
}

// effectPrefix begins the kind of an effect, which keeps it apart from the kinds of requests.
const effectPrefix = "effect "

func countOf(stops []stop, kind string) (n int) {
	for _, s := range stops {
		if s.kind == kind {
			n++
		}
	}
	return n
}

// kindSet has kinds of requests. It is safe for concurrent use.
type kindSet struct{ kinds sync.Map }

func (s *kindSet) add(kind string) { s.kinds.Store(kind, true) }

func (s *kindSet) has(kind string) bool {
	_, found := s.kinds.Load(kind)
	return found
}

// deferredWork is the time that the test gives a job. It is zero if the test has no jobs.
func (p *Profile) deferredWork() time.Duration { return p.rig.Config.DeferredWork }

func (p *Profile) hasJobs() bool { return p.deferredWork() > 0 }

// hasEvents reports whether the messages are events about one thing. Their jobs differ, so a count of stops says nothing.
func (p *Profile) hasEvents() bool { return len(p.rig.Config.Events) > 0 }

func (p *Profile) ages() bool { return p.test.WhyNotAged() == "" }

// isClaim reports whether jobs begin with this kind of request. The caller holds mu.
func (p *Profile) isClaim(kind string) bool { return len(p.stops) > 0 && kind == p.stops[0].kind }

// KnowsClaim reports whether a poll can show that no job is left.
func (p *Profile) KnowsClaim() bool {
	return rig.Locked(&p.mu, func() bool { return p.claim != "" })
}

// HasEffect reports whether a job makes the effect, and not the handler.
func (p *Profile) HasEffect(name string) bool {
	return rig.Locked(&p.mu, func() bool { return countOf(p.stops, effectPrefix+name) > 0 })
}

// AreWaitedFor reports whether a plan spends most of its time waiting for polls, or for the work of a job.
func (p *Profile) AreWaitedFor() bool {
	const longWait = 150 * time.Millisecond
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hasJobs() && max(p.pollIntervals()[p.claim], p.Takes) > longWait
}

// CanKeepWorkers reports whether the job workers are real processes, whose requests the kit can hold between two plans.
func (p *Profile) CanKeepWorkers() bool {
	return p.hasJobs() && p.test.StartsProcesses() && p.rig.Upstream != ""
}

// RunApart reports whether the jobs run in another process than the handler.
func (p *Profile) RunApart() bool { return p.runApart.Load() }

// WaitAtQueue reports whether that other process blocks at a queue, so that it takes each job at once.
func (p *Profile) WaitAtQueue() bool {
	return p.RunApart() && rig.Locked(&p.mu, func() bool { return len(p.queues) > 0 })
}
