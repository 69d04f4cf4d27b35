package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/reuse"
)

// backendReuse is the shortcut of giving a new worker the Postgres backends of a crashed one. A handler can tell them from new ones, see
// [proxy.SessionPool], so the suite checks the shortcut before it learns anything with it, and again when a plan fails.
type backendReuse struct {
	isSetUp bool // the suite has learned and calibrated all that it needs
	// postponesReuse is for processes that start slowly. Trying the shortcut takes six starts, and only the search repays those.
	postponesReuse  bool
	hasAffectedPlan atomic.Bool // reuse has changed what a plan did, so nothing that the suite has learned counts
}

var errReuseShows = errors.New("handlertest: the handler behaves differently on reused Postgres backends")

func (s *suite) reusesBackends() bool {
	return !s.backends.postponesReuse && s.Allowed().Has(playscenes.ReusedBackends)
}

// useNewBackends is for a suite that has learned nothing on reused ones.
func (s *suite) useNewBackends(why string) {
	s.Rig.Forbid(playscenes.ReusedBackends)
	s.Observe("each worker got new Postgres backends, which is slower, because " + why)
}

// mayHaveFailedByReuse also counts an error in the set-up, such as that of a worker which cannot log in.
func (s *suite) mayHaveFailedByReuse(err error) bool {
	failedInSetUp := err != nil && !errors.As(err, new(unsearchable)) && !s.backends.isSetUp
	if s.backends.hasAffectedPlan.Load() {
		return true
	}
	if !failedInSetUp || !s.reusesBackends() {
		return false
	}
	return s.First != nil && s.First.Pool.Reused()
}

// tryReuse switches the pool off unless a new worker handles a message and its duplicate in the same way on reused backends
// as on new ones.
func (s *suite) tryReuse(ctx context.Context) (_ reuse.Result, err error) {
	if !s.reusesBackends() || s.Upstream == "" {
		return reuse.Unknown, nil
	}
	result := reuse.Check(func(withPool bool) reuse.Trial {
		trial, trialErr := s.deliverInNewWorkers(ctx, withPool)
		if !trial.Reused { // otherwise the shortcut may be the cause of the error
			err = trialErr
		}
		return trial
	})
	if result == reuse.Differs && err == nil {
		s.useNewBackends("a delivery went differently on reused ones")
	}
	return result, errors.Join(err, s.First.Data.Restore(ctx))
}

// tryPostponedReuse tries the shortcut for processes that start slowly.
func (s *suite) tryPostponedReuse(ctx context.Context) error {
	if !s.backends.postponesReuse {
		return nil
	}
	if !s.UsesPostgres() || s.MayNoticeReuse() {
		return nil
	}
	s.backends.postponesReuse = false
	if result, err := s.tryReuse(ctx); err != nil || result == reuse.Unknown {
		s.Rig.Forbid(playscenes.ReusedBackends)
	}
	return ctx.Err()
}

// deliverInNewWorkers delivers a message and its duplicate. Their course is their requests to Postgres.
func (s *suite) deliverInNewWorkers(ctx context.Context, withPool bool) (trial reuse.Trial, err error) {
	p := planOf("w1 deliver k1 fault=crash point=after-complete; w1 deliver k1")
	m := mode{shortcuts: playscenes.ReusedBackends.If(withPool)}
	err = s.execute(ctx, p, m, func(_ context.Context, x *execution) error {
		var requests []string
		for i, d := range x.begunDeliveries() {
			for _, stop := range d.Trace() {
				if stop.Request.Protocol == proxy.Postgres {
					requests = append(requests, fmt.Sprint(i, " ", x.withoutIDs(stop.Request.Text), " ", stop.Reply.Failed))
				}
			}
		}
		slices.Sort(requests) // a handler may send some side by side
		trial.Course = strings.Join(slices.Compact(requests), "\n")
		trial.NeedsNoPool = requests == nil
		trial.Failed = !x.begunDeliveries()[0].did(deliverylog.Acknowledged)
		return nil
	})
	trial.Failed = trial.Failed || err != nil
	trial.Reused = withPool && s.First.Pool.Reused()
	return trial, err
}
