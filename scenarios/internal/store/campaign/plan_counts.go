package campaign

import (
	"cmp"
	"runtime"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// How many random plans a tier runs, if the time suffices.
const (
	plansInProcess  = 2000
	plansOnServer   = 400
	concurrentShare = 5       // one concurrent plan for so many stepped ones
	shortShare      = 2       // -short divides budget and plans by this
	unlimitedPlans  = 1 << 40 // the time bounds a long run
)

// How many sandboxes run at once.
const (
	SandboxesOnServer  = 4
	sandboxesThatWait  = 16 // each waits for real time to pass, or for a slow store
	sandboxesProcesses = 4  // each has up to six worker processes
	spoiledAtOnce      = 4  // campaigns that share the sandboxes
)

// porcupineEvery is how many plans share one that porcupine checks, too.
const porcupineEvery = 64

// mostKeysCheckedTwice spares the judge a test of itself on thousands of messages that are all alike.
const mostKeysCheckedTwice = 500

// sandboxesFor is how many plans of a tier can run side by side.
func (g *Campaign) sandboxesFor(tier plan.Tier) int {
	sandboxes := runtime.GOMAXPROCS(0)
	if g.Target.Upstream != "" {
		sandboxes = SandboxesOnServer
	}
	if g.Target.RealTime() || g.waits() {
		sandboxes = sandboxesThatWait
	}
	if g.program != nil && tier == plan.Concurrent {
		sandboxes = min(sandboxes, sandboxesProcesses)
	}
	if g.OneAtATime() {
		sandboxes = 1
	}
	if g.spoiled {
		sandboxes = max(1, sandboxes/spoiledAtOnce)
	}
	return sandboxes
}

// plansAtOnce is sandboxesFor, unless the tier has fewer plans.
func (g *Campaign) plansAtOnce(tier plan.Tier) int { return min(g.sandboxesFor(tier), g.plansOf(tier)) }

// plansOf is how many plans a tier gets.
func (g *Campaign) plansOf(tier plan.Tier) int {
	plans := plansInProcess
	if g.Planner.Profile.HasRequests() {
		plans = plansOnServer
	}
	plans = cmp.Or(g.Config.Work().Plans, plans)
	if g.Config.Duration > 0 {
		return unlimitedPlans
	}
	if tier == plan.Concurrent || tier == plan.Chaos && len(g.Config.ChosenTiers()) > 1 {
		plans = max(1, plans/concurrentShare)
	}
	if g.Config.Short {
		plans = max(1, plans/shortShare)
	}
	return plans
}

// SpoiledAtOnce is how many spoiled campaigns can run at once, with as many sandboxes as this campaign has.
func (g *Campaign) SpoiledAtOnce() int {
	return min(g.plansAtOnce(plan.Stepped), spoiledAtOnce)
}

// OneAtATime reports whether plans must not run side by side: their namespaces share the records or the clock.
func (g *Campaign) OneAtATime() bool {
	return g.Target.Contract.SharedNamespace || g.Target.Advance != nil
}
