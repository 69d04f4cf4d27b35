package campaign

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// serverShare is how many plans of another class there are for one that breaks the server, which takes long.
const serverShare = 5

// checkClasses returns an error if the option Classes leaves only fault classes that cannot be tried with this store.
func (g *Campaign) checkClasses() error {
	var why []string
	for _, c := range g.Config.Classes {
		reason := g.Planner.Profile.WhyNotTried(c)
		if reason == "" {
			return nil
		}
		why = append(why, fmt.Sprintf("%s: %s", c, reason))
	}
	if len(why) == 0 || !g.Config.HasTier(plan.Chaos) {
		return nil
	}
	return fmt.Errorf("scenarios: %s: no fault class of the option Classes can be tried: %s", g.Target.Name, strings.Join(why, "; "))
}

// chaosClasses returns the fault classes of this run.
func (g *Campaign) chaosClasses() []plan.FaultClass {
	isLeftOut := func(c plan.FaultClass) bool { return !g.Config.HasTier(plan.Chaos) || !g.Config.HasClass(c) }
	return slices.DeleteFunc(g.Planner.Profile.FaultClasses(), isLeftOut)
}

// minPlans keeps a run with a single class from looking like a replay: a gate takes one plan for a forgotten setting.
const minPlans = 2

// runChaos returns one of the two phases of the chaos tier. Its classes take turns, and each has at least one plan.
func (g *Campaign) runChaos(name phaseName) phaseFunc {
	return func(ctx context.Context, total *Totals, until time.Time) error {
		ofServer, classes := partition(g.chaosClasses(), plan.FaultClass.OfServer)
		sandboxes := g.plansAtOnce(plan.Chaos)
		plansPerClass := max(1, g.plansOf(plan.Chaos)/max(1, len(classes)))
		if name == serverChaos {
			classes = ofServer
			sandboxes = 1 // because all would use the same server
			plansPerClass = max(1, plansPerClass/serverShare)
		}
		has := upTo(plansPerClass*len(classes), max(len(classes), minPlans), until)
		started, err := g.runDrawn(ctx, total, min(sandboxes, len(classes)), has, func(job int) plan.Drawn {
			i := total.drawnChaos[name] + job
			return plan.Drawn{Tier: plan.Chaos, Class: classes[i%len(classes)], Number: g.Config.Shard.PlanNumber(i / len(classes))}
		})
		total.drawnChaos[name] += started
		return err
	}
}

func partition[T any](all []T, matches func(T) bool) (matching, others []T) {
	for _, v := range all {
		if matches(v) {
			matching = append(matching, v)
		} else {
			others = append(others, v)
		}
	}
	return matching, others
}
