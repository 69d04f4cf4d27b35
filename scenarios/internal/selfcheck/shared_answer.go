package selfcheck

import (
	"context"
	"runtime"
	"sync"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// sharesAnswers lets a claim attempt wait for another one that is under way, and gives both the same answer, as request
// coalescing does.
func sharesAnswers(target.Profile) spoiled {
	var mu sync.Mutex
	underWay := map[model.Key]*sharedCall{}
	return spoiled{call: func(ctx context.Context, h handle, c *target.Call) error {
		if c.Kind != model.Begin {
			return h.do(ctx, c)
		}
		mu.Lock()
		first, found := underWay[c.Key]
		if !found {
			first = &sharedCall{answered: make(chan struct{})}
			underWay[c.Key] = first
		}
		mu.Unlock()
		if found {
			select {
			case <-first.answered:
				*c = first.call
				return first.err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		for range yields {
			runtime.Gosched()
		}
		first.err = h.do(ctx, c)
		first.call = *c
		mu.Lock()
		delete(underWay, c.Key)
		mu.Unlock()
		close(first.answered)
		return first.err
	}}
}

// yields gives other workers the time to ask, because a store in memory answers at once.
const yields = 20

type sharedCall struct {
	answered chan struct{}
	call     target.Call
	err      error
}
