package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// reuse is the shortcut of giving a new worker the Postgres backends of a crashed one. A handler can tell them from new ones, see
// [proxy.SessionPool], so the suite checks the shortcut before it learns anything with it, and again when a plan fails.
type reuse struct {
	isSetUp bool
	// postponesReuse is for processes that start slowly. Trying the shortcut takes six starts, and only the search repays those.
	postponesReuse bool
	reuseWorks     bool        // a delivery went the same way on reused backends
	misled         atomic.Bool // the pool has changed what a plan did, so nothing that the suite has learned counts
}

var errReuseShows = errors.New("handlertest: the handler behaves differently on reused Postgres backends")

func (s *suite) reusesBackends() bool {
	return !s.postponesReuse && s.Allowed().Has(playscenes.ReusedBackends)
}

// useNewBackends is for a suite that has learned nothing on reused ones.
func (s *suite) useNewBackends(why string) {
	s.Rig.Forbid(playscenes.ReusedBackends)
	s.Observe("each worker got new Postgres backends, which is slower, because " + why)
}

// mayHaveFailedByReuse also counts an error in the set-up, such as that of a worker which cannot log in.
func (s *suite) mayHaveFailedByReuse(err error) bool {
	failedInSetUp := err != nil && !errors.As(err, new(unsearchable)) && !s.isSetUp
	return s.misled.Load() || failedInSetUp && s.reusesBackends() && s.First != nil && s.First.Pool.Reused()
}

// tryReuse switches the pool off unless a new worker handles a message and its duplicate in the same way on reused backends
// as on new ones. The first round fills the pool.
func (s *suite) tryReuse(ctx context.Context) (err error) {
	if !s.reusesBackends() || s.Upstream == "" {
		return nil
	}
	defer func() { err = errors.Join(err, s.First.Data.Restore(ctx)) }()
	if first, err := s.deliverInNewWorkers(ctx, true); err != nil || !first.onPostgres || !first.acknowledged {
		return err // after a failed login, the test starts again without the pool
	}
	fresh, err := s.deliverInNewWorkers(ctx, false)
	if err != nil {
		return err
	}
	reused, failed := s.deliverInNewWorkers(ctx, true)
	if s.reuseWorks = failed == nil && reused == fresh; !s.reuseWorks {
		s.useNewBackends("a delivery went differently on reused ones")
	}
	return nil
}

// tryPostponedReuse leaves job workers alone, because they are kept with their connections.
func (s *suite) tryPostponedReuse(ctx context.Context) error {
	if !s.postponesReuse || s.defersWork || !s.UsesPostgres() || s.MayNoticeReuse() {
		return nil
	}
	s.postponesReuse = false
	if err := s.tryReuse(ctx); err != nil || !s.reuseWorks { // a worker may not be able to log in to a reused backend
		s.Rig.Forbid(playscenes.ReusedBackends)
	}
	return ctx.Err()
}

// course is how a clean delivery and its duplicate went.
type course struct {
	requests                 string // sorted, because a handler may send some side by side
	onPostgres, acknowledged bool
}

func (s *suite) deliverInNewWorkers(ctx context.Context, pooled bool) (c course, err error) {
	p := planOf("w1 deliver k1 fault=crash point=after-complete; w1 deliver k1")
	err = s.execute(ctx, p, mode{shortcuts: playscenes.ReusedBackends.If(pooled)}, func(_ context.Context, x *execution) error {
		var requests []string
		for i, d := range x.begun() {
			for _, stop := range d.Trace() {
				if stop.Request.Protocol == proxy.Postgres {
					requests = append(requests, fmt.Sprint(i, " ", x.withoutIDs(stop.Request.Text), " ", stop.Reply.Failed))
				}
			}
		}
		slices.Sort(requests)
		c = course{strings.Join(slices.Compact(requests), "\n"), requests != nil, x.begun()[0].did(model.Acknowledged)}
		return nil
	})
	return c, err
}
