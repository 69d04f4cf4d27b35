package selfcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/campaign"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// storeCheck gives each saboteur the plans that the user's own test runs.
type storeCheck struct {
	test  *campaign.Campaign
	ran   *campaign.Totals // of the random plans on the store as it is; nil: the test has none
	tiers []plan.Tier
	// passes checks the store as it is. The slow tiers run only if a saboteur gets that far.
	passes map[plan.Tier]func() error
}

// Run checks the store as it is, and then with each saboteur. If the store fails as it is, Run returns an error: a
// saboteur would prove nothing then.
func Run(ctx context.Context, t target.Target, c *config.Config) (*Result, error) {
	started := time.Now()
	check, err := newStoreCheck(ctx, t, *c)
	if err != nil {
		return nil, err
	}
	all := saboteurs()
	result := &Result{What: "store", Store: t.Name, Seed: check.test.Config.Seed, Rows: make([]Row, len(all))}
	var group errgroup.Group
	group.SetLimit(check.test.SpoiledAtOnce())
	for i := range all {
		group.Go(func() (err error) {
			result.Rows[i], err = check.try(ctx, &all[i])
			return err
		})
	}
	err = group.Wait()
	result.Took = time.Since(started)
	return result, err
}

func newStoreCheck(ctx context.Context, t target.Target, settings config.Config) (*storeCheck, error) {
	settings.Duration, settings.Shard = 0, config.Shard{} // a saboteur is caught or not, and there is nothing to add up
	settings.Workers = config.Goroutines                  // a saboteur lives in this process
	g, err := campaign.New(ctx, t, &settings)
	if err != nil {
		return nil, err
	}
	chosen := func(tiers ...plan.Tier) []plan.Tier {
		return slices.DeleteFunc(tiers, func(tier plan.Tier) bool { return !settings.HasTier(tier) })
	}
	fast, slow := chosen(plan.Stepped, plan.Concurrent), chosen(plan.Handwritten, plan.Chaos)
	c := &storeCheck{test: g, tiers: slices.Concat(fast, slow), passes: map[plan.Tier]func() error{}}
	for _, tier := range slow {
		c.passes[tier] = sync.OnceValue(func() error {
			totals, err := g.Again(ctx, c.ran, g.Target, tier)
			return cmp.Or(err, c.failureOf(ctx, totals))
		})
	}
	if settings.Only = fast; len(fast) == 0 {
		return c, nil
	}
	c.ran, err = g.Run(ctx)
	return c, cmp.Or(err, c.failureOf(ctx, c.ran))
}

func (c *storeCheck) failureOf(ctx context.Context, unspoiled *campaign.Totals) error {
	if unspoiled.Failure() == nil {
		return nil
	}
	r, err := c.test.Report(ctx, unspoiled)
	if err != nil {
		return err
	}
	return fmt.Errorf("scenarios: SelfCheck: %s fails without any saboteur, so a saboteur would prove nothing; run Test first\n%s", r.Store, r.Explain())
}

// try runs the plans against the spoiled store until one fails.
func (c *storeCheck) try(ctx context.Context, s *saboteur) (Row, error) {
	t := c.test.Target
	row := Row{Saboteur: s.name, WhyNot: s.whyNot(t, c.test.Planner.Profile)}
	if row.WhyNot != "" {
		return row, nil
	}
	started := time.Now()
	err := c.catch(ctx, s, t, &row)
	if err == nil && row.CaughtAs == "" && len(t.Contract.Waivers) > 0 {
		err = c.catchWaived(ctx, s, &row)
	}
	row.Took = time.Since(started)
	return row, err
}

// catch begins with the tier that shows the saboteur soonest.
func (c *storeCheck) catch(ctx context.Context, s *saboteur, t target.Target, row *Row) error {
	tiers := slices.Clone(c.tiers)
	if best := slices.Index(tiers, s.tier); best > 0 {
		tiers[0], tiers[best] = tiers[best], tiers[0]
	}
	for _, tier := range tiers {
		if passes := c.passes[tier]; passes != nil {
			if err := passes(); err != nil {
				return err
			}
		}
		totals, err := c.test.Again(ctx, c.ran, s.spoilTarget(t, c.test.Planner.Profile), tier)
		if err != nil {
			return fmt.Errorf("scenarios: SelfCheck: a store that %s: %w", s.name, err)
		}
		row.Plans += totals.Plans()
		if f := totals.Failure(); f != nil && f.Judgement.Verdict == checker.Violated {
			row.CaughtAs = f.Judgement.Reason.Invariant
			break
		}
	}
	return nil
}

// catchWaived finds out whether a saboteur was not caught because the contract waives the invariant that it breaks.
func (c *storeCheck) catchWaived(ctx context.Context, s *saboteur, row *Row) error {
	t, strict := c.test.Target, *c.test.Target.Harness
	strict.Contract.Waivers = nil
	t.Harness = &strict
	var again Row
	if err := c.catch(ctx, s, t, &again); err != nil {
		return err
	}
	if slices.ContainsFunc(c.test.Target.Contract.Waivers, func(w model.Waiver) bool { return w.Invariant == again.CaughtAs }) {
		row.WhyNot = "waived: " + string(again.CaughtAs)
	}
	return nil
}
