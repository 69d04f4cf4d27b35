package campaign

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// This file does what a run lacks of the least work. The table is that of [checker.Report.Assess], which also judges the report.

// scope says what this store can have.
func (g *Campaign) scope() *checker.Scope {
	p := g.Planner.Profile
	s := &checker.Scope{
		InProcess: !p.HasServer, RealTime: p.RealTime, Shortened: p.CallsInTime > 0, LateOwnersOpen: g.completesByKey() && p.Contract.CompletesByKey == "",
		NamesFunctions: p.NeedsClaim,
		Situations:     map[string]string{run.Overlapped: string(plan.Concurrent)},
	}
	s.LeaseFillsWindow, s.Grows = p.FixedLease >= p.Contract.Window || p.Contract.ClaimIsMark, g.grows
	s.LeaseFillsWindow = s.LeaseFillsWindow && !p.Contract.Accepts(model.CrashBlocksMessage)
	s.LateOwnersOpen = s.LateOwnersOpen && !p.Contract.Accepts(model.LateWorker)
	s.HandWritten = g.handwrittenNames()
	if p.WindowIsTooLong() && p.Contract.Retention == model.ByItself {
		s.TTLAbove = p.LongestWindow().String()
	}
	for _, name := range p.RequiredSituations() {
		s.Situations[name] = string(plan.Stepped)
	}
	for _, class := range p.FaultClasses() {
		if s.FaultClasses = append(s.FaultClasses, string(class)); class.OfServer() {
			s.OfServer = append(s.OfServer, string(class))
		}
	}
	for _, toxic := range plan.NetworkFaults() {
		if p.HasServer {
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

// timeCap is the time for a part of the least work, beyond the budget. Plans in real time mostly wait, so they get it only on demand.
func (g *Campaign) timeCap() time.Duration {
	if g.Target.RealTime() && !g.Config.Complete {
		return 0
	}
	return g.Config.Work().Cap
}

// drawn names the random plans that help against a shortfall.
type drawn struct {
	tier  plan.Tier
	class plan.FaultClass
}

// mostTurns is after how many turns without progress a run gives up. A shortfall may never end, for example if a store refuses most keys.
func (d drawn) mostTurns() int {
	if d.class.OfServer() || slices.Contains(generate.LoadedClasses(), d.class) { // these turns are slow, and each has many faults
		return 5
	}
	return 40
}

// plansFor allows for plans that are drawn twice. A small shortfall may be a rare situation, which takes many.
func plansFor(missing int) int {
	const plansOfTurn, small = 50, 10
	if missing < small {
		return plansOfTurn
	}
	return missing + missing/10 + 1
}

// topUp draws plans until the least work is done, or until g.until. Of several shards, the first one does it.
func (g *Campaign) topUp(ctx context.Context, total *Totals) error {
	if g.Target.LeftOut != nil {
		return nil // the least work needs the parts that are left out
	}
	before, inVain := map[drawn]int{}, map[drawn]int{}
	for g.Config.Shard.IsFirst() && !g.isSlow() && total.failure == nil && ctx.Err() == nil && time.Now().Before(g.until) {
		lacking := g.lacking(total)
		for d, missing := range lacking {
			if inVain[d]++; missing != before[d] {
				inVain[d] = 0
			}
			if before[d] = missing; inVain[d] >= d.mostTurns() {
				delete(lacking, d)
			}
		}
		if len(lacking) == 0 {
			return nil
		}
		if err := g.drawMore(ctx, total, lacking); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// lacking leaves out the tiers and classes that the options exclude.
func (g *Campaign) lacking(total *Totals) map[drawn]int {
	all := map[drawn]int{}
	for _, s := range g.report(total).Shortfalls {
		if d := (drawn{plan.Tier(s.Tier), plan.FaultClass(s.FaultClass)}); g.Config.HasTier(d.tier) && (d.class == "" || g.Config.HasClass(d.class)) {
			all[d] += s.Missing
		}
	}
	return all
}

// drawMore is one turn. Plans that break the server run last, one at a time.
func (g *Campaign) drawMore(ctx context.Context, total *Totals, lacking map[drawn]int) error {
	for _, tier := range []plan.Tier{plan.Stepped, plan.Concurrent} {
		if missing := lacking[drawn{tier: tier}]; missing > 0 && total.failure == nil {
			if err := g.runRandomPlans(ctx, tier, g.sandboxesFor(tier), 0, plansFor(missing), total); err != nil {
				return err
			}
		}
	}
	var beside, alone []chaosPlan
	for _, class := range plan.FaultClasses() {
		if missing := lacking[drawn{plan.Chaos, class}]; missing > 0 && class.OfServer() {
			alone = append(alone, g.nextChaosPlans(class, missing)...)
		} else if missing > 0 {
			beside = append(beside, g.nextChaosPlans(class, missing)...)
		}
	}
	if err := g.runChaosPlans(ctx, total, beside, g.sandboxesFor(plan.Chaos)); err != nil {
		return err
	}
	return g.runChaosPlans(ctx, total, alone, 1)
}

type chaosPlan struct {
	class  plan.FaultClass
	number int
}

// firstExtraPlan is above the numbers of the load plans.
const firstExtraPlan = 150_000

// nextChaosPlans takes load plans if the class has some. In memory, each effect mode needs its messages, and plans are cheap.
func (g *Campaign) nextChaosPlans(class plan.FaultClass, missing int) (all []chaosPlan) {
	first, n := firstExtraPlan, missing
	if p := g.Planner.Profile; slices.Contains(generate.LoadedClasses(), class) && (p.HasServer || p.RealTime) {
		if first, n = generate.FirstLoadPlan, 1+missing/generate.LoadMessages; class == plan.ClassNetwork {
			n = generate.LoadPlans
		}
	}
	for range n {
		all = append(all, chaosPlan{class, first + g.extraPlans[class]})
		g.extraPlans[class]++
	}
	return all
}

func (g *Campaign) runChaosPlans(ctx context.Context, total *Totals, plans []chaosPlan, sandboxes int) error {
	if total.failure != nil {
		return nil
	}
	var taken atomic.Int64
	return g.inSandboxes(ctx, min(sandboxes, len(plans)), total, func(b *sandbox.Sandbox, own *Totals) error {
		judge := &checker.Judge{ByKey: true}
		for n := int(taken.Add(1)); n <= len(plans) && time.Now().Before(g.until); n = int(taken.Add(1)) {
			if err := g.runChaosPlan(ctx, b, own, judge, plans[n-1].class, plans[n-1].number); err != nil || own.failure != nil {
				taken.Store(int64(len(plans)))
				return err
			}
		}
		return nil
	})
}
