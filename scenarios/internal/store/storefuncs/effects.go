package storefuncs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/model"
)

// Ledger has the effects of one namespace. The table of a Database holds only the number of an effect, because the ids of a plan
// have any length and any bytes.
type Ledger struct {
	Statement func(number string) string // nil: there are no transactions

	mu      sync.Mutex
	offered []model.Applied // by number
	Applied []model.Applied // outside a transaction
}

// Effects returns the effects that were applied outside a transaction, and those whose numbers the table's rows hold.
func (l *Ledger) Effects(rows []model.Applied) ([]model.Applied, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	effects := slices.Clone(l.Applied)
	for _, row := range rows {
		number, err := strconv.Atoi(row.Effect.ID)
		if err != nil || number < 0 || number >= len(l.offered) {
			return nil, fmt.Errorf("adapters: the table of effects has the row %q, which no call has written", row.Effect.ID)
		}
		effects = append(effects, l.offered[number])
	}
	return effects, nil
}

// OfferedEffect is the effect of one call.
type OfferedEffect struct {
	Ledger *Ledger
	Effect model.Applied
	Taken  atomic.Bool // the store has applied the effect, or asked for its statement
	// Failure returns the handler's error for one try; nil: the effect never fails.
	Failure func() error
}

func (e *OfferedEffect) plannedFailure() error {
	if e.Failure == nil {
		return nil
	}
	return e.Failure()
}

func (e *OfferedEffect) Apply(context.Context) error {
	if err := e.plannedFailure(); err != nil {
		return err
	}
	e.Taken.Store(true)
	e.Ledger.mu.Lock()
	defer e.Ledger.mu.Unlock()
	e.Ledger.Applied = append(e.Ledger.Applied, e.Effect)
	return nil
}

func (e *OfferedEffect) ApplyTx(_ context.Context, insert func(statement string) error) error {
	if e.Ledger.Statement == nil {
		return errors.New("adapters: ApplyTx needs a database of pgtest, mariadbtest or sqlitetest; in memory call Apply")
	}
	failure := e.plannedFailure()
	if failure != nil && !isAfterWrite(failure) {
		return failure
	}
	if err := insert(e.Statement()); err != nil {
		return err
	}
	return failure
}

// isAfterWrite reports whether the plan lets the handler write before it fails. The store then has to roll that write back.
func isAfterWrite(failure error) bool {
	planned, ok := failure.(interface{ AfterWrite() bool })
	return ok && planned.AfterWrite()
}

func (e *OfferedEffect) Statement() string {
	if e.Ledger.Statement == nil {
		return ""
	}
	e.Taken.Store(true)
	e.Ledger.mu.Lock()
	defer e.Ledger.mu.Unlock()
	e.Ledger.offered = append(e.Ledger.offered, e.Effect)
	number := len(e.Ledger.offered) - 1
	return e.Ledger.Statement(strconv.Itoa(number))
}

func (*OfferedEffect) PutAside() {}

// NoEffect is for a completion whose message has had its effect elsewhere.
type NoEffect struct{}

func (NoEffect) Apply(context.Context) error                       { return nil }
func (NoEffect) ApplyTx(context.Context, func(string) error) error { return nil }
func (NoEffect) Statement() string                                 { return "SELECT 1" }
func (NoEffect) PutAside()                                         {}
