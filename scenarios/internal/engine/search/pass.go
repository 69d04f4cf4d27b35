package search

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// explored is what the latest pass knows of a start state.
type explored struct {
	schedules, skipped int
	round              int  // how often the start state has begun again
	hasAllOrders       bool // the bound forbade no preemption
	hasAllFaults       bool // the bound forbade no fault
}

// exhausts reports whether a wider bound would play the same schedules from this start state.
func (e explored) exhausts(wider bound) bool {
	return e.hasAllOrders && (e.hasAllFaults || wider.faults == 0)
}

// pass plays all schedules within one bound.
type pass struct {
	*Search
	bound
	until   time.Time
	starts  []explored
	leftOut []bool // by start state; nil: none is
	known   known
	queued  map[uint64]bool // the branches that were ever open

	open                     [][]branch // a stack for each start state. They take turns, so that a pass that is cut short has seen them all.
	played, skipped, strayed int
	dropped                  int    // see [pass.noteMiss]
	limited                  bool   // the bound forbade a preemption in some schedule
	why                      string // the reason why the pass is incomplete
}

// run takes the results in the order in which the schedules began, so that the same violation is the first one in every run.
func (p *pass) run(ctx context.Context) (failed error) {
	type playing struct {
		*Schedule
		ended chan error
	}
	p.queued = map[uint64]bool{}
	for start, before := range p.starts {
		if p.leftOut != nil && p.leftOut[start] {
			continue
		}
		if before.exhausts(p.bound) {
			p.played += before.schedules
			p.skipped += before.skipped
			continue
		}
		p.starts[start] = explored{hasAllOrders: true, hasAllFaults: true}
		p.push(branch{start: start})
	}
	lanes := make(chan struct{}, max(p.AtOnce, 1))
	var hasFailed atomic.Bool
	for running := []playing{}; ; running = running[1:] {
		for len(running) < cap(lanes)+p.LookAhead && !hasFailed.Load() {
			if len(p.open) == 0 || !p.mayGoOn(ctx) {
				break
			}
			b := p.pop()
			if p.known.covers(b) {
				p.skipped++
				p.starts[b.start].skipped++
				continue
			}
			s := playing{newSchedule(b, p.bound), make(chan error, 1)}
			running = append(running, s)
			lanes <- struct{}{}
			go func() {
				err := p.Play(ctx, s.Schedule)
				hasFailed.CompareAndSwap(false, err != nil)
				<-lanes
				s.ended <- err
			}()
		}
		if len(running) == 0 {
			if p.dropped > p.played {
				p.why = cmp.Or(p.why, differs)
			}
			return failed
		}
		failed = cmp.Or(failed, <-running[0].ended)
		p.note(running[0].Schedule)
	}
}

func (p *pass) mayGoOn(ctx context.Context) bool {
	if ctx.Err() != nil || p.isLate() {
		p.why = cmp.Or(p.why, timeIsOver)
		return false
	}
	if p.dropped > max(fewDropped, p.played) {
		return false
	}
	return p.strayed < max(maxStrayed, p.played/10)
}

// note counts a schedule and queues its branches. Every shard plays the first schedule of a start state, to learn its branches.
func (p *pass) note(s *Schedule) {
	if s.round != p.starts[s.Start].round {
		return
	}
	if !p.interleaved {
		p.interleaved = slices.ContainsFunc(s.taken, func(m Move) bool { return !m.EndsLease && m.Call != s.taken[0].Call })
	}
	if p.titles == nil {
		p.titles = map[Name]string{}
	}
	maps.Copy(p.titles, s.titles)
	isRoot := len(s.turns) == 0
	mayBeginAgain := p.Insists && p.why == "" && s.round+1 < maxRounds
	s.tries++
	switch {
	case s.again, s.strayed != "" && s.tries < maxTries:
		p.push(s.branch)
		return
	case s.strayed != "" && mayBeginAgain:
		p.beginAgain(s.Start)
		return
	case s.strayed != "":
		p.strayed++
		p.why = s.strayed
	case !s.hasMadeAllTurns():
		s.tries--
		defer p.noteMiss(s) // on top of the new branches, because each run of it may find more
	case !isRoot || p.Shard <= 1:
		p.known.add(s)
		p.played++
		p.starts[s.Start].schedules++
	}
	if s.limited || s.strayed != "" {
		p.starts[s.Start].hasAllOrders = false
	}
	if s.faultForbidden {
		p.starts[s.Start].hasAllFaults = false
	}
	if s.limited {
		p.limited = true
	}
	for _, b := range slices.Backward(s.branches) {
		isOwn := len(b.turns) > 1 || p.owns(b) // the first turn decides
		if isOwn && p.isNew(b) {
			p.push(b)
		}
	}
}

// isNew reports whether no run has found this branch before.
func (p *pass) isNew(b branch) bool {
	key := hash(b.start, b.round, b.turns)
	wasQueued := p.queued[key]
	p.queued[key] = true
	return !wasQueued
}

// beginAgain forgets the schedules of a start state, also those that still run.
func (p *pass) beginAgain(start int) {
	known := p.starts[start]
	p.played -= known.schedules
	p.skipped -= known.skipped
	p.starts[start] = explored{hasAllOrders: true, hasAllFaults: true, round: known.round + 1}
	p.open = slices.DeleteFunc(p.open, func(stack []branch) bool { return stack[0].start == start })
	p.push(branch{start: start, round: known.round + 1})
}

// owns reports whether a branch belongs to this shard.
func (p *pass) owns(b branch) bool {
	return p.Shards <= 1 || plan.HashText(uint64(b.start), fmt.Sprint(b.turns))%uint64(p.Shards) == uint64(p.Shard-1)
}

func (p *pass) push(b branch) {
	at := slices.IndexFunc(p.open, func(stack []branch) bool { return stack[0].start == b.start })
	if at < 0 {
		at = len(p.open)
		p.open = append(p.open, nil)
	}
	p.open[at] = append(p.open[at], b)
}

// pop takes a branch of the first start state, which then goes to the end of the queue.
func (p *pass) pop() branch {
	stack := p.open[0]
	p.open = p.open[1:]
	if len(stack) > 1 {
		p.open = append(p.open, stack[:len(stack)-1])
	}
	return stack[len(stack)-1]
}
