package handlertest

import (
	"context"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// This file learns which watched columns a job writes in separate transactions. Two jobs may pass those in different orders.

// snapshots are what the watches show between the requests of one delivery and its jobs.
type snapshots struct {
	read func() (observe.Result, error)

	mu      sync.Mutex
	changes []observe.Result
	err     error
	isOver  bool
}

// take does nothing for nil. It reads a change again, because a commit may fall between the queries of two watches.
func (s *snapshots) take() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isOver || s.err != nil {
		return
	}
	now, err := s.read()
	if err == nil && len(s.changes) > 0 && now.Equal(s.changes[len(s.changes)-1]) {
		return
	}
	if err == nil {
		now, err = s.read()
	}
	s.changes, s.err = append(s.changes, now), err
}

// beginSnapshots lets each request of a job take one, unless it is inside a transaction.
func (x *execution) beginSnapshots(ctx context.Context) {
	if !x.suite.defersWork || !x.suite.Watches() {
		return
	}
	s := &snapshots{read: func() (observe.Result, error) { return x.Lane.Data.Read(ctx, x.messages) }}
	s.take()
	x.snapshots.Store(s)
}

// endSnapshots returns each state of the watches so far, up to the present one.
func (x *execution) endSnapshots() ([]observe.Result, error) {
	s := x.snapshots.Swap(nil)
	if s == nil {
		return nil, nil
	}
	s.take()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isOver = true
	return s.changes, s.err
}

func (x *execution) learnFromSnapshots() error {
	all, err := x.endSnapshots()
	if all == nil || err != nil {
		return err
	}
	return x.suite.AskOracle(x.suite.deliverCleanly, func(o *observe.Oracle) error {
		o.LearnGroups(all)
		return nil
	})
}
