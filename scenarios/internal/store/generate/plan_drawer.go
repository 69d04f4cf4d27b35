package generate

import (
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// planDrawer draws one plan. It estimates the state of each record, so that it can aim at interesting instants such as
// the end of a lease. A wrong estimate makes a plan less interesting, but no verdict depends on it.
type planDrawer struct {
	target.Profile
	*generators
	t *rapid.T
	p *plan.Plan

	now     time.Duration
	skew    []time.Duration // by worker
	keys    []keyEstimate
	nonce   int // the latest one
	batches int // so far
}

// keyEstimate is the expected state of one message's record.
type keyEstimate struct {
	state   model.State
	holder  int           // the worker with the latest claim, from 1
	end     time.Duration // of the lease
	updated time.Duration
	claims  []int // how many claims each worker has received
	// completion is the operation that completes the message. It stays the same for the whole plan, because after a
	// completion by key the checker does not know which claim was completed.
	completion plan.Verb
}

func (d *planDrawer) newEstimate() keyEstimate {
	return keyEstimate{claims: make([]int, len(d.p.Zones)), completion: d.drawCompletion(), end: d.now, updated: d.now}
}

// drawCompletion picks one of the ways to complete a message that the store offers.
func (d *planDrawer) drawCompletion() plan.Verb {
	var all []plan.Verb
	if d.Fences {
		all = append(all, model.CompleteClaim)
	}
	if d.CommitsEffects {
		all = append(all, model.CommitEffect, model.CommitEffect)
	}
	if d.KeepsResults {
		all = append(all, model.CompleteResult)
	}
	if !d.Lacks(model.Complete) || d.Contract.ClaimIsMark {
		all = append(all, model.Complete)
	}
	return all[d.intn(len(all))]
}

func (d *planDrawer) add(s plan.Step) { d.p.Steps = append(d.p.Steps, s) }

// intn draws a number from 0 to n-1. The smallest and the largest numbers are more likely than the others.
func (d *planDrawer) intn(n int) int {
	if n > len(d.upTo) {
		return rapid.IntRange(0, n-1).Draw(d.t, "")
	}
	return d.upTo[n-1].Draw(d.t, "")
}

// oneIn returns true in about one of n cases.
func (d *planDrawer) oneIn(n int) bool { return d.intn(n) == n-1 }

func (d *planDrawer) anyWorker() int { return 1 + d.intn(len(d.p.Zones)) }

// otherWorker picks a worker that is not the given one.
func (d *planDrawer) otherWorker(than int) int {
	n := len(d.p.Zones)
	return 1 + (max(than, 1)+d.intn(n-1))%n
}

// clockOf returns the time that counts for a worker's calls.
func (d *planDrawer) clockOf(worker int) time.Duration {
	if d.ServerClock {
		return d.now
	}
	return d.now + d.skew[worker-1]
}

func (d *planDrawer) precision() time.Duration { return d.Contract.Precision }
