package campaign

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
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

// chaosClasses returns the fault classes of this run, and how many plans each of the others gets.
func (g *Campaign) chaosClasses() (ofServer, others []plan.FaultClass, each int) {
	for _, c := range g.Planner.Profile.FaultClasses() {
		switch {
		case !g.Config.HasClass(c):
		case c.OfServer():
			ofServer = append(ofServer, c)
		default:
			others = append(others, c)
		}
	}
	_, plans := g.size(plan.Chaos)
	return ofServer, others, max(1, plans/max(1, len(others)))
}

func (g *Campaign) runChaos(ctx context.Context, total *Totals, until time.Time) error {
	_, classes, each := g.chaosClasses()
	sandboxes, _ := g.size(plan.Chaos)
	started, err := g.inSandboxes(ctx, min(sandboxes, len(classes)), g.classesInTurn(ctx, total, classes, total.drawn.chaos, each, until))
	total.drawn.chaos += started
	return err
}

// runServerChaos runs one plan at a time, because every sandbox uses the same server.
func (g *Campaign) runServerChaos(ctx context.Context, total *Totals, until time.Time) error {
	classes, _, each := g.chaosClasses()
	started, err := g.inSandboxes(ctx, 1, g.classesInTurn(ctx, total, classes, total.drawn.serverChaos, max(1, each/serverShare), until))
	total.drawn.serverChaos += started
	return err
}

// minPlans keeps a run with a single class from looking like a replay: a gate takes one plan for a forgotten setting.
const minPlans = 2

// classesInTurn has so many plans of each class, as far as the time allows, and at least one. It goes on after the drawn ones.
func (g *Campaign) classesInTurn(ctx context.Context, total *Totals, classes []plan.FaultClass, drawn, each int, until time.Time) jobs {
	return jobs{
		has: upTo(each*len(classes), max(len(classes), minPlans), until),
		do: func(b *sandbox.Sandbox, job int) error {
			i := drawn + job
			return g.runChaosPlan(ctx, b, total, chaosPlan{classes[i%len(classes)], g.Config.Shard.PlanNumber(i / len(classes))})
		},
	}
}

func (g *Campaign) runChaosPlan(ctx context.Context, b *sandbox.Sandbox, total *Totals, c chaosPlan) error {
	name := plan.Drawn{Tier: plan.Chaos, Class: c.class, Seed: g.Config.Seed, Number: c.number}
	played, err := g.play(ctx, b, g.Planner.ChaosPlan(g.Config.Seed, c.class, c.number), playOptions{drawn: &name})
	if err != nil {
		return err
	}
	g.progress.count(&played.Judgement)
	total.count((*tally).AddChaos, played)
	if !played.Passed() {
		return failedPlan{played}
	}
	return nil
}
