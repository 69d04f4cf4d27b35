package probe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// callsWatched is enough to tell the store's traffic from that of tests that run at the same time, which also goes on between calls.
const callsWatched = 12

// missingUpstream returns a gap if the harness names no server, but the process sends something to one in every call of
// the store. It is only a gap, because the store may send something else, such as metrics.
func missingUpstream(ctx context.Context, b *sandbox.Sandbox, h *worker.Handle) []string {
	if b.Target.Upstream != "" {
		return nil
	}
	before := sentSegments()
	for i := 0; i < callsWatched && (i == 0 || len(before) > 0); i++ {
		handleOnce(ctx, h, b.Target.Contract, b.Namespace(), newMessage(b.Target.Contract, 10+i, b.Namespace()))
		now := sentSegments()
		maps.DeleteFunc(now, func(server string, sent uint64) bool {
			earlier, known := before[server]
			return i > 0 && !known || sent <= earlier
		})
		before = sentSegments()
		maps.DeleteFunc(before, func(server string, sent uint64) bool { return sent != now[server] })
	}
	if len(before) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Upstream is not set, but every call sent something to %s: if this is the store's server, set Upstream to it and connect to env.Addr",
		slices.Sorted(maps.Keys(before))[0])}
}
