package jobs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file brings the faults of package rows to the places of a job's paths.

// path is one way through the work of a job.
type path struct {
	name                   string // has %s for the name of a stop
	isClean, isOfDuplicate bool
	stops                  []stop
	// from and until are the indexes of the stops that belong to the path. A step counts offset further stops before all of them.
	from, until, offset int
	// steps returns the plan whose fault has these words.
	steps func(words string) string
	// skips reports whether a stop is no place of the path. It may be nil.
	skips func(stop) bool
}

func (p *Profile) cleanPath() path {
	return path{
		name: "a job's %s", isClean: true, stops: p.stops, until: p.stopsPerJob,
		steps: func(words string) string { return p.test.Story(" " + words) },
	}
}

func (p *Profile) paths() []path {
	if p.recovery != "" {
		return []path{{
			name: "%s in the sweep for a crashed delivery", stops: p.takeover, from: 1, until: len(p.takeover),
			steps: func(words string) string { return carriesFault + " " + words + p.recovery },
		}}
	}
	isPoll := func(s stop) bool { return p.mayBePoll(s.kind) }
	return []path{p.cleanPath(), {
		name: "%s in the job of a duplicate", isOfDuplicate: true, stops: p.stops, from: p.stopsPerJob, until: len(p.stops), skips: isPoll,
		steps: func(words string) string { return p.test.Story(" "+words) + thenDuplicate },
	}, {
		name: "a job's %s after failed work", stops: p.afterFailure, until: len(p.afterFailure), skips: isPoll,
		steps: func(words string) string {
			return p.test.Story(fmt.Sprintf(" failed-effect=%d %s", p.workStop(), words))
		},
	}, {
		name: "%s in the takeover of a job", stops: p.takeover, until: len(p.takeover), offset: len(p.stops),
		steps: func(words string) string { return p.takeoverSteps(" " + words) },
	}}
}

// placesOf has a watched write twice: as a request, and as an effect that can fail.
func (p *Profile) placesOf(way path) (places []playscenes.Place) {
	for i := way.from; i < way.until; i++ {
		s := way.stops[i]
		if way.skips != nil && way.skips(s) {
			continue
		}
		place := playscenes.Place{
			Name:          fmt.Sprintf(way.name, nameOfStop(way.stops, i)),
			Words:         fmt.Sprintf("request=%d point=%s", way.offset+i+1, plan.InJob),
			Number:        i + 1,
			IsEffect:      s.isEffect,
			IsCall:        s.isCall,
			InTransaction: s.inTransaction,
			Errors:        s.errors,
			WhyNoTimeout:  s.whyNoTimeout,
		}
		place.Name = strings.Replace(place.Name, "a job's its ", "a job's ", 1)
		if way.isClean || way.isOfDuplicate { // other stops come from one run, and may be those of a timer
			place.Need = playscenes.RequiredIf(p.isInEachJob(s))
		}
		places = append(places, place)
		if !s.isEffect && i == slices.IndexFunc(way.stops, p.isWork) {
			place.IsEffect = true
			places = append(places, place)
		}
	}
	return places
}

func (p *Profile) sweep(way path) playscenes.Sweep {
	return playscenes.Sweep{
		Places:        p.placesOf(way),
		SkipsVariants: !way.isClean,
		ReadsAhead:    way.isClean && !p.hasEvents(),
		Skips:         func(f rows.Fault, at playscenes.Place) bool { return p.skips(way, f, at) },
		WhyNot: func(f rows.Fault, at playscenes.Place) string {
			return p.whyUnreachable(way, f, way.stops[at.Number-1])
		},
		Scene: func(title, words string, f rows.Fault, at playscenes.Place) playscenes.Scene {
			words += map[rows.Moment]string{rows.InCall: " when=during", rows.AfterEffect: " when=after", rows.AfterReply: " when=after"}[f.At]
			title = strings.Replace(title, "the request a job's ", "a job's request ", 1)
			if f.HoldsSecond {
				return p.sceneWithSecond(title, f.Name, at)
			}
			steps := way.steps(words)
			var shows []playscenes.Moment
			if f.Name == plan.Stall {
				steps += p.thenLeaseEnds()
				shows = []playscenes.Moment{playscenes.Any(deliverylog.TimePasses), playscenes.Any(deliverylog.Continues)}
			}
			scene := playscenes.ForHandler(title, steps).Showing(playscenes.Any(instance.Traces(f.Name)...)).Needing(at.Need)
			scene.Situation = append(scene.Situation, shows...)
			scene.HasRealPause = f.Name == plan.Stall && at.InTransaction && p.awaitsLease()
			return scene
		},
	}
}

// sceneWithSecond has one worker, so that no other one takes the second job.
func (p *Profile) sceneWithSecond(title string, f plan.Fault, at playscenes.Place) playscenes.Scene {
	const workers = 1
	steps := fmt.Sprintf("%s; w1 deliver k2; w1 continue fault=%s", p.test.Story(faultAt(plan.Stall, at.Number)), f)
	return playscenes.Named(plan.Handler, workers, title, steps).Showing(playscenes.Any(instance.Traces(f)...)).Needing(at.Need)
}

func (p *Profile) skips(way path, f rows.Fault, at playscenes.Place) bool {
	isWatchedWrite := at.IsEffect && !way.stops[at.Number-1].isEffect
	isClaim := way.isClean && at.Number == 1
	switch {
	case isWatchedWrite:
		return f.Name != plan.EffectRequestLost
	case f.IsAboutRetries(), f.Name == plan.Panic:
		return true
	case f.HoldsSecond: // at its claim the worker holds no message yet
		return isClaim
	case f.Name == plan.Stall:
		hasNoLease := p.lease == 0 || way.isOfDuplicate || isClaim
		return hasNoLease || f.At == rows.AfterEffect
	case f.At == rows.InCall: // a process that gets SIGTERM may wait for the response
		return p.test.StartsProcesses()
	case f.At == rows.AfterEffect: // the next request stands for that moment, unless the code can see it
		return f.Name != plan.ContextCancelled
	}
	needsRunningJob := f.Name == plan.ContextCancelled || f.Name == plan.Outage
	return isClaim && f.At == rows.AtRequest && needsRunningJob
}

func (p *Profile) whyUnreachable(way path, f rows.Fault, at stop) string {
	hasOwnClient := slices.ContainsFunc(p.stops, func(s stop) bool { return !s.isEffect && !s.isOnKitsClient })
	switch {
	case f.Name == plan.Stall && f.At == rows.AfterReply:
		return "a job sends them"
	case f.Name == plan.Stall && !way.isClean:
		return "a job has failed or was taken over"
	case f.At == rows.AfterReply && !at.isOnKitsClient:
		return "the code opens its own client"
	case f.Name == plan.ContextCancelled && hasOwnClient && !p.test.StartsProcesses(): // Service tells such code to close it then
		return "a job has its own client"
	case f.At == rows.AfterEffect && at.isRelayed:
		return "a job calls its provider by URL"
	}
	return ""
}

// workStop is the number of the stop at which a clean job makes its first effect, or 0.
func (p *Profile) workStop() int { return 1 + slices.IndexFunc(p.stops[:p.stopsPerJob], p.isWork) }

// StallAtWork returns a plan in which a job stands still at its first effect. It is nil if the kit knows none.
func (p *Profile) StallAtWork() *plan.Plan {
	if p.workStop() == 0 {
		return nil
	}
	return planOf(p.test.Story(faultAt(plan.Stall, p.workStop())))
}

// isWork reports whether a stop is an effect, or a write to watched data that the server can fail.
func (p *Profile) isWork(s stop) bool {
	isWatched := s.namesWatchedKey || p.test.MentionsWatchedTable(s.kind)
	canFail := len(s.errors) > 0
	isWatchedWrite := isWatched && s.mayWrite && canFail
	return s.isEffect || isWatchedWrite
}

// LearnFailedWork finds the requests with which a job reacts to the failure of its work, up to its next attempt.
func (p *Profile) LearnFailedWork(ctx context.Context) error {
	work := p.workStop()
	if work == 0 {
		return nil
	}
	fails := planOf(p.test.Story(fmt.Sprintf(" point=%s failed-effect=%d", plan.InJob, work)))
	return p.test.Probe(ctx, fails, Mode{}, func(_ context.Context, t *Tracker) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !t.hasFailedWork {
			return nil
		}
		after := t.passedSinceFailure()
		beginsAgain := func(s stop) bool { return p.isClaim(s.kind) || p.isWork(s) }
		if again := slices.IndexFunc(after, beginsAgain); again >= 0 {
			after = after[:again]
		}
		p.afterFailure = eachKindOnce(after)
		return nil
	})
}

// passedSinceFailure leaves out the stop that has failed. The caller holds the mutex.
func (t *Tracker) passedSinceFailure() []stop {
	return t.passed[min(t.passedBeforeFailure+1, len(t.passed)):]
}
