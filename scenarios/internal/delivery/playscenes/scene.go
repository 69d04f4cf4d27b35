package playscenes

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Scene is a plan by name. Its title completes the sentence "When …, the message was acknowledged, but …".
type Scene struct {
	Title  string
	Tag    rows.Tag // empty: a pass does not name it
	Plan   *plan.Plan
	Random bool // the plan is random, so its title says little

	Situation []Moment // see [Scene.Showing]
	fault     []Moment // see [Scene.Needing]
	need      Need
	reasons   []Scene // see [Scene.Unless]
	Otherwise *Scene  // another way into the situation, if this plan does not reach it
	Narrower  *Scene  // a narrower situation that only wrong code comes into; a failure that shows it gets its title
	// Beyond is for a scene that asks more than code has to promise. A lost or waiting message makes the pass partial, with this advice.
	Beyond   string
	Demanded bool // by an option of the test, so a pass without it is partial

	// MayBlock says that code may refuse the message for good after this plan. It still must not lose or repeat the effect.
	MayBlock bool

	// A [Sweep] sets the next three fields.
	place       string
	moment      rows.Moment
	unreachable string // why the kit cannot play the scene; empty: it can

	NeedsOneFault bool // its faults wait at several messages, and one is enough

	HasRealPause bool // see [Pauser]

	isDrawn bool // by [Player.Draw]

	IsSlow bool // a run that has failed already leaves it out

	FillsTable bool // the test has a finding already, so a violation does not end the scene's batch

	OnWait      OnWait
	Control     Control
	DrainsUntil time.Time // see [Scene.IsOverdue]

	KeptIn string // the file of a plan that failed in an earlier run; empty: it is none
}

// With returns the scene with another plan.
func (s Scene) With(p *plan.Plan) Scene {
	s.Plan = p
	return s
}

// OnDemand marks the scenes that options ask for.
func OnDemand(scenes ...Scene) []Scene {
	for i := range scenes {
		scenes[i].Demanded = true
	}
	return scenes
}

// Named makes a scene. steps are those of its plan, as they print; "; " separates them.
func Named(tier plan.Tier, leastWorkers int, title, steps string) Scene {
	return Scene{Title: title, Plan: planOf(tier, leastWorkers, steps)}
}

// ForHandler makes a scene of a handler with at least two workers.
func ForHandler(title, steps string) Scene { return Named(plan.Handler, 2, title, steps) }

// SceneOf finds the scene of a plan, so that a replay says the same as the first run.
func SceneOf(player Player, p *plan.Plan) Scene {
	matches := func(known *Scene) bool { // a handler's plan may have workers that take no step
		if known == nil || !slices.EqualFunc(known.Plan.Steps, p.Steps, isSameStep) {
			return false
		}
		if p.Tier == plan.Handler { // the scenes about keys have the same steps
			isAboutKeys := known.Plan.Keys[0].Consumer != usualConsumer
			return !isAboutKeys || slices.Equal(known.Plan.Keys, p.Keys)
		}
		return plan.With(known.Plan, p.Steps).Print() == p.Print()
	}
	for _, known := range slices.Concat(append(player.Scenes(), player.FirstScenes(), lastScenesOf(player))...) {
		if matches(&known) {
			return known.With(p)
		}
		if matches(known.Otherwise) {
			return known.Otherwise.With(p)
		}
	}
	if searcher, tells := player.(Searcher); tells {
		return searcher.Tell(p)
	}
	return Scene{Title: "a plan from an earlier run was repeated", Plan: p}
}

// isSameStep allows for a plan that knows its request only by the number.
func isSameStep(known, step plan.Step) bool {
	step.Sent = cmp.Or(step.Sent, known.Sent)
	return known == step
}

// usualConsumer is in each key of a handler's scene, unless the scene is about that key.
const usualConsumer = "handler"

// planOf makes the plan of a scene. It has as many workers and messages as the steps name, and at least leastWorkers.
func planOf(tier plan.Tier, leastWorkers int, steps string) *plan.Plan {
	var head strings.Builder
	consumer := usualConsumer
	if tier == plan.Loop || tier == plan.Relay {
		consumer = "customer" // the key of the record, so that all messages are in one order
	}
	for n := 1; n <= leastWorkers || strings.Contains(steps, fmt.Sprintf("w%d ", n)); n++ {
		fmt.Fprintf(&head, "worker w%d zone=0; ", n)
	}
	needsKey := func(n int) bool { // a plan of events may leave some out
		if strings.Contains(steps, fmt.Sprintf("k%d", n)) {
			return true
		}
		return n < 10 && regexp.MustCompile(fmt.Sprintf(`deliver k[%d-9]\b`, n)).MatchString(steps)
	}
	for n := 1; needsKey(n); n++ {
		fmt.Fprintf(&head, "key k%d %q \"m%d\"; ", n, consumer, n)
	}
	text := fmt.Sprintf("%s; tier %s; %s%s; end %d", plan.Header, tier, head.String(), steps, strings.Count(steps, "; ")+1)
	p, err := plan.Parse(text)
	if err != nil {
		panic(fmt.Sprintf("playscenes: %q: %v", steps, err)) // a test makes all of them
	}
	return p
}
