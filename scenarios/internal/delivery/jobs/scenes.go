package jobs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// faultAt returns the words of a step for a fault at a job's stop.
func faultAt(f plan.Fault, stop int) string {
	return fmt.Sprintf(" fault=%s request=%d point=%s", f, stop, plan.InJob)
}

const thenDuplicate = "; w2 deliver k1"

// StopsPerJob is the number of requests and effects that each clean job has.
func (p *Profile) StopsPerJob() int { return p.stopsPerJob }

// Scenes break each stop of a job beside a second worker. Those with a stall come late, because their violations take long to confirm.
// Shutdowns come last: most code that fails there has only a wrong context, which should not hide a flaw of its design.
func (p *Profile) Scenes() []playscenes.Scene {
	var faults, stalls, withSecond, shutdowns []playscenes.Scene
	for _, way := range p.paths() {
		for _, s := range p.sweep(way).Scenes() {
			switch {
			case s.Tag == rows.Shutdowns:
				shutdowns = append(shutdowns, s)
			case s.Tag == rows.Stalls:
				stalls = append(stalls, s)
			case stallsFirst(s):
				withSecond = append(withSecond, s)
			default:
				faults = append(faults, s)
			}
		}
	}
	if p.recovery != "" {
		return slices.Concat(p.stallsOfRecovery(), faults, shutdowns)
	}
	return slices.Concat(p.scenesOfAcks(), p.backlog(), faults, p.failuresInBacklog(), p.earlyRetries(), p.meetings(),
		stalls, withSecond, p.stalledTakeovers(), shutdowns)
}

// stallsFirst reports whether a job stands still before it meets its fault.
func stallsFirst(s playscenes.Scene) bool {
	return slices.ContainsFunc(s.Plan.Steps, func(step plan.Step) bool { return step.Fault == plan.Stall })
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

// meetings hold a job at each stop after its claim, while something else happens.
func (p *Profile) meetings() (scenes []playscenes.Scene) {
	goesOn := playscenes.Any(deliverylog.Continues)
	for i := 1; i < p.stopsPerJob; i++ {
		add := func(title, then string, shows ...playscenes.Moment) {
			scenes = append(scenes, p.sceneAtStop(i, plan.Stall, fmt.Sprintf(title, nameOfStop(p.stops, i)), then, shows...))
		}
		add("the message came again while a job stood still at %s", thenDuplicate+"; w1 continue", goesOn)
		if !p.hasEvents() {
			add("another message came while a job stood still at %s", "; w2 deliver k2; w1 continue", goesOn)
		}
		if p.stops[i].isEffect && p.lease > 0 {
			effectFails := playscenes.Any(instance.Traces(plan.EffectRequestLost)...)
			add("a job failed after its lease was over, at %s", p.thenLeaseEnds()+" fault=effect-request-lost", playscenes.Any(deliverylog.TimePasses), effectFails)
		}
	}
	return scenes
}

func (p *Profile) thenLeaseEnds() string {
	return fmt.Sprintf("%s; clock by=%v; w1 continue", thenDuplicate, p.lease)
}

// sceneAtStop takes the index of a stop of a clean job. shows is what the log needs after the fault.
func (p *Profile) sceneAtStop(i int, f plan.Fault, title, then string, shows ...playscenes.Moment) playscenes.Scene {
	scene := playscenes.ForHandler(title, p.test.Story(faultAt(f, i+1))+then).
		Showing(playscenes.Any(instance.Traces(f)...)).
		Needing(playscenes.RequiredIf(p.isInEachJob(p.stops[i])))
	scene.Situation = append(scene.Situation, shows...)
	return scene
}

// stalledTakeovers hold the worker that takes up a crashed job at each of its stops, while a rival or a duplicate may take it up, too.
func (p *Profile) stalledTakeovers() (scenes []playscenes.Scene) {
	stallAt := func(i int) string { return faultAt(plan.Stall, len(p.stops)+i+1) }
	effect := slices.IndexFunc(p.takeover, func(s stop) bool { return s.isEffect })
	for i := 1; i < len(p.takeover); i++ {
		stalls := stallAt(i)
		if i < effect { // the rival stops at its effect, because its mark would stop the first worker
			stalls += "; w2 deliver k2" + stallAt(effect)
		}
		title := "the takeover of a crashed job stood still at " + nameOfStop(p.takeover, i)
		scenes = append(scenes, playscenes.ForHandler(title, p.takeoverSteps(stalls)+thenDuplicate+"; w1 continue").Showing(
			playscenes.Any(deliverylog.TimePasses),
			playscenes.Any(instance.Traces(plan.Stall)...),
			playscenes.Any(deliverylog.Continues),
		))
	}
	return scenes
}

// earlyRetries let time pass in small steps, so that a retry can meet a lock of its first try. One long step would end both the back-off
// and that lock.
func (p *Profile) earlyRetries() (scenes []playscenes.Scene) {
	const smallSteps = "; clock by=200ms; clock by=2s; clock by=10s; clock by=40s"
	for i := 0; i < p.stopsPerJob-1 && p.ages(); i++ {
		s := p.stops[i]
		isPoll := i == 0 && p.mayBePoll(s.kind)
		if s.isEffect || s.inTransaction || isPoll { // it takes no lock
			continue
		}
		title := "a job lost the reply to " + nameOfStop(p.stops, i) + ", and time passed in small steps"
		scenes = append(scenes, p.sceneAtStop(i, plan.ReplyLost, title, smallSteps, playscenes.Any(deliverylog.TimePasses)).Tagged(rows.LostReplies))
	}
	return scenes
}

// backlog holds the claim of the only worker while more jobs are stored, so that it can take them as one batch.
func (p *Profile) backlog() []playscenes.Scene {
	if p.stopsPerJob == 0 {
		return nil
	}
	return []playscenes.Scene{p.withBacklog("several jobs waited for one worker", "; w1 deliver k2; w1 deliver k1")}
}

// failuresInBacklog fail the first job of a batch, because the worker may forget the others then.
func (p *Profile) failuresInBacklog() []playscenes.Scene {
	if p.hasEvents() {
		return nil
	}
	return playscenes.Sweep{
		Places: p.placesOf(p.cleanPath()),
		Skips: func(f rows.Fault, at playscenes.Place) bool {
			if at.IsEffect {
				return f.Name != plan.EffectRequestLost || !p.stops[at.Number-1].isEffect
			}
			return f.Name != plan.ServerError || f.TimesOut || at.Number == 1
		},
		Scene: func(title, words string, f rows.Fault, _ playscenes.Place) playscenes.Scene {
			return p.withBacklog("several jobs waited, and "+title, "; w1 deliver k2 "+words).Showing(playscenes.Any(instance.Traces(f.Name)...))
		},
	}.Scenes()
}

func (p *Profile) withBacklog(title, meanwhile string) playscenes.Scene {
	const workers = 1
	steps := p.test.Story(faultAt(plan.Stall, 1)) + meanwhile + "; w1 continue"
	scene := playscenes.Named(plan.Handler, workers, title, steps)
	return scene.Showing(playscenes.Of(2, deliverylog.Acknowledged), playscenes.Any(deliverylog.Continues))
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
		r.NotChecked("a panic in a job, and a rival while the driver repeats a job's request; the test of the job's function as a handler has them")
		r.NotChecked("other orders of two jobs than those with one at a standstill")
		if p.takeover == nil && !p.ages() {
			r.QualifyEachCause("not tried after a job's lease has ended, because the kit cannot age the data")
		}
	case worksAtOnce && p.recovery != "":
		r.Observe(fmt.Sprintf("requests and effects of the sweep for a crashed delivery: %d", len(p.takeover)))
	case worksAtOnce:
		r.Undecided(note.SlowSweeper, "the handler works at once, and no sweep took up the work of a crashed delivery within DeferredWork. "+
			"Let the sweep run that often in the test, on the client of the kit. If there is no sweep, remove DeferredWork")
	default:
		r.UnmetIf(r.Upstream != "", note.OtherClient, "faults in the deferred work, because it saw no request or effect that each job has")
		r.NotCheckedIf(r.Upstream == "", "faults in the deferred work, because it makes no request")
	}
}
