package looptest

import (
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// lane is a namespace in which plans run. Usually all plans share one, because their messages have different ids. If the test watches a
// total, or the loop has a long lease, each plan needs a lane to itself.
type lane struct {
	namespace string
	data      *observe.Data
	drop      func() error
}

// mostLanes bounds the databases of one test.
const mostLanes = 4

func (s *suite) openLane(ctx context.Context) (_ *lane, err error) {
	l := &lane{}
	if l.namespace, l.drop, err = playscenes.Prepare(ctx, s.Harness); err != nil {
		return nil, err
	}
	if l.data, err = observe.Open(ctx, s.Harness, l.namespace); err == nil && (s.watch != nil || s.hasLongLease()) {
		x := s.newExecution(cleanPlan(0), mode{lane: l}) // a loop may create its tables when it starts
		if err = x.run(ctx, x.startAll, x.waitForDeclaration, x.stop); err == nil {
			err = l.data.Save(ctx)
		}
	}
	if err != nil {
		return nil, errors.Join(err, l.close())
	}
	return l, nil
}

func (l *lane) close() error {
	l.data.Close()
	return l.drop()
}

// enter waits until a plan can run. A plan that crashes the server runs alone, and in the only namespace. A plan that ages the data
// has its lane to itself.
func (s *suite) enter(ctx context.Context, p *plan.Plan) (_ *lane, leave func(), err error) {
	crashesServer := slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Fault.OfServer() })
	ownLanes := s.watchesTotal() || s.hasLongLease()
	share := int64(1)
	switch all := int64(atOnce(s.Harness, s.config)); {
	case crashesServer || s.oneAtATime || !ownLanes && slices.ContainsFunc(p.Steps, isClock):
		share = all
	case ownLanes:
		share = all / mostLanes
	}
	if err := s.slots.Acquire(ctx, share); err != nil {
		return nil, nil, err
	}
	if !ownLanes {
		return s.first, func() { s.slots.Release(share) }, nil
	}
	for crashesServer && len(s.idle) > 1 && err == nil {
		err = (<-s.idle).close()
	}
	var l *lane
	if err == nil {
		select {
		case l = <-s.idle:
		default:
			l, err = s.openLane(ctx)
		}
	}
	if err != nil {
		s.slots.Release(share)
		return nil, nil, err
	}
	return l, func() { s.idle <- l; s.slots.Release(share) }, nil
}

// closeLanes removes all namespaces. No plan runs.
func (s *suite) closeLanes() (err error) {
	for len(s.idle) > 0 {
		err = errors.Join(err, (<-s.idle).close())
	}
	return err
}
