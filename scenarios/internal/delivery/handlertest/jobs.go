package handlertest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file follows what a worker does beside its deliveries. A request with a reply that an idle worker gets, too, is a poll. Each
// other one belongs to a job, which the log shows and a plan can break. The mutex of [jobProfile] guards all of it.

// firstJob keeps the numbers of jobs in a log apart from those of deliveries.
const firstJob = 1001

// loggedRepeats bounds how often the log shows one request with one reply. After that it is a heartbeat, and no progress.
const loggedRepeats = 3

// jobWorkload is another workload whose deliveries store jobs.
type jobWorkload struct {
	workload
	*suite
}

func (s jobWorkload) needs() traits {
	t := s.workload.needs()
	t.defersWork, t.fetches = true, true
	return t
}

func (s jobWorkload) started(ctx context.Context, x *execution, c *consumer, worker int) {
	x.followJobs(ctx, c, worker)
	c.serves.Store(x)
}

func (s jobWorkload) returned(d *delivery) {
	if !s.jobs.pollsRarely() || slices.ContainsFunc(d.Trace(), search.MayHaveWritten) {
		d.of.stir()
	}
}

// background is one consumer's own work in one plan.
type background struct {
	*instance.Call
	of       *execution
	consumer *consumer
	worker   int
	isAtWork atomic.Bool // since the workers were last at rest
	isAged   atomic.Bool // time has passed since its last request for a job

	jobs      map[int]int // their numbers in the log, by message
	latest    int         // the message of its last job
	movedAt   time.Time
	heldAt    time.Time // by [execution.freeze]
	stalledAt time.Time
	loggedAt  time.Time // the beginning of its last job
	arrived   map[*instance.Stop]time.Time
	polled    map[string]time.Time // by kind: when the last poll arrived
	sent      map[string]time.Time // the same for all requests
	failedAt  time.Time            // a job, which it may still hold
	// A job has failed after its stall, and has then sent a request, so it does not simply retry its effect.
	failedLate, hasGivenUp bool
	goesFirst              bool // see [background.yields]

	repeats map[exchange]int
	inJob   map[int]bool // by connection: its transaction has more than polls
	outage  string       // that may have left broken connections; empty: there was none
}

func (b *background) hasFailed() bool { return !b.failedAt.IsZero() }

// jobState is what all backgrounds of a plan share.
type jobState struct {
	backgrounds   []*background
	jobs          int
	passed        []jobStop  // by the jobs so far
	agedAt        int        // how many of them came before time first passed
	stirredAt     time.Time  // when something last happened that may give a worker a job
	isFrozen      bool       // see [execution.freeze]
	ownersSend    kindFilter // although they are frozen
	isSwept       bool       // no time has passed since the workers were last at rest
	breaksClaim   bool       // the plan has a fault at the first stop of a job
	ranAgain      bool       // see [jobWorkload.settle]
	skipsStart    bool       // see [jobWait.age]
	areJobsDone   bool       // at the last look, and no delivery has begun since
	hasLooked     bool       // at the jobs at all
	areJobsTaken  bool       // their results are there, so no poll is worth a wait
	hasKeptWorker bool       // from an earlier plan
}

// exchange is a kind of request with its reply.
type exchange struct{ kind, reply string }

// followJobs gives a consumer its background: a new one before its code runs, and a kept one before its requests go on.
func (x *execution) followJobs(ctx context.Context, c *consumer, worker int) {
	b := &background{
		of: x, consumer: c, worker: worker, jobs: map[int]int{}, latest: 1, arrived: map[*instance.Stop]time.Time{}, polled: map[string]time.Time{},
		sent: map[string]time.Time{}, repeats: map[exchange]int{}, inJob: map[int]bool{},
	}
	known := &x.suite.jobs
	known.mu.Lock() // a request may come before Go has returned
	defer known.mu.Unlock()
	x.backgrounds, x.stirredAt = append(x.backgrounds, b), time.Now()
	if before := c.background.Load(); before != nil {
		b.Call, b.arrived, x.hasKeptWorker = before.Call, before.arrived, true
		x.Group.Adopt(b.Call)
		c.background.Store(b)
		c.isBetweenPlans.Store(false)
		return
	}
	c.background.Store(b)
	script := instance.Script{
		Background: func(r *proxy.Request, origin instance.Origin, isFree bool) bool {
			return c.background.Load().takes(r, origin, isFree)
		},
		Log:        func(e instance.Event) { c.background.Load().logStop(e) },
		Concurrent: true, Decide: c.decideInJob, Lasts: x.suite.outage(),
	}
	b.Call = x.Group.Go(ctx, c.Instance, script, func(context.Context, *instance.Call) error {
		<-c.Env.Alive.Done()
		return nil
	})
}

// takes is [instance.Script.Background]. Nobody knows yet whose transaction a BEGIN opens, and it changes nothing.
func (b *background) takes(r *proxy.Request, origin instance.Origin, deliveryIsFree bool) bool {
	s, kind := b.of.suite, statement.Kind(r)
	isPoll := s.jobs.isPoll(r) || !b.consumer.hasPolled.Load() && has(&s.jobs.polls, kind)
	if origin == instance.NotPortless && s.jobs.pollApart.Load() {
		s.jobs.runApart.Store(true)
	}
	switch {
	case r.Role == proxy.Begin || r.Role == proxy.Rollback && r.InTransaction:
		return true
	case origin != instance.UnknownOrigin && s.jobs.runApart.Load():
		return origin == instance.Portless
	case isPoll && r.Role != proxy.Commit && b.of.namedBy(r) == 0:
		return true
	case has(&s.jobs.ofHandler, kind) && (deliveryIsFree || !has(&s.jobs.kinds, kind)):
		return false
	case b.isAtWork.Load() || has(&s.jobs.kinds, kind) && b.of.purpose != learningJobs:
		return true
	}
	s.jobs.ofHandler.Store(kind, true)
	return false
}

// namedBy returns the message whose id a request carries; 0: none.
func (x *execution) namedBy(r *proxy.Request) int {
	for k, m := range x.messages.All {
		if slices.ContainsFunc(envelope.OnWire(m.ID), func(id []byte) bool { return r.Index(id) >= 0 }) {
			return k + 1
		}
	}
	if thing := x.messages.Thing; thing != "" && slices.ContainsFunc(envelope.OnWire(thing), func(id []byte) bool { return r.Index(id) >= 0 }) {
		return 1
	}
	return 0
}

// kindOfJobStop is empty for a stop that no plan names.
func kindOfJobStop(stop *instance.Stop) string {
	switch r := stop.Request; {
	case r == nil && stop.Point == plan.BeforeEffect && (stop.Name != "" || !stop.Remote):
		return "effect " + stop.Name
	case r == nil || stop.Number == 0 || r.Role == proxy.Begin || r.Role == proxy.Rollback:
		return ""
	case stop.IsIncidental && stop.Origin == instance.Portless: // each thread of the worker asks once
		return ""
	}
	return statement.Kind(stop.Request)
}

// decide returns the fault of a delivery whose step names this stop of a job.
func (b *background) decide(stop *instance.Stop) plan.Fault {
	x, known, kind := b.of, &b.of.suite.jobs, kindOfJobStop(stop)
	armed := x.armed()
	for before := -1; stop.Request != nil && len(armed) > before; armed = x.armed() { // a delivery may begin meanwhile
		before = len(armed)
		b.holdBack(stop.Request)
	}
	b.awaitAnswer(stop, armed)
	b.awaitCleanDelivery(stop)
	if stop.Request != nil && !stop.Request.InTransaction {
		x.snapshots.Load().take()
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	if stop.Request != nil {
		b.arrived[stop] = time.Now()
	}
	if stop.Request != nil && x.purpose == learningPolls { // one that blocks may never end
		found, _ := known.polls.LoadOrStore(statement.Kind(stop.Request), &poll{blocks: statement.MayBlock(stop.Request)})
		found.(*poll).texts.Store(stop.Request.Text, true)
		found.(*poll).mayBeOfServer.CompareAndSwap(false, stop.Origin != instance.Portless)
		known.notePop(stop.Request, b.worker)
	}
	f := plan.NoFault
	for _, d := range armed {
		if kind != "" && f == plan.NoFault && b.isAt(stop, d.step.Request) && x.CanInject(d.step.Fault, stop) && d.fire() {
			f = d.step.Fault
			stop.Aim(&d.step)
		}
	}
	if f == plan.Stall {
		b.stalledAt = time.Now()
	} else if f != plan.NoFault {
		b.failedAt = time.Now()
		b.goesFirst = f == plan.ServerError || f == plan.EffectRequestLost
	}
	if stop.Request == nil && kind != "" {
		b.pass(jobStop{kind: kind, name: effectCalled(stop.Name), isEffect: true})
	}
	return f
}

// awaitAnswer delays the crash of a job until the handler in the same worker has answered. Otherwise chance would decide whether the
// message comes again, and stores a second job.
func (b *background) awaitAnswer(stop *instance.Stop, armed []*delivery) {
	x := b.of
	for _, d := range armed {
		if d.step.Fault != plan.Crash || d.consumer != b.consumer || !rig.Locked(&x.suite.jobs.mu, func() bool { return b.isAt(stop, d.step.Request) }) {
			continue
		}
		select {
		case <-d.Done():
		case <-time.After(x.Group.Patience): // it may wait for its job
		}
	}
}

// awaitCleanDelivery lets no job overtake its handler while the oracle learns. If that race is the bug, the oracle would take its
// result for the right one.
func (b *background) awaitCleanDelivery(stop *instance.Stop) {
	x := b.of
	if !x.teachesOracle.Load() || stop.Origin != instance.Portless || !x.suite.jobs.runApart.Load() {
		return
	}
	for _, d := range x.running() {
		select {
		case <-d.Done():
		case <-time.After(d.began() + x.Group.Patience - x.Now()): // it may wait for its job
		}
	}
}

func effectCalled(name string) string {
	if name == "" {
		return "its effect"
	}
	return "its effect " + name
}

// isAt reports whether a stop has this number, among those of clean jobs and then those of a takeover. One that may as well be a poll has
// to come after all others.
func (b *background) isAt(stop *instance.Stop, number int) bool {
	known, way, passed := &b.of.suite.jobs, b.of.suite.jobs.stops, b.of.passed
	if number > len(way) && b.of.agedAt > 0 {
		number, way, passed = number-len(way), known.takeover, passed[b.of.agedAt:]
	}
	if number < 1 || number > len(way) {
		return false
	}
	way = way[:number]
	last := way[number-1]
	if stop.Request != nil && known.isPrivatePop(stop.Request) {
		return false
	}
	if kindOfJobStop(stop) != last.kind || countOf(passed, last.kind) != countOf(way, last.kind)-1 {
		return false
	}
	if _, mayBePoll := known.polls.Load(last.kind); !mayBePoll || len(way) == 1 {
		return true
	}
	isInJob := len(b.jobs) > 0 && (stop.Request.Role != proxy.Commit || b.inJob[stop.Request.Connection])
	return isInJob && !slices.ContainsFunc(way[:len(way)-1], func(s jobStop) bool { return countOf(passed, s.kind) < countOf(way[:len(way)-1], s.kind) })
}

func countOf(stops []jobStop, kind string) (n int) {
	for _, s := range stops {
		if s.kind == kind {
			n++
		}
	}
	return n
}

// armed returns the deliveries whose fault waits for a job.
func (x *execution) armed() []*delivery {
	return slices.DeleteFunc(x.begun(), func(d *delivery) bool {
		return d.step.Point != plan.InJob || rig.Locked(&d.mu, func() bool { return d.fired })
	})
}

func (d *delivery) fire() (isFirst bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	isFirst, d.fired = !d.fired, true
	return isFirst
}

// yields reports whether a claim has to wait, because another worker still handles the error of a job. By taking that job first, it
// would hide what the other one does with it. After the other faults, the workers race.
func (b *background) yields(r *proxy.Request) bool {
	known, kind := &b.of.suite.jobs, statement.Kind(r)
	known.mu.Lock()
	defer known.mu.Unlock()
	return known.isClaim(kind) && slices.ContainsFunc(b.of.backgrounds, func(other *background) bool {
		return other != b && other.goesFirst && other.mayRetry() && other.sent[kind].Before(other.failedAt)
	})
}

// holdBack delays a request while the data is aged. It also delays a poll while a job is stored, if the plan needs the next poll to be
// the claim.
func (b *background) holdBack(r *proxy.Request) {
	x, known := b.of, &b.of.suite.jobs
	_, isPoll := known.polls.Load(statement.Kind(r))
	isStoring := func() bool {
		return slices.ContainsFunc(x.running(), func(d *delivery) bool {
			return (x.purpose == learningJobs || d.step.Point == plan.InJob) && d.Stop() == nil
		})
	}
	waitsForJob := statement.MayBlock(r) && !rig.Locked(&known.mu, func() bool { return known.isPrivatePop(r) })
	comesFirst := func() bool { return x.breaksClaim && waitsForJob && len(x.begun()) == 0 } // it would be at the server already
	isFrozen := func() bool {
		known.mu.Lock()
		defer known.mu.Unlock()
		if r.InTransaction || !x.isFrozen || b.hasFailed() && x.ownersSend(statement.Kind(r)) {
			return false
		}
		b.heldAt = time.Now()
		return true
	}
	isPoll = isPoll && r.Role != proxy.Begin && r.Role != proxy.Rollback
	instance := rig.Locked(&known.mu, func() *instance.Instance { return b.Instance })
	for began := time.Now(); !instance.IsDead() && (isFrozen() || b.yields(r) || isPoll && isStoring() && time.Since(began) < x.Group.Patience || comesFirst()); {
		if timeout.Pause(instance.Env.Alive, time.Millisecond); comesFirst() {
			began = time.Now()
		}
	}
}
