package handlertest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file is for code that keeps its connections in a variable of its package. The test's process then holds only one instance
// of it, so all workers are goroutines of that one.

// lockPatience is the silence after which a schedule assumes that a worker waits for a lock in the process.
const lockPatience = 20 * time.Millisecond

var errKeepsFirstPool = errors.New("a second worker sent its requests through the connections of the first one, so your code opens them only once, as with sync.Once. " +
	"They end when the kit crashes that worker; open them again in each call of the function that opens the handler")

// findSharedConnections finds out whether all workers are one process.
func (s *suite) findSharedConnections(ctx context.Context) error {
	borrowers, err := s.findBorrowers(ctx)
	if err != nil {
		return err
	}
	if borrowers.second && !borrowers.first {
		return s.Errorf("%w", errKeepsFirstPool)
	}
	s.workers.shareConnections = borrowers.first
	s.workers.isOneProcess = borrowers.first || s.Config.OneInstance
	if s.workers.isOneProcess && !s.Config.OneInstance {
		s.Undecided(note.SharedConnections, "the workers share their connections, so the kit tested your code as one process, in which a lock in memory can hide a race. "+
			"Keep the connections in the function that opens the handler, or add scenarios.OneInstance() if your service never runs twice at once")
	}
	return nil
}

// borrowers says which of two workers has sent its requests through the connections of the other one.
type borrowers struct{ first, second bool }

// findBorrowers opens two workers, and looks through whose connections each one sends.
func (s *suite) findBorrowers(ctx context.Context) (borrowers, error) {
	if s.Upstream == "" {
		return borrowers{}, nil
	}
	m := s.withIdleWorkers().forPurpose(probingConnections)
	p := planOf("w1 deliver k1; w2 deliver k2")
	var borrows [2]bool // by worker
	err := s.execute(ctx, plan.With(p, nil), m, func(ctx context.Context, x *execution) error {
		for i := range p.Steps {
			c, err := x.consumer(ctx, &p.Steps[i])
			if err != nil {
				return err
			}
			c.isBroken.Store(!s.startsSlowly())
		}
		for i := range borrows {
			own, other := x.consumers[i].Proxy, x.consumers[1-i].Proxy
			ownBefore, otherBefore := own.Requests(), other.Requests()
			if err := x.extend(ctx, p.Steps[i]); err != nil {
				return err
			}
			borrows[i] = own.Requests() == ownBefore && other.Requests() > otherBefore && x.happened(i+1, deliverylog.Acknowledged)
		}
		hasEffect := len(x.dueMessages()) > 0 && s.input.eachHasEffect // a refusal may have another cause
		if x.Group.IgnoresServers() && hasEffect {
			return s.Errorf("%w", rig.ErrIgnoresServers)
		}
		return nil
	})
	if borrows[0] || borrows[1] {
		err = errors.Join(err, s.closeIdle(ctx, s.First))
	}
	return borrowers{first: borrows[0], second: borrows[1]}, errors.Join(err, s.restore(ctx, s.First))
}

// awaitPreviousInstance waits for the deliveries of the previous instance, because they would reach the server through the connections of
// the next one.
func (x *execution) awaitPreviousInstance(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timeout.Grace)
	defer cancel()
	for _, d := range x.begunDeliveries() {
		select {
		case <-d.Done():
		case <-ctx.Done():
		}
	}
}

// sharesHandler reports whether some plans run two deliveries at once in one process. If all workers are one process, each plan does.
func (s *suite) sharesHandler() bool {
	return s.loop == nil && !s.Config.OneAtATime && !s.workers.isOneProcess
}

// isOneProcess reports whether all workers of the plan are goroutines of one process.
func (x *execution) isOneProcess() bool {
	return x.suite.workers.isOneProcess || x.control == playscenes.InOneProcess
}

// askAboutSharedClient is for a client that serves one caller at a time, as a pgx.Conn does. It refuses a second delivery while the
// kit holds a request of the first one. It would mix up their transactions between two requests, where the kit cannot stop it.
func (s *suite) askAboutSharedClient(ctx context.Context) error {
	if !s.sharesHandler() || s.Upstream == "" || s.Config.Events != nil {
		return nil
	}
	p := planOf("w1 deliver k1 held=1; w2 deliver k2 process=shared")
	return s.execute(ctx, p, s.quickly().forPurpose(probing), func(ctx context.Context, x *execution) (err error) {
		refusals := x.find(2, deliverylog.HandlerError)
		if len(refusals) > 0 && len(x.lastDelivery().Trace()) == 0 {
			s.Undecided(note.SharedClient, fmt.Sprintf("a second delivery through one handler failed with %q, before it had sent a request. "+
				"If deliveries share one connection, they can also commit or roll back each other's writes: use a pool. "+
				"If each process handles one message at a time, add scenarios.OneAtATime()", refusals[0].Detail))
		}
		for _, d := range x.running() {
			err = errors.Join(err, x.letGo(ctx, d, plan.NoFault))
		}
		return err
	})
}
