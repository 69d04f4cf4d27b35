package run

import (
	"context"
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// ReverseDuplicates does what a team does about duplicate external effects: it reverses all but the first effect of each
// message, by their ids. It does so twice, because a reconciliation job is run again, too. Then the balance must be as if
// each message had one effect. It returns how many effects were reversed.
func ReverseDuplicates(ctx context.Context, b *sandbox.Sandbox, h *history.History) (reversed int, err error) {
	reverser := b.Reverser()
	if reverser == nil {
		return 0, nil
	}
	external := map[string]bool{} // by effect id
	for i := range h.Operations {
		if o := &h.Operations[i]; o.Kind == model.External {
			external[o.Effect.ID] = true
		}
	}
	seen := map[model.Key]bool{}
	expected := int64(0)
	for _, row := range h.Effects {
		if !external[row.Effect.ID] {
			continue
		}
		if !seen[row.Key] {
			seen[row.Key] = true
			expected += row.Effect.Amount
			continue
		}
		reversed++
		for range 2 {
			err := timeout.Call(ctx, func(ctx context.Context) error {
				return reverser.Reverse(ctx, row.Key.Consumer, row.Key.ID, row.Effect)
			})
			if err != nil {
				return reversed, fmt.Errorf("scenarios: %s: reverse an effect: %w", b.Target.Name, err)
			}
		}
	}
	if reversed == 0 {
		return 0, nil
	}
	found, err := b.ReadEffects(ctx)
	if err != nil {
		return reversed, err
	}
	balance := int64(0)
	for _, a := range found {
		original, _ := strings.CutPrefix(a.Effect.ID, model.ReversalOf(""))
		if seen[model.Key{Consumer: a.Consumer, ID: a.MessageID}] && external[original] {
			balance += a.Effect.Amount
		}
	}
	if balance != expected {
		return reversed, fmt.Errorf("scenarios: %s: after %d effects were reversed the balance is %d, want %d", b.Target.Name, reversed, balance, expected)
	}
	return reversed, nil
}
