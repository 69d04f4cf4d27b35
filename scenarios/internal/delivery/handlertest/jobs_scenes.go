package handlertest

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func atJob(f plan.Fault, stop int) string {
	return fmt.Sprintf(" fault=%s request=%d point=%s", f, stop, plan.InJob)
}

// jobScenes break each stop of a job beside a second worker. Those with a stall come last, because their violations take long to confirm.
func (s *suite) jobScenes() []playscenes.Scene {
	var broken, stalled []playscenes.Scene
	stands, goesOn := playscenes.Any(instance.Traces(plan.Stall)...), playscenes.Any(model.Continues)
	for i, stop := range s.jobs.stops[:s.jobs.first] {
		name := nameOfStop(s.jobs.stops, i)
		add := func(title string, f plan.Fault) {
			broken = append(broken, named(fmt.Sprintf(title, name), s.story(atJob(f, i+1))).Showing(playscenes.Any(instance.Traces(f)...)))
		}
		if add("a worker crashed in a job, at %s", plan.Crash); s.starts.Load() > 0 && i > 0 {
			add("the program shut down in a job, at %s", plan.ContextCancelled)
		}
		if stop.isEffect {
			add("a job failed at %s", plan.EffectRequestLost)
			add("a job lost the provider's response to %s", plan.EffectReplyLost)
		} else {
			for _, e := range stop.errors {
				title := fmt.Sprintf("%s a job's %s%s", hits(e.Fault), name, e.Where())
				broken = append(broken, named(title, s.story(atJob(e.Fault, i+1)+e.Words())).Showing(playscenes.Any(model.ServerError)))
			}
			add("a job lost its request %s", plan.RequestLost)
			add("a job lost the reply to %s", plan.ReplyLost)
			if i > 0 {
				add("an outage began in a job, at %s", plan.Outage)
			}
		}
		if i == 0 {
			continue
		}
		again := s.story(atJob(plan.Stall, i+1)) + "; w2 deliver k1"
		stalled = append(stalled, named(fmt.Sprintf("the message came again while a job stood still at %s", name), again+"; w1 continue").Showing(stands, goesOn))
		if !s.hasEvents() {
			stalled = append(stalled, named(fmt.Sprintf("another message came while a job stood still at %s", name), s.story(atJob(plan.Stall, i+1))+"; w2 deliver k2; w1 continue").Showing(stands, goesOn))
		}
		if lease := s.jobs.lease; lease > 0 {
			late, passes := fmt.Sprintf("%s; clock by=%v; w1 continue", again, lease), playscenes.Any(model.TimePasses)
			stalled = append(stalled, named("a job stood still for longer than its lease, at "+name, late).Showing(stands, passes, goesOn))
			if stop.isEffect {
				stalled = append(stalled, named("a job failed after its lease was over, at "+name, late+" fault=effect-request-lost").
					Showing(stands, passes, playscenes.Any(instance.Traces(plan.EffectRequestLost)...)))
			}
		}
	}
	for i := s.jobs.first; i < len(s.jobs.stops); i++ {
		if has(&s.jobs.polls, s.jobs.stops[i].kind) {
			continue
		}
		for _, f := range []plan.Fault{plan.ServerError, plan.Outage} {
			broken = append(broken, named(fmt.Sprintf("%s in the job of a duplicate, at %s", instance.Tell(f), nameOfStop(s.jobs.stops, i)), s.story(atJob(f, i+1))+"; w2 deliver k1").
				Showing(playscenes.Any(instance.Traces(f)...)))
		}
	}
	inTakeover := func(i int) string { return atJob(plan.Stall, len(s.jobs.stops)+i+1) }
	effect := slices.IndexFunc(s.jobs.takeover, func(stop jobStop) bool { return stop.isEffect })
	for i := 1; i < len(s.jobs.takeover); i++ {
		again := inTakeover(i)
		if i < effect { // a rival stops at its effect, because its mark would stop the first one
			again += "; w2 deliver k1" + inTakeover(effect)
		}
		stalled = append(stalled, named("the takeover of a crashed job stood still at "+nameOfStop(s.jobs.takeover, i), s.takenOver(again)).
			Showing(playscenes.Any(model.TimePasses), stands, goesOn))
	}
	for i := 1; i < len(s.requests) && s.hasJobs() && !s.hasEvents(); i++ { // the job may run before the handler has written what it needs
		broken = append(broken, named(fmt.Sprintf("the workers looked for jobs while the request %q was late", s.nameOfRequest(i)), fmt.Sprintf("w1 deliver k1 held=%d%s; clock by=1ms; w1 continue", i+1, s.wordsOf(s.requests[i]))).
			Showing(stands, goesOn))
	}
	return slices.Concat(s.backlog(), broken, s.earlyRetries(), stalled)
}

// earlyRetries let time pass in small steps, so that a retry can meet a lock of its first try. One long step would end both the back-off
// and that lock.
func (s *suite) earlyRetries() (all []playscenes.Scene) {
	const slowly = "; clock by=200ms; clock by=2s; clock by=10s; clock by=40s"
	for i := 0; i < s.jobs.first-1 && s.ages(); i++ {
		if stop := s.jobs.stops[i]; !stop.isEffect && !stop.inTransaction && (i > 0 || !has(&s.jobs.polls, stop.kind)) {
			title := fmt.Sprintf("a job lost the reply to %s, and time passed in small steps", nameOfStop(s.jobs.stops, i))
			all = append(all, named(title, s.story(atJob(plan.ReplyLost, i+1))+slowly).
				Showing(playscenes.Any(instance.Traces(plan.ReplyLost)...), playscenes.Any(model.TimePasses)))
		}
	}
	return all
}

// backlog holds the claim of the only worker while more jobs are stored, so that it can take them as one batch.
func (s *suite) backlog() []playscenes.Scene {
	if s.jobs.first == 0 {
		return nil
	}
	const workers = 1
	steps := s.story(atJob(plan.Stall, 1)) + "; w1 deliver k2; w1 deliver k1; w1 continue"
	return []playscenes.Scene{playscenes.Named(plan.Handler, workers, "several jobs waited for one worker", steps).
		Showing(playscenes.Of(2, model.Acknowledged), playscenes.Any(model.Continues))}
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

// describeJobs lists what the scenes of jobs leave out.
func (s *suite) describeJobs() {
	if !s.hasJobs() {
		return
	}
	if s.jobs.first == 0 {
		s.UnmetIf(s.Upstream != "", "faults in the deferred work, because it saw no request or effect that each job has")
		s.NotCheckedIf(s.Upstream == "", "faults in the deferred work, because it makes no request")
		return
	}
	s.Observe(fmt.Sprintf("requests and effects of a job: %d", s.jobs.first))
	s.NotChecked("a second fault in a job, and other orders of two jobs than those with one at a standstill")
}
