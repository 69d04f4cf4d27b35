package jobs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// faultAt returns the words of a step for a fault at a job's stop.
func faultAt(f plan.Fault, stop int) string {
	return fmt.Sprintf(" fault=%s request=%d point=%s", f, stop, plan.InJob)
}

const thenDuplicate = "; w2 deliver k1"

// StopsPerJob is the number of requests and effects that each clean job has.
func (p *Profile) StopsPerJob() int { return p.stopsPerJob }

// Scenes break each stop of a job beside a second worker. Those with a stall come last, because their violations take long to confirm.
func (p *Profile) Scenes() []playscenes.Scene {
	if p.recovery != "" {
		return p.scenesOfRecovery()
	}
	sweep := func(stops []playscenes.Stop, table []playscenes.Row) []playscenes.Scene {
		return playscenes.Sweep{Steps: p.test.Story(" {fault}"), New: playscenes.TracedIn(0, 0), Table: table}.Over(stops)
	}
	places := p.places()
	ofJob := places[:p.stopsPerJob]
	afterClaim := ofJob[min(1, len(ofJob)):]
	ofDuplicate := slices.DeleteFunc(places[p.stopsPerJob:], p.mayBeAtPoll)
	return slices.Concat(
		p.scenesOfAcks(),
		p.backlog(),
		sweep(ofJob, p.faultsOfJob()),
		p.failuresInBacklog(ofJob),
		sweep(ofDuplicate, faultsOfDuplicateJob()),
		sweep(ofJob, p.earlyRetries()),
		sweep(afterClaim, p.stallsOfJob()),
		p.stalledTakeovers(),
	)
}

// places returns the stops of clean jobs, as a sweep needs them.
func (p *Profile) places() (places []playscenes.Stop) {
	for i, s := range p.stops {
		places = append(places, playscenes.Stop{
			Name:          nameOfStop(p.stops, i),
			Words:         fmt.Sprintf("request=%d point=%s", i+1, plan.InJob),
			Number:        i + 1,
			Need:          playscenes.RequiredIf(p.isInEachJob(s)),
			IsEffect:      s.isEffect,
			InTransaction: s.inTransaction,
			Errors:        s.errors,
		})
	}
	return places
}

// nameOfStop adds the number if an earlier stop has the same name.
func nameOfStop(stops []stop, i int) string {
	name := stops[i].name
	if !stops[i].isEffect {
		name = strconv.Quote(name)
	}
	if slices.ContainsFunc(stops[:i], func(earlier stop) bool { return earlier.name == stops[i].name }) {
		name += fmt.Sprintf(" (step %d)", i+1)
	}
	return name
}

// isInEachJob is false for what may have been a poll or a login.
func (p *Profile) isInEachJob(s stop) bool {
	if s.isEffect {
		return p.test.IsOwnEffect(strings.TrimPrefix(s.kind, effectPrefix))
	}
	return !p.mayBePoll(s.kind)
}

func (p *Profile) mayBeAtPoll(place playscenes.Stop) bool {
	return p.mayBePoll(p.stops[place.Number-1].kind)
}

func (p *Profile) faultsOfJob() []playscenes.Row {
	atLaterRequest := func(place playscenes.Stop) bool { return !place.IsEffect && place.Number > 1 }
	hasNoProcess := !p.test.StartsProcesses()
	return []playscenes.Row{
		{Fault: plan.Crash, Title: "a worker crashed in a job, at {stop}"},
		{Fault: plan.ContextCancelled, Title: "the program shut down in a job, at {stop}", At: playscenes.AfterFirst, Skip: hasNoProcess},
		{Fault: plan.EffectRequestLost, Title: "a job failed at {stop}", At: playscenes.AtEffect},
		{Fault: plan.EffectReplyLost, Title: "a job lost the provider's response to {stop}", At: playscenes.AtEffect},
		{Fault: plan.ServerError, Title: "the server failed a job's {stop}"},
		{Fault: plan.Conflict, Title: "a serialization failure hit a job's {stop}"},
		{Fault: plan.RequestLost, Title: "a job lost its request {stop}", At: playscenes.AtRequest},
		{Fault: plan.ReplyLost, Title: "a job lost the reply to {stop}", At: playscenes.AtRequest},
		{Fault: plan.Outage, Title: "an outage began in a job, at {stop}", At: atLaterRequest},
	}
}

func faultsOfDuplicateJob() []playscenes.Row {
	return []playscenes.Row{
		{Fault: plan.ServerError, Title: "the server returned an error in the job of a duplicate, at {stop}", Then: thenDuplicate},
		{Fault: plan.Outage, Title: "the server was unreachable in the job of a duplicate, at {stop}", Then: thenDuplicate},
	}
}

func (p *Profile) stallsOfJob() []playscenes.Row {
	goesOn := playscenes.Any(model.Continues)
	timePasses := playscenes.Any(model.TimePasses)
	effectFails := playscenes.Any(instance.Traces(plan.EffectRequestLost)...)
	thenLeaseEnds := fmt.Sprintf("%s; clock by=%v; w1 continue", thenDuplicate, p.lease)
	return []playscenes.Row{{
		Fault: plan.Stall,
		Title: "the message came again while a job stood still at {stop}",
		Then:  thenDuplicate + "; w1 continue",
		Shows: []playscenes.Moment{goesOn},
	}, {
		Fault: plan.Stall,
		Title: "another message came while a job stood still at {stop}",
		Then:  "; w2 deliver k2; w1 continue",
		Shows: []playscenes.Moment{goesOn},
		Skip:  p.hasEvents(),
	}, {
		Fault: plan.Stall,
		Tag:   playscenes.Stalls,
		Title: "a job stood still for longer than its lease, at {stop}",
		Then:  thenLeaseEnds,
		Shows: []playscenes.Moment{timePasses, goesOn},
		Skip:  p.lease == 0,
	}, {
		Fault: plan.Stall,
		Title: "a job failed after its lease was over, at {stop}",
		At:    playscenes.AtEffect,
		Then:  thenLeaseEnds + " fault=effect-request-lost",
		Shows: []playscenes.Moment{timePasses, effectFails},
		Skip:  p.lease == 0,
	}}
}

// stalledTakeovers hold the worker that takes up a crashed job at each of its stops, while the other worker may take it up, too.
func (p *Profile) stalledTakeovers() (scenes []playscenes.Scene) {
	stallAt := func(i int) string { return faultAt(plan.Stall, len(p.stops)+i+1) }
	effect := slices.IndexFunc(p.takeover, func(s stop) bool { return s.isEffect })
	for i := 1; i < len(p.takeover); i++ {
		stalls := stallAt(i)
		if i < effect { // the rival stops at its effect, because its mark would stop the first worker
			stalls += thenDuplicate + stallAt(effect)
		}
		title := "the takeover of a crashed job stood still at " + nameOfStop(p.takeover, i)
		scenes = append(scenes, playscenes.ForHandler(title, p.takeoverSteps(stalls)).Showing(
			playscenes.Any(model.TimePasses),
			playscenes.Any(instance.Traces(plan.Stall)...),
			playscenes.Any(model.Continues),
		))
	}
	return scenes
}

// earlyRetries let time pass in small steps, so that a retry can meet a lock of its first try. One long step would end both the back-off
// and that lock.
func (p *Profile) earlyRetries() []playscenes.Row {
	mayTakeLock := func(place playscenes.Stop) bool {
		if place.IsEffect || place.InTransaction || place.Number >= p.stopsPerJob {
			return false
		}
		return place.Number > 1 || !p.mayBeAtPoll(place)
	}
	return []playscenes.Row{{
		Fault: plan.ReplyLost,
		Title: "a job lost the reply to {stop}, and time passed in small steps",
		At:    mayTakeLock,
		Then:  "; clock by=200ms; clock by=2s; clock by=10s; clock by=40s",
		Shows: []playscenes.Moment{playscenes.Any(model.TimePasses)},
		Skip:  !p.ages(),
	}}
}

// backlog holds the claim of the only worker while more jobs are stored, so that it can take them as one batch.
func (p *Profile) backlog() []playscenes.Scene {
	if p.stopsPerJob == 0 {
		return nil
	}
	return []playscenes.Scene{p.withBacklog("several jobs waited for one worker", "; w1 deliver k2; w1 deliver k1")}
}

// failuresInBacklog fail the first job of a batch, because the worker may forget the others then.
func (p *Profile) failuresInBacklog(places []playscenes.Stop) []playscenes.Scene {
	if p.hasEvents() {
		return nil
	}
	return playscenes.Sweep{
		Steps: "; w1 deliver k2 {fault}",
		Table: []playscenes.Row{
			{Fault: plan.ServerError, Title: "several jobs waited, and the server failed {stop}", At: playscenes.AfterFirst, Optional: true},
			{Fault: plan.EffectRequestLost, Title: "several jobs waited, and one failed at {stop}", At: playscenes.AtEffect, Optional: true},
		},
		New: func(title, steps string, f plan.Fault) playscenes.Scene {
			return p.withBacklog(title, steps).Showing(playscenes.Any(instance.Traces(f)...))
		},
	}.Over(places)
}

func (p *Profile) withBacklog(title, meanwhile string) playscenes.Scene {
	const workers = 1
	steps := p.test.Story(faultAt(plan.Stall, 1)) + meanwhile + "; w1 continue"
	scene := playscenes.Named(plan.Handler, workers, title, steps)
	return scene.Showing(playscenes.Of(2, model.Acknowledged), playscenes.Any(model.Continues))
}

// Describe notes what the scenes of jobs leave out. worksAtOnce says that a clean delivery leaves nothing to a job.
func (p *Profile) Describe(worksAtOnce bool) {
	r := p.rig
	r.UntestedIf(p.hasLateAcks(), "that each entry of the stream is acknowledged, because a clean one stayed pending, as in a batch")
	r.UntestedIf(len(p.groups.acksLate) > 0 && !p.ages(), "that the entries of the stream are acknowledged, because the kit cannot age them")
	switch {
	case !p.hasJobs():
	case p.stopsPerJob > 0:
		r.Observe(fmt.Sprintf("requests and effects of a job: %d", p.stopsPerJob))
		r.NotChecked("a second fault in a job, and other orders of two jobs than those with one at a standstill")
	case worksAtOnce && p.recovery != "":
		r.Observe(fmt.Sprintf("requests and effects of the sweep for a crashed delivery: %d", len(p.takeover)))
		r.NotChecked("other faults of that sweep than a stall and an error of the server")
	case worksAtOnce:
		r.Undecided(note.SlowSweeper, "the handler works at once, and no sweep took up the work of a crashed delivery within DeferredWork. "+
			"Let the sweep run that often in the test, on the client of the kit. If there is no sweep, remove DeferredWork")
	default:
		r.UnmetIf(r.Upstream != "", note.OtherClient, "faults in the deferred work, because it saw no request or effect that each job has")
		r.NotCheckedIf(r.Upstream == "", "faults in the deferred work, because it makes no request")
	}
}
