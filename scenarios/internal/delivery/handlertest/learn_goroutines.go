package handlertest

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file classifies a request that comes while its delivery waits for another one.
//   - A kind that keeps coming, and is no part of the work's own sequence, is periodic: a heartbeat or a poll.
//   - Any other kind that new messages, duplicates or takeovers have is sent side by side, as from an errgroup. It gets a place
//     in the schedule.

// gatherTime is how long no further request must come before the kit puts those of one delivery in order.
const gatherTime = 10 * time.Millisecond

// concurrency is what the kit knows about the goroutines of a delivery.
type concurrency struct {
	// The keys of these maps are kinds of requests.
	following sync.Map // a score that grows if the kind comes right after a reply, as the work's own requests mostly do
	usual     sync.Map // seen while the kit was learning
	together  sync.Map // sent side by side with other requests
	periodic  sync.Map

	// The keys of these maps are from [delivery.place].
	sleepsAt sync.Map // a silent worker has woken up there
	locksAt  sync.Map // a silent worker has stayed silent there

	learned       atomic.Int64 // grows with together, periodic and sleepsAt
	knowsUsual    atomic.Bool  // usual is complete
	hasPeriodic   atomic.Bool
	sendsTogether atomic.Bool
}

// The steps and the threshold of [concurrency.following].
const (
	scoreIfFollowing = 1
	scoreIfApart     = -2
	scoreOfWork      = 3 // from this score on, a kind is part of the work
)

func kindOfStop(s *instance.Stop) string {
	if s.Request == nil {
		return s.Name
	}
	return statement.Kind(s.Request)
}

func has(m *sync.Map, kind string) bool {
	_, found := m.Load(kind)
	return found
}

func (c *concurrency) learn(into *sync.Map, kind string) {
	if _, wasKnown := into.LoadOrStore(kind, true); !wasKnown {
		c.learned.Add(1)
	}
}

// classify is [instance.Script.Classify].
func (d *delivery) classify(a instance.Arrival) instance.Class {
	c := &d.execution.suite.goroutines
	kind := statement.Kind(a.Request)
	d.execution.suite.lookups.note(a.Request)
	isLearning := !c.knowsUsual.Load()
	switch {
	case isLearning && a.WaitsAt == nil && d.step.Fault != plan.Stall:
		c.usual.Store(kind, true)
		score := int64(scoreIfApart)
		if a.Follows {
			score = scoreIfFollowing
		}
		countOf(&c.following, kind).count.Add(score)
		return instance.Unclear
	case has(&c.periodic, kind):
		return instance.Periodic
	case a.WaitsAt == nil || a.Role == proxy.Rollback:
		return instance.Unclear
	case !isLearning && d.provesPeriodic(kind, a):
		c.learn(&c.periodic, kind)
		c.hasPeriodic.Store(true)
		return instance.Periodic
	case has(&c.usual, kind):
		return instance.Sibling
	}
	return instance.Unclear
}

// provesPeriodic counts a request, and reports whether its kind keeps coming without being part of the work.
func (d *delivery) provesPeriodic(kind string, a instance.Arrival) bool {
	if a.Role == proxy.Prepare || !d.hasProcessToItself() {
		return false
	}
	return d.keepsSending(kind, a.WaitsAt) && countOf(&d.execution.suite.goroutines.following, kind).count.Load() < scoreOfWork
}

// timedCount is a count with the time of its first use.
type timedCount struct {
	since time.Time
	count atomic.Int64
}

func countOf[K comparable](counts *sync.Map, key K) *timedCount {
	count, _ := counts.LoadOrStore(key, &timedCount{since: time.Now()})
	return count.(*timedCount)
}

// keepsSending counts a request that comes while the delivery stands still, and reports whether its kind has come there several
// times. For a usual kind that has to last a while, because the requests of an errgroup come in a burst.
func (d *delivery) keepsSending(kind string, at *instance.Stop) bool {
	const leastCount, leastDuration = 3, 200 * time.Millisecond
	type place struct {
		kind string
		at   *instance.Stop
	}
	arrivals := countOf(&d.arrivals, place{kind, at})
	if arrivals.count.Add(1) < leastCount {
		return false
	}
	return time.Since(arrivals.since) >= leastDuration || !has(&d.execution.suite.goroutines.usual, kind)
}

// hasProcessToItself reports whether each request of the process is this delivery's.
func (d *delivery) hasProcessToItself() bool {
	return !d.step.Shared && !d.execution.isOneProcess()
}

// gather waits for the other requests that stepwise deliveries send side by side. It reports whether it has waited.
func (x *execution) gather(ctx context.Context) (waited bool) {
	c := &x.suite.goroutines
	waiting := func() (waitingStops []*instance.Stop) {
		for _, d := range x.running() {
			stops := d.Steps()
			expectsMore := len(stops) == 1 && has(&c.together, kindOfStop(stops[0]))
			if len(stops) > 1 || expectsMore {
				waitingStops = append(waitingStops, stops...)
			}
		}
		return waitingStops
	}
	for now := waiting(); len(now) > 0 && !slices.Equal(now, x.gathered) && ctx.Err() == nil; now = waiting() {
		for _, s := range now {
			c.learn(&c.together, kindOfStop(s))
		}
		x.gathered = now
		waited = true
		c.sendsTogether.Store(true)
		timeout.Pause(ctx, gatherTime)
	}
	return waited
}
