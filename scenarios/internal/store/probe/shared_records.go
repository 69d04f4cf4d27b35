package probe

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// WorkersAreSeparate reports whether a worker of a store in process does not see the records of another one. In a test this is
// mostly a mistake of the harness: its Open makes a new store for each worker.
func WorkersAreSeparate(ctx context.Context, here *sandbox.Sandbox) bool {
	if here.Target.Upstream != "" {
		return false
	}
	first, err := OpenFirst(ctx, here)
	if err != nil {
		return false
	}
	clock := here.NewClock()
	team := worker.NewTeam(&plan.Plan{Zones: []int{0, 0}}, &clock, false)
	second, err := here.Open(ctx, &team[1])
	if err != nil {
		return false
	}
	k := newMessage(here.Target.Contract, 2, here.Namespace())
	if claimed, _ := handleOnce(ctx, first, here.Target.Contract, here.Namespace(), k); !claimed {
		return false
	}
	if _, met := handleOnce(ctx, first, here.Target.Contract, here.Namespace(), k); !met {
		return false // the first worker forgets its own records, too
	}
	claimed, _ := handleOnce(ctx, second, here.Target.Contract, here.Namespace(), k)
	return claimed
}
