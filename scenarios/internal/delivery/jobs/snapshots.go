package jobs

import (
	"context"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// A job may write the watched columns in separate transactions, and two jobs may pass those in different orders. The oracle learns which
// columns change together from snapshots between the requests of one clean job.

// snapshots are the states that the watches show, one after the other.
type snapshots struct {
	read func() (observe.Result, error)

	mu     sync.Mutex
	states []observe.Result
	err    error
	isOver bool
}

// BeginSnapshots lets each request of a job take a snapshot, unless it is inside a transaction.
func (t *Tracker) BeginSnapshots(ctx context.Context) {
	if !t.profile.hasJobs() || !t.profile.rig.Watches() {
		return
	}
	s := &snapshots{read: func() (observe.Result, error) { return t.run.Lane.Data.Read(ctx, t.messages) }}
	s.take()
	t.snapshots.Store(s)
}

// TakeSnapshot does nothing unless snapshots have begun.
func (t *Tracker) TakeSnapshot() {
	if s := t.snapshots.Load(); s != nil {
		s.take()
	}
}

// EndSnapshots returns each state of the watches so far, up to the present one.
func (t *Tracker) EndSnapshots() ([]observe.Result, error) {
	s := t.snapshots.Swap(nil)
	if s == nil {
		return nil, nil
	}
	s.take()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isOver = true
	return s.states, s.err
}

// take reads a new state twice, because a commit may fall between the queries of two watches.
func (s *snapshots) take() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isOver || s.err != nil {
		return
	}
	state, err := s.read()
	if err == nil && len(s.states) > 0 && state.Equal(s.states[len(s.states)-1]) {
		return
	}
	if err == nil {
		state, err = s.read()
	}
	s.states = append(s.states, state)
	s.err = err
}
