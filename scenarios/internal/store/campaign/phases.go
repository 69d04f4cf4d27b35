package campaign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// phase is one part of a store's test. It ends when its work is done, when a plan fails, or at its limit in time_limits.go.
type phase struct {
	name    phaseName
	applies bool
	run     phaseFunc
}

// phaseFunc ends at until, apart from the few plans that a phase always runs. It returns a failedPlan if a plan does not pass.
type phaseFunc func(ctx context.Context, total *Totals, until time.Time) error

type phaseName string

// The comments say how much work a phase has if its time suffices. plan_counts.go has the numbers of random plans.
const (
	blockedClaim     phaseName = "a blocked message"             // one plan
	blockingCauses   phaseName = "other ways to block a message" // one plan for each cause
	riskyCalls       phaseName = "the accepted risks"            // one plan for each risk
	keptPlans        phaseName = "saved steps"                   // each plan in testdata
	keptRaces        phaseName = "saved races"                   // keptRuns runs of each kept plan that needs luck
	handwrittenPlans phaseName = "common bugs"                   // each hand-written plan
	flood            phaseName = "the check for evictions"       // new messages, until the store forgets one
	pairs            phaseName = "each order of requests"        // each order of the requests of two calls, up to a bound
	overtakings      phaseName = "deliveries inside a call"      // a rival's delivery in each gap of each call
	lockWaits        phaseName = "a lock wait"                   // one measurement
	timeZones        phaseName = "time zones"                    // a few plans in each of two zones
	recordNames      phaseName = "the names of records"          // a few plans for each key that names another one's record
	stepped          phaseName = "random calls"                  // Plans random plans
	concurrent       phaseName = "random calls at once"          // a fifth as many
	chaos            phaseName = "network faults"                // a fifth as many, and one for each class even if the time is over
	serverChaos      phaseName = "server faults"                 // the same for the classes that break the server, with fewer plans
	lockstep         phaseName = "forced races"                  // each pair and overtaking, until it has overlapped often enough
	topUp            phaseName = "further random calls"          // random plans, until the pass is complete or they stop helping
)

// isNeededForTable is false for the random plans that no row waits for.
func (p phase) isNeededForTable() bool {
	return p.name != stepped && p.name != concurrent && p.name != topUp
}

func (g *Campaign) budgetIsOver() bool {
	return !g.budgetEnds.IsZero() && time.Now().After(g.budgetEnds)
}

// phases is a store's whole test, in order. The first round runs once, and the further one while needsFurtherRound says so.
func (g *Campaign) phases() (firstRound, furtherRound []phase) {
	c := g.Config
	isFirstShard := c.Shard.IsFirst() // it plays what is the same in every run
	search := &pairSearch{Campaign: g, atOnce: g.plansAtOnce(plan.Stepped), hasGap: map[model.Kind]bool{}}

	fixed := []phase{
		{blockedClaim, g.failsForBlockedMessage(), g.findBlockedMessage},
		{blockingCauses, g.claimFillsWindow() && !g.spoiled, g.observeBlocking},
		{riskyCalls, true, g.observeRiskyCalls},
		{keptPlans, isFirstShard, g.runKept},
		{keptRaces, isFirstShard, g.repeatKeptRaces},
		{handwrittenPlans, c.HasTier(plan.Handwritten), g.runHandwritten},
		{flood, c.HasTier(plan.Handwritten) && !g.spoiled && c.OnlyScenes == nil, g.lookForCap},
		{pairs, g.searchesOnServer(), search.inPool(search.searchPairs)},
		{overtakings, g.searchesOnServer() && isFirstShard, search.inPool(search.overtakeCalls)},
		{lockWaits, g.searchesOnServer() && isFirstShard, search.inPool(search.measureLease)},
		{timeZones, g.triesZones() && isFirstShard, g.tryZones},
		{recordNames, g.searchesOnServer() && isFirstShard && !g.spoiled, g.tryCollidingKeys},
	}
	random := []phase{
		{stepped, c.HasTier(plan.Stepped), g.runRandom(plan.Stepped)},
		{concurrent, c.HasTier(plan.Concurrent), g.runRandom(plan.Concurrent)},
	}
	faults := []phase{
		{chaos, c.HasTier(plan.Chaos), g.runChaos(chaos)},
		{serverChaos, c.HasTier(plan.Chaos), g.runChaos(serverChaos)},
	}
	leastWork := []phase{
		{lockstep, g.racesInProcess(), g.raceInLockstep},
		{topUp, isFirstShard && g.Target.LeftOut == nil, g.topUp}, // the least work needs the parts that are left out
	}

	if c.Duration > 0 {
		return slices.Concat(fixed, leastWork), slices.Concat(random, faults)
	}
	return slices.Concat(fixed, random, faults, leastWork), random
}

// runPhases runs the rounds until a plan fails, or no further round is needed.
func (g *Campaign) runPhases(ctx context.Context, reuseSessions bool) (*Totals, error) {
	g.reusesSessions = reuseSessions
	defer func() { g.reusesSessions = false }()
	total := newTotals()
	defer g.showProgress(ctx, total, g.Config.LongRun())()
	firstRound, furtherRound := g.phases()

	err := g.runRound(ctx, firstRound, total)
	firstRoundEnded := time.Now()
	for rounds := 0; err == nil && g.needsFurtherRound(total, rounds, time.Since(firstRoundEnded)); rounds++ {
		err = g.runRound(ctx, furtherRound, total)
	}
	if total.failure != nil {
		return total, nil // a violation counts even if the run was cut short
	}
	return total, err
}

// needsFurtherRound gets the number and the time of the further rounds so far.
func (g *Campaign) needsFurtherRound(total *Totals, rounds int, took time.Duration) bool {
	switch {
	case total.failure != nil:
		return false
	case g.Config.Duration > 0:
		return time.Since(g.runStarted) < g.Config.Duration
	case g.Config.Plans > 0, g.slowTimeIsOver(concurrent), g.budgetIsOver():
		return false
	case rounds >= minFurtherRounds && took > furtherRoundsTimeout:
		return false
	}
	return len(g.missedSituations(total)) > 0
}

func (g *Campaign) runRound(ctx context.Context, round []phase, total *Totals) error {
	round = slices.DeleteFunc(slices.Clone(round), func(p phase) bool { return !p.applies })
	defer total.showPhase("")
	spent := timeSpent{beforeRound: time.Since(g.runStarted), inRound: map[phaseName]time.Duration{}}
	for i, p := range round {
		// A concurrent plan fails by luck. The search still runs then, because a schedule shows the same race each time.
		replacesLuck := total.failedByLuck() && (p.name == pairs || p.name == overtakings)
		if total.failure != nil && !replacesLuck {
			continue
		}
		total.showPhase(fmt.Sprintf("; step %d of %d: %s", i+1, len(round), p.name))
		started := time.Now()
		until := started.Add(g.timing().limitOf(p.name, spent))
		if !p.isNeededForTable() && !g.budgetEnds.IsZero() && until.After(g.budgetEnds) {
			until = g.budgetEnds
		}
		if !p.isNeededForTable() && g.budgetIsOver() {
			total.missed.byTest = true
			continue
		}
		err := g.stoppingSlowStore(ctx, p.name, func(ctx context.Context) error { return p.run(ctx, total, until) })
		spent.inRound[p.name] = time.Since(started)
		if failure := failureIn(err); failure != nil {
			total.failure = failure
		} else if err != nil {
			return err
		}
	}
	return ctx.Err()
}
