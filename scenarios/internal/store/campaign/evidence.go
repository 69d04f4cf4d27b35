package campaign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
)

// A run that the user has not sized goes on until it has this evidence, so that a pass means the same on a slow machine:
//   - enoughPlans distinct random plans,
//   - checker.EnoughMessages messages in the first guaranteed column of the matrix, under each of the loaded classes,
//   - traffic hit by every toxic.
const (
	enoughPlans = 300
	// What is still missing after these limits is reported as not checked.
	evidenceBudgets = 18
	evidenceTurns   = 5
)

// needsEvidence is false for a store whose leases pass in real time, because its plans mostly wait.
func (g *Campaign) needsEvidence() bool {
	c := g.Config
	return !c.HasBudget && c.Plans == 0 && c.Duration == 0 && !c.Short && c.Shard.Of == 0 && !g.Target.RealTime()
}

func (g *Campaign) addEvidence(ctx context.Context, total *Totals) error {
	if !g.needsEvidence() {
		return nil
	}
	g.until = time.Now().Add(evidenceBudgets * g.budget())
	sandboxes, _ := g.size(plan.Stepped)
	for turn := 0; turn < evidenceTurns && total.failure == nil && time.Now().Before(g.until); turn++ {
		if err := g.runRandomPlans(ctx, plan.Stepped, sandboxes, g.missingPlans(total), total); err != nil || total.failure != nil {
			return err
		}
		classes := g.thinClasses(total)
		first := (generate.FirstLoadPlan + turn*generate.LoadPlans) * len(classes)
		queue := newClassQueue(classes, first, generate.LoadPlans, g.until)
		if err := g.runQueue(ctx, total, queue, min(sandboxes, SandboxesOnServer)); err != nil {
			return err
		}
	}
	return nil
}

func (g *Campaign) missingPlans(t *Totals) int {
	if !g.Config.HasTier(plan.Stepped) {
		return 0
	}
	return max(0, enoughPlans-t.tally.Distinct())
}

// thinClasses lists the classes that need more plans.
func (g *Campaign) thinClasses(t *Totals) []plan.FaultClass {
	return slices.DeleteFunc(generate.LoadedClasses(), func(c plan.FaultClass) bool { return g.missingUnder(c, t) == "" })
}

// missingUnder says what evidence a fault class lacks, if any.
func (g *Campaign) missingUnder(class plan.FaultClass, t *Totals) string {
	profile := g.Planner.Profile
	if !g.Config.HasTier(plan.Chaos) || !g.Config.HasClass(class) || profile.WhyNotTried(class) != "" {
		return ""
	}
	messages := 0
	if c := t.tally.matrix[cellID{profile.LoadedMode(), class}]; c != nil {
		messages = c.Once
	}
	if messages < checker.EnoughMessages {
		return fmt.Sprintf("only %d of %d messages had their effect", messages, checker.EnoughMessages)
	}
	for _, toxic := range plan.NetworkFaults() {
		if class == plan.ClassNetwork && t.tally.toxicHits[string(toxic)] == 0 {
			return fmt.Sprintf("%s has hit no traffic", toxic)
		}
	}
	return ""
}

func (g *Campaign) missingEvidence(t *Totals) (gaps []string) {
	if !g.needsEvidence() || t.failure != nil || g.Config.Plan != "" {
		return nil
	}
	if g.missingPlans(t) > 0 {
		gaps = append(gaps, fmt.Sprintf("enough random plans: only %d of %d distinct ones ran", t.tally.Distinct(), enoughPlans))
	}
	for _, class := range g.thinClasses(t) {
		gaps = append(gaps, fmt.Sprintf("enough faults of the class %s: %s", class, g.missingUnder(class, t)))
	}
	return gaps
}
