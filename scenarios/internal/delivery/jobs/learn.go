package jobs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file learns the polls from idle workers, and the stops from clean jobs.

func planOf(steps string) *plan.Plan { return playscenes.ForHandler("", steps).Plan }

// IdleTime is how long the kit watches a worker that has nothing to do.
func (p *Profile) IdleTime() time.Duration {
	const threePolls = 3200 * time.Millisecond // with an interval of one second
	return min(p.deferredWork(), threePolls)
}

// LearnPolls watches two workers that have nothing to do.
func (p *Profile) LearnPolls(ctx context.Context) error {
	if !p.hasJobs() || p.rig.Upstream == "" {
		return nil
	}
	noSteps := plan.With(planOf("w1 deliver k1"), nil)
	return p.test.Probe(ctx, noSteps, Mode{Purpose: LearningPolls}, func(ctx context.Context, t *Tracker) error {
		if err := t.execution.StartWorkers(ctx, len(noSteps.Zones)); err != nil {
			return err
		}
		t.awaitLoad(ctx)
		timeout.Pause(ctx, p.IdleTime())
		p.sortPolls(t)
		t.hasLooked = true
		t.areDone = true
		return nil
	})
}

// awaitLoad waits until real processes have loaded their application, and poll.
func (t *Tracker) awaitLoad(ctx context.Context) {
	p := t.profile
	limit := min(p.deferredWork(), firstPollTimeout)
	if t.allWorkers()[0].process.instance.HasPortless() { // nothing else shows that it is ready
		limit = firstPollTimeout
	}
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		return !p.test.StartsProcesses() || p.hasSeenIdleWorkers() || clock.Total > limit
	})
}

// hasSeenIdleWorkers reports whether the workers poll, and have come to their common queue if they block.
func (p *Profile) hasSeenIdleWorkers() bool {
	return p.hasCommonPoll() && rig.Locked(&p.mu, func() bool { return len(p.firstPopper) == 0 || len(p.queues) > 0 })
}

// sortPolls tells the polls that keep coming from those of the start, and notes who sends them.
func (p *Profile) sortPolls(t *Tracker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for kind, known := range p.eachPoll {
		if time.Since(known.latest) > max(p.IdleTime()/2, 2*known.interval) { // it has stopped coming
			known.interval = 0
		}
		known.isOnlyAtStart.Store(known.interval == 0 && !known.blocks)
		known.isSole = !known.blocks && slices.ContainsFunc(t.workers, func(w *Worker) bool { return w.lastPoll[kind].IsZero() })
	}

	recurring := p.pollIntervals()
	arePortless := len(recurring) > 0
	for kind := range recurring {
		if p.pollOf(kind).mayBeOfWebProcess.Load() {
			arePortless = false
		}
	}
	p.pollsArePortless.Store(arePortless)
}

// cleanJobs are the stops of the job of a new message, and then those of its duplicate's job.
type cleanJobs struct {
	stops   []stop
	ofFirst int // how many belong to the first job
}

// LearnStops finds the stops that two clean runs have in common. The others may come from a rare timer. If plans keep their workers, the
// first run takes new ones, because a new worker and a kept one may differ.
func (p *Profile) LearnStops(ctx context.Context, keepsWorkers bool) error {
	if !p.hasJobs() {
		return nil
	}
	p.handlerKinds.kinds.Clear() // no poll was held back so far, so a job may have run beside a delivery
	first, err := p.watchCleanJobs(ctx, Mode{Purpose: LearningStops, NewWorkers: keepsWorkers}, cleanJobs{})
	if err != nil {
		return err
	}
	second, err := p.watchCleanJobs(ctx, Mode{Purpose: LearningStops}, first)
	if err != nil {
		return err
	}
	p.keepCommonStops(first.stops, second)
	return nil
}

// EffectsDiffered reports whether the effects of the two clean runs had different names. The stops have to be learned again once
// the kit knows which parts of those names are generated.
func (p *Profile) EffectsDiffered() bool { return p.effectsDiffered }

// watchCleanJobs takes what an earlier run has seen. That is empty for the first run.
func (p *Profile) watchCleanJobs(ctx context.Context, m Mode, earlier cleanJobs) (seen cleanJobs, err error) {
	err = p.test.Probe(ctx, planOf(p.test.Story("")), m, func(ctx context.Context, t *Tracker) error {
		ofFirst, err := t.stopsAtEnd(ctx, earlier.stops[:earlier.ofFirst])
		if err != nil {
			return err
		}
		t.learnAcks(ctx)
		if err := t.execution.Extend(ctx, plan.Step{Worker: 1, Verb: model.Deliver, Key: 1}); err != nil {
			return err
		}
		seen.ofFirst = len(ofFirst)
		seen.stops, err = t.stopsAtEnd(ctx, earlier.stops)
		return err
	})
	return seen, err
}

// stopsAtEnd waits until the jobs are done and marked, and returns their stops. Only stops that both runs have will count, so the wait
// for a late mark ends once the jobs have passed the same stops as in the earlier run.
func (t *Tracker) stopsAtEnd(ctx context.Context, earlier []stop) ([]stop, error) {
	_, err := t.execution.Compare(ctx)
	isAlike := func(a, b stop) bool { return a.kind == b.kind }
	t.run.Poll(ctx, func(clock *timeout.Stopwatch) bool {
		isComplete := rig.Locked(&t.profile.mu, func() bool { return len(earlier) > 0 && slices.EqualFunc(t.passed, earlier, isAlike) })
		return isComplete || clock.Total >= min(t.profile.deferredWork(), batchedMarkDelay)
	})
	err = cmp.Or(err, t.Rest(ctx))
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	return slices.Clone(t.passed), err
}

func (p *Profile) keepCommonStops(earlier []stop, later cleanJobs) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stops = nil
	p.stopsPerJob = 0
	p.effectsDiffered = slices.ContainsFunc(later.stops, func(s stop) bool { return s.isEffect && countOf(earlier, s.kind) == 0 })
	intervals := p.pollIntervals()
	for i, s := range later.stops {
		nth := countOf(later.stops[:i+1], s.kind)
		isHeartbeat := nth > loggedRepeats && intervals[s.kind] > 0
		if nth > countOf(earlier, s.kind) || isHeartbeat {
			continue
		}
		p.stops = append(p.stops, s)
		p.mostRepeats = max(p.mostRepeats, nth)
		if i < later.ofFirst {
			p.stopsPerJob = len(p.stops)
			p.longestWork = max(p.longestWork, s.after)
		}
	}

	p.claim = ""
	if len(p.stops) == 0 {
		return
	}
	if first := p.stops[0]; intervals[first.kind] > 0 && first.isPrompt && earlier[0].isPrompt {
		p.claim = first.kind
	}
}
