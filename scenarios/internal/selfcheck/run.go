package selfcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/campaign"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

const (
	// defaultPlans must pass without a saboteur.
	defaultPlans = 1000
	// plansToCatch costs nothing if there is a violation before. Some stores have few answers that can be wrong: one saboteur
	// needed more than 1,000 plans with every tenth seed.
	plansToCatch = 10 * defaultPlans
)

// Run checks the store as it is, and then with each saboteur. If the store fails as it is, Run returns an error: a
// saboteur would prove nothing then.
func Run(ctx context.Context, t target.Target, c *config.Config) (*Result, error) {
	settings := *c
	settings.Only, settings.Without, settings.Duration = []plan.Tier{plan.Stepped, plan.Concurrent}, nil, 0
	settings.Shard = config.Shard{}      // a saboteur is caught or not, and there is nothing to add up
	settings.Workers = config.Goroutines // a saboteur lives in this process
	settings.Plans = cmp.Or(c.Plans, defaultPlans)
	started := time.Now()
	g, err := campaign.New(ctx, t, &settings)
	if err != nil {
		return nil, err
	}
	if err := passesAsItIs(ctx, g); err != nil {
		return nil, err
	}
	settings.Plans = cmp.Or(c.Plans, plansToCatch)
	all := saboteurs()
	result := &Result{What: "store", Store: t.Name, Seed: settings.Seed, Rows: make([]Row, len(all))}
	var group errgroup.Group
	group.SetLimit(g.SpoiledAtOnce())
	for i := range all {
		group.Go(func() (err error) {
			result.Rows[i], err = all[i].try(ctx, g)
			return err
		})
	}
	err = group.Wait()
	result.Took = time.Since(started)
	return result, err
}

func passesAsItIs(ctx context.Context, g *campaign.Campaign) error {
	totals, err := g.Run(ctx)
	if err != nil || totals.Failure() == nil {
		return err
	}
	r, err := g.Report(ctx, totals)
	if err != nil {
		return err
	}
	return fmt.Errorf("scenarios: SelfCheck: %s fails without any saboteur, so a saboteur would prove nothing; run Test first\n%s", g.Target.Name, r.Explain())
}

// try runs the plans against the spoiled store until one fails.
func (s *saboteur) try(ctx context.Context, g *campaign.Campaign) (Row, error) {
	row := Row{Saboteur: s.name, WhyNot: s.whyNot(g.Target, g.Planner.Profile)}
	if row.WhyNot != "" {
		return row, nil
	}
	started := time.Now()
	err := s.catch(ctx, g, g.Target, &row)
	if err == nil && row.CaughtAs == "" && len(g.Target.Contract.Waivers) > 0 {
		err = s.catchWaived(ctx, g, &row)
	}
	row.Took = time.Since(started)
	return row, err
}

// busyMachine makes the budget of a saboteur longer. That costs nothing, because a run ends with the first violation.
const busyMachine = 5

func (s *saboteur) catch(ctx context.Context, g *campaign.Campaign, t target.Target, row *Row) error {
	settings := *g.Config
	settings.Only = []plan.Tier{cmp.Or(s.tier, plan.Stepped)}
	settings.Budget *= busyMachine
	spoiled := g.Spoiled(s.spoilTarget(t, g.Planner.Profile))
	spoiled.Config = &settings
	totals, err := spoiled.Run(ctx)
	if err != nil {
		return fmt.Errorf("scenarios: SelfCheck: a store that %s: %w", s.name, err)
	}
	row.Plans = totals.Plans()
	if f := totals.Failure(); f != nil && f.Judgement.Verdict == checker.Violated {
		row.Plans, row.CaughtAs = f.Number+1, f.Judgement.Reason.Invariant
	}
	return nil
}

// catchWaived finds out whether a saboteur was not caught because the contract waives the invariant that it breaks.
func (s *saboteur) catchWaived(ctx context.Context, g *campaign.Campaign, row *Row) error {
	t, strict := g.Target, *g.Target.Harness
	strict.Contract.Waivers = nil
	t.Harness = &strict
	var again Row
	if err := s.catch(ctx, g, t, &again); err != nil {
		return err
	}
	if slices.ContainsFunc(g.Target.Contract.Waivers, func(w model.Waiver) bool { return w.Invariant == again.CaughtAs }) {
		row.WhyNot = "waived: " + string(again.CaughtAs)
	}
	return nil
}
