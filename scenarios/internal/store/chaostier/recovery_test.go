package chaostier_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

// oneAttempt is a correct store that makes a message DEAD at its second claim. It has no Replay.
type oneAttempt struct {
	mu   sync.Mutex
	rows map[model.Key]model.Record
}

func (s *oneAttempt) Begin(_ context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := model.Key{Consumer: consumer, ID: id}
	r, known := s.rows[k]
	switch {
	case !known:
		r = model.Record{State: model.Processing, Attempts: 1, LeaseUntil: now.Add(lease), UpdatedAt: now}
	case r.State == model.Processing && !now.Before(r.LeaseUntil):
		r.State, r.LeaseUntil, r.UpdatedAt = model.Dead, time.Time{}, now
	}
	s.rows[k] = r
	return r, !known, nil
}

func (s *oneAttempt) Complete(_ context.Context, consumer, id string, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := model.Key{Consumer: consumer, ID: id}
	switch r := s.rows[k]; r.State {
	case model.Processing:
		s.rows[k] = model.Record{State: model.Done, Attempts: 1, UpdatedAt: now}
	case model.Done:
	default:
		return model.ErrNotFound
	}
	return nil
}

func (s *oneAttempt) Prune(_ context.Context, before time.Time) (n int, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, r := range s.rows {
		if r.State == model.Done && r.UpdatedAt.Before(before) {
			delete(s.rows, k)
			n++
		}
	}
	return n, nil
}

func TestDeadMessageIsNotLost(t *testing.T) {
	h := scenarios.Harness{
		Name: "one attempt", Contract: model.Contract{MaxAttempts: 1},
		Open: scenarios.Shared(func() model.Store { return &oneAttempt{rows: map[model.Key]model.Record{}} }),
	}
	c := chaosPlan{class: "worker-crash", effects: []string{"unique-key", "unique-key"}}
	p := runPlan(t, h, c.with("delivery-fault k1 delivery=1 fault=crash point=after-begin"))
	p.want(t, checker.Pass, 0, 1)
	for _, cell := range p.Matrix {
		if cell.NotTried == "" && (cell.Dead != 1 || cell.Lost != 0) {
			t.Errorf("%+v: %s, want one dead message and no lost one", cell, cell.Verdict())
		}
	}
}

// circuitBreaker refuses the next calls after one without an answer.
type circuitBreaker struct {
	model.Store
	mu     sync.Mutex
	refuse int
}

func (b *circuitBreaker) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refuse > 0 {
		b.refuse--
		return model.Record{}, false, model.NoEffect(errors.New("the circuit is open"))
	}
	r, claimed, err := b.Store.Begin(ctx, consumer, id, now, lease)
	if model.OutcomeOf(err) == model.Unknown {
		b.refuse = 15
	}
	return r, claimed, err
}

func TestRunWaitsForOpenCircuitBreaker(t *testing.T) {
	h := servers.Redis(t)
	open := h.Open
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		if err != nil {
			return nil, err
		}
		return &circuitBreaker{Store: s}, nil
	}
	c := chaosPlan{class: "network", effects: []string{"unguarded", "unguarded"}}
	runPlan(t, h, c.with("w1 environment-fault fault=black-hole-up round=1 rounds=3")).want(t, checker.Pass, 1, 1)
}
