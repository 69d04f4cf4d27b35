package campaign

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// inSandboxes runs work in n sandboxes at once and adds up what each of them counted. A violation is reported even if the
// run was cut short, so it takes precedence over an error.
func (g *Campaign) inSandboxes(ctx context.Context, n int, total *Totals, work func(b *sandbox.Sandbox, own *Totals) error) error {
	var group errgroup.Group
	var mu sync.Mutex
	for range n {
		group.Go(func() error {
			return goexit.Wait(ctx, func() error {
				b, own := g.newSandbox(), newTotals()
				err := errors.Join(work(b, own), b.Close(context.WithoutCancel(ctx)))
				mu.Lock()
				defer mu.Unlock()
				total.add(own)
				return err
			})
		})
	}
	err := group.Wait()
	if total.failure != nil {
		return nil
	}
	return err
}

func (g *Campaign) newSandbox() *sandbox.Sandbox {
	return &sandbox.Sandbox{
		Target: g.Target, Server: g.Server, Program: g.program, PlanFile: g.Config.Folder.PlanFile(), ReusesSessions: g.reusesSessions,
	}
}
