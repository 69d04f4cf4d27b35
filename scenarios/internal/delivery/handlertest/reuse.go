package handlertest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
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
	pool         *proxy.SessionPool
	whyNotReused string // empty: the pool is on
	scenesOnNew  bool   // a bug on another path may show only on new backends
	isSetUp      bool
	misled       atomic.Bool // the pool has changed what a plan did, so nothing that the suite has learned counts
}

var errReuseShows = errors.New("handlertest: the handler behaves differently on reused Postgres backends")

// reusing returns nil if each worker gets new backends.
func (r *reuse) reusing() *proxy.SessionPool {
	if r.whyNotReused != "" {
		return nil
	}
	return r.pool
}

// mayHaveFailedByReuse also counts an error in the set-up, such as that of a worker which cannot log in.
func (r *reuse) mayHaveFailedByReuse(err error) bool {
	return r.misled.Load() || err != nil && !errors.As(err, new(unsearchable)) && !r.isSetUp && r.reusing() != nil && r.pool.Reused()
}

// tryReuse switches the pool off unless a new worker handles a message and its duplicate in the same way on reused backends
// as on new ones. The first round fills the pool.
func (s *suite) tryReuse(ctx context.Context) (err error) {
	if s.reusing() == nil || s.Upstream == "" {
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
	if reused, failed := s.deliverInNewWorkers(ctx, true); failed != nil || reused != fresh {
		s.whyNotReused = "a delivery went differently on reused ones"
	}
	s.scenesOnNew = fresh.makesCustomSettings()
	return nil
}

// course is how a clean delivery and its duplicate went.
type course struct {
	requests                 string // sorted, because a handler may send some side by side
	onPostgres, acknowledged bool
}

func (s *suite) deliverInNewWorkers(ctx context.Context, pooled bool) (c course, err error) {
	p := planOf("w1 deliver k1 fault=crash point=after-complete; w1 deliver k1")
	err = s.execute(ctx, p, mode{alone: true, fresh: true, pooled: pooled}, func(_ context.Context, x *execution) error {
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

// makesCustomSettings reports whether the requests define a setting, which a reused backend keeps as an empty one.
func (c course) makesCustomSettings() bool {
	return regexp.MustCompile(`(?im)\bset_config\b|^\d+ SET (LOCAL |SESSION )?"?\w+\.`).MatchString(c.requests)
}

// blamesReuse gets a violation that did not happen again on new backends. The pool is to blame if the plan fails each time that the
// pool is the only difference. A rare bug would not.
func (s *suite) blamesReuse(ctx context.Context, o *playscenes.Outcome) bool {
	if s.reusing() == nil || !s.pool.Reused() {
		return false
	}
	m := faithfully()
	m.pooled = true
	if !s.recursTwice(ctx, o, m) {
		return false
	}
	s.misled.Store(true)
	return true
}
