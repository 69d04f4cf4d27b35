package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// A complete pass needs a minimum of plans, faults and situations: the least work. [checker.Report.Assess] has its table, and lists
// the shortfalls of a report. This file draws further plans until no shortfall is left.

// scope says which parts of the least work apply to this store.
func (g *Campaign) scope() *checker.Scope {
	p := g.Planner.Profile
	s := &checker.Scope{
		InProcess:      !p.HasServer,
		OnFile:         p.OnFile,
		RealTime:       p.RealTime,
		Shortened:      p.CallsInTime > 0,
		NamesFunctions: p.NeedsClaim,
		Situations:     map[string]string{run.Overlapped: string(plan.Concurrent)},
		Grows:          g.grows,
	}
	s.LateOwnersOpen = g.completesByKey() && p.Contract.CompletesByKey == "" && !p.Contract.Accepts(model.LateWorker)
	claimFillsWindow := p.FixedLease >= p.Contract.Window || p.Contract.ClaimIsMark
	s.LeaseFillsWindow = claimFillsWindow && !p.Contract.Accepts(model.CrashBlocksMessage)
	s.HandWritten = g.handwrittenNames()
	if p.WindowIsTooLong() && p.Contract.Retention == model.ByItself {
		s.TTLAbove = p.LongestWindow().String()
	}
	for _, name := range p.RequiredSituations() {
		s.Situations[name] = string(plan.Stepped)
	}
	for _, class := range p.FaultClasses() {
		s.FaultClasses = append(s.FaultClasses, string(class))
		if class.OfServer() {
			s.OfServer = append(s.OfServer, string(class))
		}
	}
	if p.HasServer && !p.OnFile {
		for _, toxic := range plan.NetworkFaults() {
			s.Toxics = append(s.Toxics, string(toxic))
		}
	}
	return s
}

// handwrittenNames builds the plans only once, because some have thousands of steps.
func (g *Campaign) handwrittenNames() []string {
	if g.named == nil {
		_, g.named = handwritten.NewQueue(handwritten.All(g.Planner.Profile)).Names()
	}
	return g.named
}

// planKind names the random plans that help against a shortfall.
type planKind struct {
	tier  plan.Tier
	class plan.FaultClass
}

// maxIdleTurns is after how many turns without progress a run gives up. A shortfall may never end, for example if a store refuses
// most keys.
func (kind planKind) maxIdleTurns() int {
	if kind.class.OfServer() || slices.Contains(generate.LoadedClasses(), kind.class) { // these turns are slow, and each has many faults
		return 5
	}
	return 40
}

// plansFor returns how many plans to draw against a shortfall. It adds a tenth, because some plans are drawn twice. A small
// shortfall may be a rare situation, which takes many plans.
func plansFor(missing int) int {
	const plansPerTurn, smallShortfall = 50, 10
	if missing < smallShortfall {
		return plansPerTurn
	}
	return missing + missing/10 + 1
}

// topUp draws plans until the least work is done.
func (g *Campaign) topUp(ctx context.Context, total *Totals, until time.Time) error {
	missingBefore := map[planKind]int{}
	idleTurns := map[planKind]int{}
	for !g.isSlow() && time.Now().Before(until) {
		lacking := g.lacking(total)
		for kind, missing := range lacking {
			if missing == missingBefore[kind] {
				idleTurns[kind]++
			} else {
				idleTurns[kind] = 0
			}
			missingBefore[kind] = missing
			if idleTurns[kind] >= kind.maxIdleTurns() {
				delete(lacking, kind)
			}
		}
		if len(lacking) == 0 {
			return nil
		}
		if err := g.drawMore(ctx, total, lacking, until); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// lacking adds up the shortfalls by the plans that help against them. It skips the tiers and classes that the options exclude.
func (g *Campaign) lacking(total *Totals) map[planKind]int {
	missing := map[planKind]int{}
	for _, s := range g.report(total).Shortfalls {
		kind := planKind{plan.Tier(s.Tier), plan.FaultClass(s.FaultClass)}
		if g.Config.HasTier(kind.tier) && (kind.class == "" || g.Config.HasClass(kind.class)) {
			missing[kind] += s.Missing
		}
	}
	return missing
}

// drawMore is one turn. Plans that break the server run last, one at a time.
func (g *Campaign) drawMore(ctx context.Context, total *Totals, lacking map[planKind]int, until time.Time) error {
	for _, tier := range []plan.Tier{plan.Stepped, plan.Concurrent} {
		if missing := lacking[planKind{tier: tier}]; missing > 0 {
			if err := g.runRandomPlans(ctx, total, tier, upTo(plansFor(missing), 0, until)); err != nil {
				return err
			}
		}
	}
	ofServer, others := partition(g.nextChaosPlans(total, lacking), func(d plan.Drawn) bool { return d.Class.OfServer() })
	runAll := func(plans []plan.Drawn, sandboxes int) error {
		_, err := g.runDrawn(ctx, total, sandboxes, upTo(len(plans), 0, until), func(job int) plan.Drawn { return plans[job] })
		return err
	}
	if err := runAll(others, g.sandboxesFor(plan.Chaos)); err != nil {
		return err
	}
	return runAll(ofServer, 1)
}

// firstExtraPlan is above the numbers of the load plans.
const firstExtraPlan = 150_000

// nextChaosPlans returns load plans if a class has some, and the store has a server or runs in real time. Other stores get
// ordinary plans, because plans are cheap there and each effect mode needs its messages.
func (g *Campaign) nextChaosPlans(total *Totals, lacking map[planKind]int) (plans []plan.Drawn) {
	plansAreSlow := g.Planner.Profile.HasServer || g.Planner.Profile.RealTime
	for _, class := range plan.FaultClasses() {
		kind := planKind{plan.Chaos, class}
		first, n := firstExtraPlan, lacking[kind]
		if n > 0 && plansAreSlow && slices.Contains(generate.LoadedClasses(), class) {
			first = generate.FirstLoadPlan
			n = 1 + lacking[kind]/generate.LoadMessages
			if class == plan.ClassNetwork {
				n = generate.LoadPlans
			}
		}
		for range n {
			plans = append(plans, plan.Drawn{Tier: plan.Chaos, Class: class, Number: first + total.drawn[kind]})
			total.drawn[kind]++
		}
	}
	return plans
}
