package handlertest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Scenes are what the search of schedules does not reach: real time, more messages or faults than its bound, and code that it cannot
// enumerate. They list no order of requests.

// sceneSet has the scenes of a workload, by what happens in them.
type sceneSet struct {
	repeats []playscenes.Scene // messages come again, at once or in another order, and no worker fails
	// earlyJobs hold a request of the handler, so that its job may run before the handler has written all that the job needs.
	earlyJobs     []playscenes.Scene
	faults        []playscenes.Scene
	serverCrashes []playscenes.Scene
}

func newScene(title, steps string) playscenes.Scene {
	return playscenes.ForHandler(title, steps)
}

func planOf(steps string) *plan.Plan { return newScene("", steps).Plan }

// FirstScenes implements [playscenes.Player].
func (s *suite) FirstScenes() []playscenes.Scene { return []playscenes.Scene{s.firstScene()} }

func (s *suite) firstScene() playscenes.Scene { return newScene(s.input.cleanTitle, "w1 deliver k1") }

// Scenes implements [playscenes.Player].
func (s *suite) Scenes() [][]playscenes.Scene { return s.work.batchesOf(s.workload.scenes()) }

// Tell implements [playscenes.Searcher].
func (s *suite) Tell(p *plan.Plan) playscenes.Scene {
	var parts []string
	racing := 0 // the message of a stepwise delivery
	for _, step := range p.Steps {
		part := instance.Tell(step.Fault)
		switch {
		case step.Point == plan.InJob && part != "":
			part += " in a job"
		case step.ContextTimesOut():
			part = "the caller's deadline passed"
		case step.RequestTimesOut(), step.StatementTimesOut():
			part = "a request timed out"
		case step.Renewal == plan.RenewalFails:
			part = "one renewal of the claim failed"
		case step.Renewal == plan.RenewalMeetsShutdown:
			part = "the program shut down during the work"
		case step.Stepwise && racing == 0:
			racing = step.Key
		case step.Stepwise:
			part = fmt.Sprintf("two workers received %s at once", s.workload.nameOfPair(racing, step.Key))
		case step.Held > 0:
			part = "a request was late"
		case step.Verb == plan.ClockStep && step.By > s.times.lease && s.Claimless:
			part = "time passed"
		case step.Verb == plan.ClockStep && step.By > s.times.lease:
			part = "the lease ended"
		case step.Verb == plan.CrashStep:
			part = instance.Tell(plan.Crash)
		case step.Verb == model.ServerCrash:
			part = "the server crashed"
		}
		if part != "" && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	title := cmp.Or(playscenes.List(parts, "and"), "messages came one after the other")
	return playscenes.Scene{Title: title, Plan: p, Random: true}
}
