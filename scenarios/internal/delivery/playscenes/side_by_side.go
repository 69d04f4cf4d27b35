package playscenes

import (
	"context"
	"errors"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
)

// ErrLeftOut ends a plan that has taken too long for its purpose.
var ErrLeftOut = errors.New("the plan was left out")

// SideBySide runs so many plans at once, in their order. It leaves out those that have not begun after an error or a last outcome.
func SideBySide(ctx context.Context, scenes []Scene, atOnce int, play func(context.Context, Scene) (*Outcome, error), isLast func(*Outcome) bool) ([]Outcome, error) {
	outcomes := make([]Outcome, len(scenes))
	var plans errgroup.Group
	var ended atomic.Bool
	plans.SetLimit(atOnce)
	for i := range scenes {
		outcomes[i].Scene = scenes[i]
		plans.Go(func() error {
			if ended.Load() {
				return nil
			}
			o, err := play(ctx, scenes[i])
			activity.Of(ctx).CountScene()
			if errors.Is(err, ErrLeftOut) {
				return nil
			}
			if err == nil {
				outcomes[i] = *o
			}
			if err != nil || (isLast(o) && !scenes[i].FillsTable) {
				ended.Store(true)
			}
			return err
		})
	}
	return outcomes, plans.Wait()
}
