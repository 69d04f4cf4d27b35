package broken

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a [Postgres] and a [PostgresConsumer] that only a crash or a refused connection shows. A call that fails on an
// open connection does not.
const (
	AcknowledgesEarly Flaw = "acknowledges-early" // a commit returns before it is on disk
	RefusedIsDone     Flaw = "refused-is-done"    // if no connection can be opened, the message is skipped
	RefusedIsNew      Flaw = "refused-is-new"     // if no connection can be opened, the claim is granted
	NeverReconnects   Flaw = "never-reconnects"   // a circuit breaker opens at the first refused connection and never closes
)

// circuitBreaker belongs to one handle.
type circuitBreaker struct{ open atomic.Bool }

var errCircuitOpen = errors.New("broken: the circuit is open")

// refused reports that no connection could be opened: the server is down, is starting, or has no free connection.
func refused(err error) bool {
	var connecting *pgconn.ConnectError
	return errors.As(err, &connecting)
}

// withoutServer answers a claim if no connection could be opened.
func (p *Postgres) withoutServer(now time.Time, lease time.Duration, err error) (model.Record, bool, error) {
	switch p.flaw {
	case RefusedIsDone:
		return model.Record{State: model.Done, Attempts: 1, UpdatedAt: now}, false, nil
	case RefusedIsNew:
		return model.Record{State: model.Processing, Attempts: 1, Token: "0", LeaseUntil: now.Add(lease), UpdatedAt: now}, true, nil
	}
	return model.Record{}, false, err
}

// withoutServer answers a delivery if no connection could be opened.
func (c PostgresConsumer) withoutServer(err error) (model.Result, error) {
	switch c.flaw {
	case RefusedIsDone:
		return model.ResultDuplicate, nil
	case NeverReconnects:
		c.circuit.open.Store(true)
	}
	return model.ResultInFlight, err
}
