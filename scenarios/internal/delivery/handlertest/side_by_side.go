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

// This file is for a request that comes while its delivery waits for another one. A kind that keeps coming, and is no part of
// the work's own sequence, is a heartbeat or a poll. Another one that new messages, duplicates or takeovers have is sent side by
// side, as from an errgroup, and gets a place in the schedule.

// gatherFor is how long no further request must come before the kit puts those of one delivery in order.
const gatherFor = 10 * time.Millisecond

// concurrency is what the kit knows about the goroutines of a delivery. The maps have kinds of requests.
type concurrency struct {
	following                              sync.Map // a score: the work's own requests mostly come right after a reply
	usual, together, periodic              sync.Map
	sleepsAt, locksAt                      sync.Map     // by [delivery.place]
	learned                                atomic.Int64 // grows with together, periodic and sleepsAt
	knowsUsual, hasPeriodic, sendsTogether atomic.Bool
}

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
	c, kind := &d.of.suite.goroutines, statement.Kind(a.Request)
	d.of.suite.lookups.note(a.Request)
	switch learns := !c.knowsUsual.Load(); {
	case learns && a.WaitsAt == nil && d.step.Fault != plan.Stall:
		c.usual.Store(kind, true)
		tallyOf(&c.following, kind).count.Add(map[bool]int64{true: 1, false: -2}[a.Follows])
		return instance.Unclear
	case has(&c.periodic, kind):
		return instance.Periodic
	case a.WaitsAt == nil || a.Role == proxy.Rollback:
		return instance.Unclear
	case !learns && a.Role != proxy.Prepare && d.isAlone() && d.keepsSending(kind, a.WaitsAt) && tallyOf(&c.following, kind).count.Load() < 3:
		c.learn(&c.periodic, kind)
		c.hasPeriodic.Store(true)
		return instance.Periodic
	case has(&c.usual, kind):
		return instance.Sibling
	}
	return instance.Unclear
}

type tally struct {
	since time.Time
	count atomic.Int64
}

func tallyOf[K comparable](all *sync.Map, key K) *tally {
	t, _ := all.LoadOrStore(key, &tally{since: time.Now()})
	return t.(*tally)
}

// keepsSending counts a request that comes while the delivery stands still. Those of an errgroup come in a shorter time.
func (d *delivery) keepsSending(kind string, at *instance.Stop) bool {
	const times, lasting = 3, 200 * time.Millisecond
	type place struct {
		kind string
		at   *instance.Stop
	}
	t := tallyOf(&d.arrivals, place{kind, at})
	return t.count.Add(1) >= times && (time.Since(t.since) >= lasting || !has(&d.of.suite.goroutines.usual, kind))
}

// isAlone reports whether each request of the process is this delivery's.
func (d *delivery) isAlone() bool { return !d.step.Shared && !d.of.suite.workers.isOneProcess }

// gather waits for the other requests that stepwise deliveries send side by side. It reports whether it has waited.
func (x *execution) gather(ctx context.Context) (waited bool) {
	c := &x.suite.goroutines
	waiting := func() (all []*instance.Stop) {
		for _, d := range x.running() {
			if stops := d.Steps(); len(stops) > 1 || len(stops) == 1 && has(&c.together, kindOfStop(stops[0])) {
				all = append(all, stops...)
			}
		}
		return all
	}
	for now := waiting(); len(now) > 0 && !slices.Equal(now, x.gathered) && ctx.Err() == nil; now = waiting() {
		for _, s := range now {
			c.learn(&c.together, kindOfStop(s))
		}
		x.gathered, waited = now, true
		c.sendsTogether.Store(true)
		timeout.Pause(ctx, gatherFor)
	}
	return waited
}
