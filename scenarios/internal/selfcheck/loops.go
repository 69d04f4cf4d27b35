package selfcheck

import (
	"context"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/looptest"
)

// loopSaboteur makes a correct consume loop wrong in one way, by what its messages do.
type loopSaboteur struct {
	name    string
	repeats bool // it only repeats effects
	spoil   func(adapters.Message) adapters.EffectCounter
}

func loopSaboteurs() []loopSaboteur {
	return []loopSaboteur{
		{"does not make the effect", false, func(m adapters.Message) adapters.EffectCounter { return repeated{m, 0} }},
		{"makes the effect twice", true, func(m adapters.Message) adapters.EffectCounter { return repeated{m, 2} }},
		{"goes on after an error", false, func(m adapters.Message) adapters.EffectCounter { return deaf{m} }},
	}
}

// deaf hides that an effect has failed.
type deaf struct{ adapters.Message }

// Apply implements [adapters.EffectCounter].
func (d deaf) Apply(ctx context.Context) error {
	_ = d.Message.Apply(ctx)
	return nil
}

// ApplyTx implements [adapters.EffectCounter].
func (d deaf) ApplyTx(ctx context.Context, insert func(string) error) error {
	_ = d.Message.ApplyTx(ctx, transaction(insert))
	return nil
}

// transaction passes a statement on to the transaction of the loop.
type transaction func(statement string) error

// ExecContext is what [adapters.Message.ApplyTx] calls.
func (t transaction) ExecContext(_ context.Context, statement string, _ ...any) error {
	return t(statement)
}

// Commit tells [adapters.Message.ApplyTx] that this is a transaction. The loop commits its own one.
func (t transaction) Commit() {}

// Statement implements [adapters.EffectCounter].
func (d deaf) Statement() string { return d.SQL() }

// RunLoop is [Run] for a consume loop.
func RunLoop(ctx context.Context, h *adapters.Harness, c *config.Config) (*Result, error) {
	announces, err := looptest.Announces(ctx, h, c)
	if err != nil {
		return nil, err
	}
	var all []spoiledHarness
	if !announces {
		all = append(all, spoiledHarness{name: "acknowledges a message without its work", harness: h, play: looptest.Withholding})
	}
	for _, s := range loopSaboteurs() {
		spoiled, loop := *h, *h.Loop
		loop.Run = func(ctx context.Context, env adapters.LoopEnv) error {
			read := env.Message
			env.Message = func(value []byte) adapters.Message {
				m := read(value)
				return adapters.NewMessage(m.ID, m.Body, s.spoil(m))
			}
			return h.Loop.Run(ctx, env)
		}
		spoiled.Loop = &loop
		whyNot := ""
		if s.repeats && c.MayRepeat {
			whyNot = "the option AtLeastOnce accepts repeated effects"
		}
		if !announces {
			whyNot = "the kit only observes the effects, so it cannot spoil them"
		}
		all = append(all, spoiledHarness{name: s.name, whyNot: whyNot, harness: &spoiled})
	}
	return runScenes(ctx, "consume loop", looptest.Scenes, looptest.Run, h, all, c)
}
