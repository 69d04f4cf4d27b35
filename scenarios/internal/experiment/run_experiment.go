package experiment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/store/campaign"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

const defaultMessages = 2_000

// Run runs the delivery experiment with a store.
func Run(ctx context.Context, t target.Target, c *config.Config) (Experiment, error) {
	if c.Plan != "" || c.History != "" {
		return Experiment{}, errors.New("scenarios: configuration: the delivery experiment generates its own plans: EFFECTONCE_PLAN and EFFECTONCE_HISTORY are for tests that call Test")
	}
	began := time.Now()
	g, err := campaign.New(ctx, t, c)
	if err != nil {
		return Experiment{}, err
	}
	e := Experiment{Schema: checker.Schema, Store: t.Name, Seed: c.Seed, Messages: cmp.Or(c.Messages, defaultMessages)}
	rows, err := measureAll(ctx, g, e.Messages)
	if err != nil {
		return Experiment{}, err
	}
	e.sortIntoTables(rows)
	e.Took = time.Since(began)
	return e, e.write(c)
}

// measured is a row with its result.
type measured struct {
	rowSettings
	row Row
}

// measureAll measures the rows, several at once. The first error ends the others.
func measureAll(ctx context.Context, g *campaign.Campaign, messages int) ([]measured, error) {
	rows := allRows(g.Planner.Profile)
	out := make([]measured, len(rows))
	group, ctx := errgroup.WithContext(ctx)
	switch {
	case g.OneAtATime():
		group.SetLimit(1)
	case g.Target.Upstream != "":
		group.SetLimit(campaign.SandboxesOnServer)
	default:
		group.SetLimit(runtime.GOMAXPROCS(0))
	}
	for i, s := range rows {
		group.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return goexit.Wait(ctx, func() error {
				row, err := measureRow(ctx, g, s, i, messages)
				out[i] = measured{s, row}
				return err
			})
		})
	}
	return out, group.Wait()
}

// measureRow runs the plan of one row in a namespace of its own and counts the effects.
func measureRow(ctx context.Context, g *campaign.Campaign, s rowSettings, number, messages int) (Row, error) {
	began := time.Now()
	plan, err := planAtRates(g.Planner.Profile, s, g.Config.Seed, number, messages)
	if err != nil {
		return Row{}, fmt.Errorf("scenarios: %s: %w", g.Target.Name, err)
	}
	t := g.Target
	if !s.mode.HasStore() {
		t = t.WithoutStore()
	}
	b := &sandbox.Sandbox{Target: t, Server: g.Server}
	r, err := campaign.RunPlan(ctx, b, plan)
	if err = errors.Join(err, b.Close(ctx)); err != nil {
		return Row{}, err
	}
	contract, took := g.Planner.Profile.Contract, max(tick*time.Duration(plan.Chaos.Rounds), time.Since(began))
	if contract.Retention == model.ByItself && s.mode.HasStore() && took >= contract.Window {
		return Row{}, fmt.Errorf("scenarios: %s: the delivery experiment took longer than the dedup window, %v, after which the store forgets; use fewer messages (EFFECTONCE_MESSAGES)", g.Target.Name, contract.Window)
	}
	r.History.Seed = g.Config.Seed
	row := Row{Semantics: s.semantics, EffectMode: s.mode, AckLoss: s.ackLoss, Crash: rateOfCrashes, plan: plan, ran: r}
	judge := &stores.Judge{ByKey: true}
	j := r.Judge(judge)
	row.countEffects(r.History)
	row.check(s, r, &j, judge)
	row.Took = time.Since(began)
	if len(row.Wrong) == 0 {
		row.ran = nil
	}
	return row, nil
}

// countEffects counts the effects that the external system or the store has, whatever the calls answered.
func (r *Row) countEffects(h *history.History) {
	effects := map[model.Key]int{}
	for _, e := range h.Effects {
		effects[e.Key]++
		r.Processed++
		r.Balance += e.Effect.Amount
	}
	for _, n := range effects {
		r.Duplicated += n - 1
	}
	messages := len(r.plan.Keys)
	r.Lost = messages - len(effects)
	r.ExactlyOnce = r.Duplicated == 0 && r.Lost == 0 && r.Balance == int64(messages)
}
