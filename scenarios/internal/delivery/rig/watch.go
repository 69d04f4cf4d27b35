package rig

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// Clean is [observe.Oracle.Clean], in a lane in which no other plan runs.
type Clean func(ctx context.Context, n int, order []int) (observe.Result, error)

// CancelOut is what a test of a total cannot check if it accepts repeats.
const CancelOut = "a lost effect beside a repeated one, because they cancel out in the watched total; watch each message with $1"

type watch struct {
	asking sync.Mutex
	oracle observe.Oracle
}

// Watches reports whether the test has a watching query.
func (r *Rig) Watches() bool { return observe.Has(r.Harness, adapters.Watches) }

// AskOracle lets the oracle make its clean deliveries, or use those that it knows.
func (r *Rig) AskOracle(clean Clean, ask func(*observe.Oracle) error) error {
	r.asking.Lock()
	defer r.asking.Unlock()
	r.oracle.Clean = clean
	return ask(&r.oracle)
}

// LearnWatches finds out what the watching queries return after clean deliveries.
func (r *Rig) LearnWatches(ctx context.Context, clean Clean) error {
	r.Called.Store(true)
	return r.AskOracle(clean, func(o *observe.Oracle) error { return o.Learn(ctx, r.Name) })
}

// WatchedTables returns the tables that a delivery writes and a watching query names. It lists the other ones as not checked.
func (r *Run) WatchedTables(ctx context.Context, deliver func() error) (watched []string, err error) {
	if !r.rig.Watches() {
		return nil, deliver()
	}
	before, err := r.Lane.Data.Checksums(ctx)
	if err = errors.Join(err, deliver()); err != nil {
		return nil, err
	}
	after, err := r.Lane.Data.Checksums(ctx)
	watched, others := r.Lane.Data.Written(before, after)
	r.rig.NotCheckedIf(len(others) > 0, "tables that were written, and that no watching query names: "+strings.Join(others, ", "))
	return watched, err
}
