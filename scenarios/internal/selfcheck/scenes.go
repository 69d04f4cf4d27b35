package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// spoiledHarness is a team's own code with a saboteur in it.
type spoiledHarness struct {
	name    string // what the code does now
	whyNot  string // why the test cannot show it; empty: it can
	harness *adapters.Harness
	play    scenesOnly // if the saboteur is not in the harness; else nil
}

// harnessesAtOnce bounds the connections of the spoiled code.
const harnessesAtOnce = 3

// The two ways to test a handler or a consume loop.
type (
	scenesOnly func(context.Context, *adapters.Harness, *config.Config) (checker.Report, error)
	wholeTest  func(context.Context, *adapters.Harness, *config.Config, func(checker.Report)) (checker.Report, error)
)

// runScenes plays the scenes with the code as it is, and then with each saboteur. Spoiled code fails in a scene, so the whole
// test runs only if its options leave the scenes out.
func runScenes(ctx context.Context, what string, play scenesOnly, whole wholeTest, h *adapters.Harness, all []spoiledHarness, c *config.Config) (*Result, error) {
	if !slices.Contains(c.ChosenTiers(), plan.Handwritten) {
		play = func(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
			return whole(ctx, h, c, func(checker.Report) {})
		}
	}
	started := time.Now()
	r, err := play(ctx, h, c)
	if err != nil {
		return nil, err
	}
	if r.Verdict != checker.Pass {
		return nil, fmt.Errorf("scenarios: SelfCheck: %s fails without any saboteur, so a saboteur would prove nothing; run Test first\n%s", h.Name, r.Explain())
	}
	result := &Result{What: what, Store: h.Name, Seed: r.Seed, Rows: make([]Row, len(all))}
	var group errgroup.Group
	group.SetLimit(harnessesAtOnce)
	for i, s := range all {
		if result.Rows[i] = (Row{Saboteur: s.name, WhyNot: s.whyNot}); s.whyNot != "" {
			continue
		}
		group.Go(func() error {
			started := time.Now()
			if s.play == nil {
				s.play = play
			}
			r, err := s.play(ctx, s.harness, c)
			if err != nil {
				return fmt.Errorf("scenarios: SelfCheck: a %s that %s: %w", what, s.name, err)
			}
			row := &result.Rows[i]
			if row.Plans, row.Took = r.Counts.Plans, time.Since(started); len(r.Reasons) > 0 {
				row.CaughtAs = r.Reasons[0].Invariant
			}
			return nil
		})
	}
	err = group.Wait()
	result.Took = time.Since(started)
	return result, err
}

// repeated makes an effect so many times.
type repeated struct {
	adapters.Message
	times int
}

// Apply implements [adapters.EffectCounter].
func (r repeated) Apply(ctx context.Context) (err error) {
	_ = r.SQL() // even without an effect, the kit has to see that the code calls it
	for range r.times {
		err = errors.Join(err, r.Message.Apply(ctx))
	}
	return err
}

// ApplyTx implements [adapters.EffectCounter].
func (r repeated) ApplyTx(ctx context.Context, insert func(string) error) (err error) {
	statement := r.Statement()
	for range r.times {
		err = errors.Join(err, insert(statement))
	}
	return err
}

// Statement implements [adapters.EffectCounter].
func (r repeated) Statement() string { return r.SQL() }
