package relaytest_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// variant is the one thing in which an outbox differs from a right one.
type variant int

const (
	_ variant = iota

	publishesInTransaction
	publishesAfterCommit
	alsoPublishesAfterCommit // right: the outbox row is the fallback
	rowBesideTransaction
	rowAfterCommit
	writesNothing

	cursor       // reads above the highest number that it has seen
	lockedCursor // right: the writers take their numbers under a lock
	marksFirst
	marksAllUnsent
	skipsFailed
	skipLocked  // right, unless the order matters
	takesNoLock // right: two relays may both publish an event
	newID
	dropsID
	neverReconnects
	noConfirms
	roundRobin
	wrongAddress
	dropsOne
	marksInBatch     // right
	readsTen         // right
	marksBeyondBatch // as readsTen, but it also marks the row after a full batch
	countsAttempts
	keepsDeadLetters // as countsAttempts, and the test knows where they are
	waitsForDead     // as keepsDeadLetters, but no event overtakes one of its key
	stopsAtDead      // as waitsForDead, but no event overtakes one of any key
	buriesAfterDead  // as keepsDeadLetters, but after the first dead letter it gives up each event unsent
	buriesItsKey     // right: the same for the key of that dead letter only
	marksOnlyFirstTry
	sendsAgainLater  // whatever it has sent, a second later
	marksFirstInTurn // as marksFirst, and the relays of all plans share a lock
	marksLate        // right: it sends each event for a second, as if it saved its progress rarely

	noAcks
	leaderAck
	transientQueue
	transientMessages
	transientToQuorum // right: a quorum queue stores each message
)

// dropping chooses the one event that the variant dropsOne loses in all its plans.
type dropping struct {
	left atomic.Int64 // events before it
	seen sync.Map     // by id
}

// drops spares an event that comes again, because the broker may have it already.
func (d *dropping) drops(id string) bool {
	_, isRepeat := d.seen.LoadOrStore(id, true)
	return !isRepeat && d.left.Add(-1) == 0
}

var dropper dropping

type outbox struct {
	variant
	mariadb bool
}

const schema = `CREATE TABLE orders (id varchar(40));
	CREATE TABLE outbox (n serial, id varchar(40), customer varchar(40), body varchar(200), sent bool DEFAULT false, attempts int DEFAULT 0,
		written timestamp(6) DEFAULT current_timestamp(6));
	CREATE TABLE relay (name int, seen bigint); INSERT INTO relay VALUES (1, 0), (2, 0)`

func (o outbox) database(t *testing.T) scenarios.Database[*sql.DB] {
	if o.mariadb {
		return mariadbtest.Database[*sql.DB](t, schema)
	}
	if slices.Contains([]variant{keepsDeadLetters, waitsForDead, stopsAtDead, buriesAfterDead, buriesItsKey}, o.variant) {
		return pgtest.Database[*sql.DB](t, schema).DeadLetters(`SELECT count(*) FROM outbox WHERE id = $1 AND attempts >= 5`)
	}
	return pgtest.Database[*sql.DB](t, schema)
}

func (o outbox) to(address string) string {
	if o.variant == wrongAddress {
		return "typo"
	}
	return address
}

type executor interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
}

var placeholder = regexp.MustCompile(`\$\d`)

func (o outbox) exec(ctx context.Context, on executor, statement string, values ...any) error {
	if o.mariadb {
		statement = placeholder.ReplaceAllString(statement, "?")
	}
	_, err := on.ExecContext(ctx, statement, values...)
	return err
}

func (o outbox) write(ctx context.Context, db *sql.DB, connect producer, e scenarios.Event) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	row := func(on executor) func() error {
		return func() error {
			return o.exec(ctx, on, `INSERT INTO outbox (id, customer, body) VALUES ($1, $2, $3)`, e.ID, e.Key, string(e.Body))
		}
	}
	order := func() error { return o.exec(ctx, tx, `INSERT INTO orders VALUES ($1)`, e.ID) }
	lock := func() error { return o.exec(ctx, tx, `SELECT 1 FROM relay WHERE name = 2 FOR UPDATE`) }
	send := func() error { return connect(func(send publish) error { return send(ctx, e) }) }
	steps, differs := map[variant][]func() error{
		publishesInTransaction:   {order, send, tx.Commit},
		publishesAfterCommit:     {order, tx.Commit, send},
		alsoPublishesAfterCommit: {order, row(tx), tx.Commit, send},
		rowBesideTransaction:     {order, row(db), tx.Commit},
		rowAfterCommit:           {order, tx.Commit, row(db)},
		lockedCursor:             {order, lock, row(tx), tx.Commit},
		writesNothing:            {tx.Commit},
	}[o.variant]
	if !differs {
		steps = []func() error{order, row(tx), tx.Commit}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (o outbox) relay(ctx context.Context, db *sql.DB, send publish) error {
	for ; ctx.Err() == nil; time.Sleep(40 * time.Millisecond) {
		if err := o.round(ctx, db, send); err != nil && o.variant != neverReconnects {
			return err
		}
	}
	return nil
}

type row struct {
	scenarios.Event
	n int64
}

func (o outbox) due(ctx context.Context, tx *sql.Tx) (all []row, err error) {
	where := `NOT sent ORDER BY n`
	switch o.variant {
	case skipLocked:
		where += ` FOR UPDATE SKIP LOCKED`
	case takesNoLock:
	case readsTen, marksBeyondBatch:
		where += ` LIMIT 10 FOR UPDATE`
	case countsAttempts, keepsDeadLetters:
		where = `NOT sent AND attempts < 5 ORDER BY n`
	case waitsForDead:
		where = `NOT sent AND attempts < 5 AND n = (SELECT min(n) FROM outbox o WHERE NOT o.sent AND o.customer = outbox.customer)`
	case stopsAtDead:
		where = `attempts < 5 AND n = (SELECT min(n) FROM outbox o WHERE NOT o.sent)`
	case buriesAfterDead, buriesItsKey:
		bury := `UPDATE outbox SET attempts = 5 WHERE NOT sent AND EXISTS (SELECT FROM outbox o WHERE o.attempts >= 5 AND (o.customer = outbox.customer OR $1))`
		if err := o.exec(ctx, tx, bury, o.variant == buriesAfterDead); err != nil {
			return nil, err
		}
		where = `NOT sent AND attempts < 5 ORDER BY n`
		if o.variant == buriesAfterDead { // an event may commit right after that statement
			where = `NOT EXISTS (SELECT FROM outbox o WHERE o.attempts >= 5) AND ` + where
		}
	case sendsAgainLater:
		where = `NOT sent OR written < now() - interval '1 second' ORDER BY n`
	case cursor, lockedCursor:
		where = `n > (SELECT seen FROM relay WHERE name = 1) ORDER BY n`
		fallthrough
	default:
		if err := o.exec(ctx, tx, `SELECT 1 FROM relay WHERE name = 1 FOR UPDATE`); err != nil {
			return nil, err
		}
	}
	rows, err := tx.QueryContext(ctx, `SELECT n, id, customer, body FROM outbox WHERE `+where)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var r row
		err = errors.Join(err, rows.Scan(&r.n, &r.ID, &r.Key, &r.Body))
		all = append(all, r)
	}
	return all, errors.Join(err, rows.Err())
}

var oneRound sync.Mutex

func (o outbox) round(ctx context.Context, db *sql.DB, send publish) error {
	if o.variant == marksFirstInTurn {
		oneRound.Lock()
		defer oneRound.Unlock()
		o.variant = marksFirst
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	due, err := o.due(ctx, tx)
	if err != nil {
		return err
	}
	var skipped error
	for _, r := range due {
		mark := `UPDATE outbox SET sent = true WHERE n = $1`
		switch o.variant {
		case cursor, lockedCursor:
			mark = `UPDATE relay SET seen = $1 WHERE name = 1`
		case marksAllUnsent:
			mark += ` OR NOT sent`
		case marksOnlyFirstTry:
			mark += ` AND attempts = 0`
		case sendsAgainLater:
			mark = `UPDATE outbox SET sent = true, written = now() WHERE n = $1`
		case marksLate:
			mark += ` AND written < now() - interval '1 second'`
		case marksBeyondBatch:
			if len(due) == 10 {
				mark += ` OR n = $1 + 1`
			}
		case marksFirst:
			err = o.exec(ctx, db, mark, r.n)
		case dropsOne:
			if dropper.drops(r.ID) {
				return errors.Join(o.exec(ctx, tx, mark, r.n), tx.Commit())
			}
		case newID:
			r.ID = rand.Text()
		case dropsID:
			r.ID, r.Body = "", nil
		}
		if err = cmp.Or(err, send(ctx, r.Event)); err == nil && o.variant == marksInBatch {
			err = errors.Join(o.exec(ctx, tx, `SHOW timezone`), o.exec(ctx, tx, fmt.Sprint(`SELECT 1 FROM relay; DELETE FROM outbox WHERE n = `, r.n)))
		} else if err == nil {
			err = o.exec(ctx, tx, mark, r.n)
		} else if o.countsAttempts() {
			return errors.Join(err, o.exec(ctx, tx, `UPDATE outbox SET attempts = attempts + 1 WHERE n = $1`, r.n), tx.Commit())
		} else if o.variant == skipsFailed {
			skipped, err = err, nil
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(skipped, tx.Commit())
}

func (o outbox) countsAttempts() bool {
	return slices.Contains([]variant{countsAttempts, keepsDeadLetters, waitsForDead, stopsAtDead, buriesAfterDead, buriesItsKey, marksOnlyFirstTry}, o.variant)
}
