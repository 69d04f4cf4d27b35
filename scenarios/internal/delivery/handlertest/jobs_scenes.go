package handlertest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func atJob(f plan.Fault, stop int) string {
	return fmt.Sprintf(" fault=%s request=%d point=%s", f, stop, plan.InJob)
}

func (s jobWorkload) scenes() [][]playscenes.Scene {
	return slices.Insert(s.workload.scenes(), 1, s.earlyJobs(), s.jobScenes())
}

// jobScenes break each stop of a job beside a second worker. Those with a stall come last, because their violations take long to confirm.
func (s jobWorkload) jobScenes() []playscenes.Scene {
	var stops []playscenes.Stop
	for i, stop := range s.jobs.stops {
		stops = append(stops, playscenes.Stop{
			Name: nameOfStop(s.jobs.stops, i), Words: fmt.Sprintf("request=%d point=%s", i+1, plan.InJob), Number: i + 1,
			IsEffect: stop.isEffect, InTransaction: stop.inTransaction, Errors: stop.errors,
			Need: playscenes.RequiredIf(s.isInEachJob(stop)),
		})
	}
	sweep := func(stops []playscenes.Stop, table []playscenes.Row) []playscenes.Scene {
		return playscenes.Sweep{Steps: s.story(" {fault}"), New: tracedIn(0, 0), Table: table}.Over(stops)
	}
	ofJob, ofDuplicate := stops[:s.jobs.first], slices.DeleteFunc(stops[s.jobs.first:], s.mayBePoll)
	return slices.Concat(s.backlog(), sweep(ofJob, s.faultsOfJob()), s.failuresInBacklog(ofJob), sweep(ofDuplicate, faultsOfDuplicateJob()),
		sweep(ofJob, s.earlyRetries()), sweep(ofJob[min(1, len(ofJob)):], s.stallsOfJob()), s.stalledTakeovers())
}

// isInEachJob is false for what may have been a poll or a login.
func (s jobWorkload) isInEachJob(stop jobStop) bool {
	if stop.isEffect {
		return s.isOwnEffect(strings.TrimPrefix(stop.kind, "effect "))
	}
	return !has(&s.jobs.polls, stop.kind)
}

func (s jobWorkload) mayBePoll(stop playscenes.Stop) bool {
	return has(&s.jobs.polls, s.jobs.stops[stop.Number-1].kind)
}

func (s jobWorkload) faultsOfJob() []playscenes.Row {
	atLaterRequest := func(stop playscenes.Stop) bool { return !stop.IsEffect && stop.Number > 1 }
	return []playscenes.Row{
		{Fault: plan.Crash, Title: "a worker crashed in a job, at {stop}"},
		{Fault: plan.ContextCancelled, Title: "the program shut down in a job, at {stop}", At: playscenes.AfterFirst, Skip: s.starts.Load() == 0},
		{Fault: plan.EffectRequestLost, Title: "a job failed at {stop}", At: playscenes.AtEffect},
		{Fault: plan.EffectReplyLost, Title: "a job lost the provider's response to {stop}", At: playscenes.AtEffect},
		{Fault: plan.ServerError, Title: "the server failed a job's {stop}"},
		{Fault: plan.Conflict, Title: "a serialization failure hit a job's {stop}"},
		{Fault: plan.RequestLost, Title: "a job lost its request {stop}", At: playscenes.AtRequest},
		{Fault: plan.ReplyLost, Title: "a job lost the reply to {stop}", At: playscenes.AtRequest},
		{Fault: plan.Outage, Title: "an outage began in a job, at {stop}", At: atLaterRequest},
	}
}

const thenDuplicate = "; w2 deliver k1"

func faultsOfDuplicateJob() []playscenes.Row {
	return []playscenes.Row{
		{Fault: plan.ServerError, Title: "the server returned an error in the job of a duplicate, at {stop}", Then: thenDuplicate},
		{Fault: plan.Outage, Title: "the server was unreachable in the job of a duplicate, at {stop}", Then: thenDuplicate},
	}
}

func (s jobWorkload) stallsOfJob() []playscenes.Row {
	goesOn, passes := playscenes.Any(model.Continues), playscenes.Any(model.TimePasses)
	late := fmt.Sprintf("%s; clock by=%v; w1 continue", thenDuplicate, s.jobs.lease)
	return []playscenes.Row{{
		Fault: plan.Stall, Title: "the message came again while a job stood still at {stop}",
		Then: thenDuplicate + "; w1 continue", Shows: []playscenes.Moment{goesOn},
	}, {
		Fault: plan.Stall, Title: "another message came while a job stood still at {stop}", Skip: s.isStory,
		Then: "; w2 deliver k2; w1 continue", Shows: []playscenes.Moment{goesOn},
	}, {
		Fault: plan.Stall, Title: "a job stood still for longer than its lease, at {stop}", Skip: s.jobs.lease == 0,
		Then: late, Shows: []playscenes.Moment{passes, goesOn},
	}, {
		Fault: plan.Stall, Title: "a job failed after its lease was over, at {stop}", Skip: s.jobs.lease == 0, At: playscenes.AtEffect,
		Then: late + " fault=effect-request-lost", Shows: []playscenes.Moment{passes, playscenes.Any(instance.Traces(plan.EffectRequestLost)...)},
	}}
}

func (s jobWorkload) stalledTakeovers() (all []playscenes.Scene) {
	inTakeover := func(i int) string { return atJob(plan.Stall, len(s.jobs.stops)+i+1) }
	effect := slices.IndexFunc(s.jobs.takeover, func(stop jobStop) bool { return stop.isEffect })
	for i := 1; i < len(s.jobs.takeover); i++ {
		again := inTakeover(i)
		if i < effect { // a rival stops at its effect, because its mark would stop the first one
			again += thenDuplicate + inTakeover(effect)
		}
		all = append(all, named("the takeover of a crashed job stood still at "+nameOfStop(s.jobs.takeover, i), s.takenOver(again)).
			Showing(playscenes.Any(model.TimePasses), playscenes.Any(instance.Traces(plan.Stall)...), playscenes.Any(model.Continues)))
	}
	return all
}

// earlyJobs may run before the handler has written what they need.
func (s jobWorkload) earlyJobs() (all []playscenes.Scene) {
	for i := 1; i < len(s.requests) && !s.isStory; i++ {
		title := fmt.Sprintf("the workers looked for jobs while the request %q was late", s.nameOfRequest(i))
		steps := fmt.Sprintf("w1 deliver k1 held=%d%s; clock by=1ms; w1 continue", i+1, s.wordsOf(s.requests[i]))
		all = append(all, named(title, steps).Showing(stands(1), goesOn(1)))
	}
	return all
}

// earlyRetries let time pass in small steps, so that a retry can meet a lock of its first try. One long step would end both the back-off
// and that lock.
func (s jobWorkload) earlyRetries() []playscenes.Row {
	mayLock := func(stop playscenes.Stop) bool {
		return !stop.IsEffect && !stop.InTransaction && stop.Number < s.jobs.first && (stop.Number > 1 || !s.mayBePoll(stop))
	}
	return []playscenes.Row{{
		Fault: plan.ReplyLost, Title: "a job lost the reply to {stop}, and time passed in small steps", At: mayLock, Skip: !s.ages(),
		Then: "; clock by=200ms; clock by=2s; clock by=10s; clock by=40s", Shows: []playscenes.Moment{playscenes.Any(model.TimePasses)},
	}}
}

// backlog holds the claim of the only worker while more jobs are stored, so that it can take them as one batch.
func (s jobWorkload) backlog() []playscenes.Scene {
	if s.jobs.first == 0 {
		return nil
	}
	return []playscenes.Scene{s.withBacklog("several jobs waited for one worker", "; w1 deliver k2; w1 deliver k1")}
}

// failuresInBacklog fail the first job of a batch, because the worker may forget the others then.
func (s jobWorkload) failuresInBacklog(stops []playscenes.Stop) []playscenes.Scene {
	return playscenes.Sweep{
		Steps: "; w1 deliver k2 {fault}",
		Table: []playscenes.Row{
			{Fault: plan.ServerError, Title: "several jobs waited, and the server failed {stop}", At: playscenes.AfterFirst, Skip: s.isStory, Optional: true},
			{Fault: plan.EffectRequestLost, Title: "several jobs waited, and one failed at {stop}", At: playscenes.AtEffect, Skip: s.isStory, Optional: true},
		},
		New: func(title, steps string, f plan.Fault) playscenes.Scene {
			return s.withBacklog(title, steps).Showing(playscenes.Any(instance.Traces(f)...))
		},
	}.Over(stops)
}

func (s jobWorkload) withBacklog(title, meanwhile string) playscenes.Scene {
	const workers = 1
	steps := s.story(atJob(plan.Stall, 1)) + meanwhile + "; w1 continue"
	return playscenes.Named(plan.Handler, workers, title, steps).Showing(playscenes.Of(2, model.Acknowledged), playscenes.Any(model.Continues))
}

func nameOfStop(stops []jobStop, i int) string {
	name := stops[i].name
	if !stops[i].isEffect {
		name = strconv.Quote(name)
	}
	if slices.ContainsFunc(stops[:i], func(earlier jobStop) bool { return earlier.name == stops[i].name }) {
		name += fmt.Sprintf(" (step %d)", i+1)
	}
	return name
}

// describe lists what the scenes of jobs leave out.
func (s jobWorkload) describe() {
	s.workload.describe()
	if s.jobs.first == 0 {
		s.UnmetIf(s.Upstream != "", "faults in the deferred work, because it saw no request or effect that each job has")
		s.NotCheckedIf(s.Upstream == "", "faults in the deferred work, because it makes no request")
		return
	}
	s.Observe(fmt.Sprintf("requests and effects of a job: %d", s.jobs.first))
	s.NotChecked("a second fault in a job, and other orders of two jobs than those with one at a standstill")
}
