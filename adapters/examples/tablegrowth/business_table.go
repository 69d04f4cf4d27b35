package tablegrowth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

// Orders is a business table that is its own dedup table. The message says "book this order". The order's row has the message
// id as its key, and a state that only moves forward:
//
//	pending      the order exists, but no worker has claimed it; the contract sees no record
//	processing   PROCESSING, with a lease
//	done         DONE; the same statement has written account and amount to this row
//
// So a message costs one row, and the effect and its record cannot disagree.
//
// A done order has to stay for a while, because the broker may still redeliver its message. Prune moves orders that are done
// and older than the cut-off to an archive table. The archive has no unique key. It is business data, and dedup does not
// care how long it is kept.
//
// Times come from the caller's clock, in microseconds; the end of a lease is rounded up. A claim's token is never used
// again. All methods may be called from several goroutines and processes at once. They never retry, and each except Prune is
// one round trip.
type Orders struct {
	pool    *pgxpool.Pool
	names   *strings.Replacer
	accepts func(consumer, messageID string) error
}

var (
	_ model.Store           = (*Orders)(nil)
	_ model.Fencer          = (*Orders)(nil)
	_ model.EffectCommitter = (*Orders)(nil)
	_ model.Reader          = (*Orders)(nil)
)

// OrdersContract returns the contract of [Orders].
func OrdersContract() model.Contract {
	return model.Contract{Precision: time.Microsecond, AcceptsKey: postgres.Contract().AcceptsKey}
}

// NewOrders returns a store on a pool, which the caller closes, and on a table in the schema. An empty table name means
// "orders". It sends nothing.
func NewOrders(pool *pgxpool.Pool, schema, table string) (*Orders, error) {
	table = cmp.Or(table, "orders")
	if err := (postgres.Options{Schema: schema, Table: table}).Validate(); err != nil {
		return nil, err
	}
	if pool == nil {
		return nil, errors.New("tablegrowth: new orders: no pool")
	}
	p := tableNameOf(postgres.Options{Schema: schema, Table: table})
	return &Orders{pool: pool, accepts: OrdersContract().AcceptsKey, names: strings.NewReplacer(
		"{schema}", pgx.Identifier{p.schema}.Sanitize(),
		"{orders}", p.quoted(""),
		"{archive}", p.quoted("_archive"),
		"{index}", pgx.Identifier{p.table + "_terminal"}.Sanitize(),
		"{batch}", strconv.Itoa(postgres.DefaultPruneBatch),
	)}, nil
}

// Begin claims a message whose order is missing, is pending, or has an expired lease.
func (o *Orders) Begin(ctx context.Context, consumer, messageID string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	const op = "begin"
	from, until := micros(now), microsUp(now.Add(lease))
	switch err := o.accepts(consumer, messageID); {
	case err != nil:
		return model.Record{}, false, refused(op, err)
	case now.IsZero():
		return model.Record{}, false, refused(op, errors.New("now is zero"))
	case lease < time.Microsecond:
		return model.Record{}, false, refused(op, fmt.Errorf("lease %v is shorter than a microsecond", lease))
	case !until.After(from):
		return model.Record{}, false, refused(op, fmt.Errorf("lease %v ends before it begins", lease))
	}
	batch := newBatch()
	batch.Queue(o.names.Replace(ordersBeginSQL), consumer, messageID, from, until)
	batch.Queue(o.names.Replace(ordersLookupSQL), consumer, messageID)
	var r orderRow
	claimed := false
	err := runBatch(ctx, o.pool, op, batch, func(results pgx.BatchResults) error {
		tag, err := results.Exec()
		if err != nil {
			return err
		}
		claimed = tag.RowsAffected() == 1
		return r.scan(results.QueryRow())
	})
	if err != nil {
		return model.Record{}, false, err
	}
	return r.record(), claimed, nil
}

// Complete marks a claimed order as done, whichever worker claimed it. Account and amount stay empty.
func (o *Orders) Complete(ctx context.Context, consumer, messageID string, now time.Time) error {
	const op = "complete"
	if err := o.check(consumer, messageID, now); err != nil {
		return refused(op, err)
	}
	changed, err := o.update(ctx, op, ordersCompleteSQL, consumer, messageID, micros(now))
	if err == nil && !changed {
		return fmt.Errorf("tablegrowth: %s: %w", op, model.ErrNotFound)
	}
	return err
}

// CompleteClaim marks an order as done if the claim is still current. The lease may have expired, as long as no other worker
// took over.
func (o *Orders) CompleteClaim(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time) error {
	return o.finish(ctx, "complete claim", consumer, messageID, claim, now, nil, nil, nil)
}

// CommitEffect is CompleteClaim that also writes the effect to the order's row, in the same statement.
func (o *Orders) CommitEffect(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, effect model.Effect) error {
	return o.finish(ctx, "commit effect", consumer, messageID, claim, now, &effect.ID, &effect.Account, &effect.Amount)
}

func (o *Orders) finish(ctx context.Context, op, consumer, messageID string, claim model.Record, now time.Time, id, account *string, amount *int64) error {
	if err := o.check(consumer, messageID, now); err != nil {
		return refused(op, err)
	}
	token, err := strconv.ParseInt(claim.Token, 10, 64)
	if err != nil {
		return fmt.Errorf("tablegrowth: %s: %q is not a token of this store: %w", op, claim.Token, model.ErrFenced)
	}
	changed, err := o.update(ctx, op, ordersFinishSQL, consumer, messageID, token, micros(now), id, account, amount)
	if err == nil && !changed {
		return fmt.Errorf("tablegrowth: %s: claim %s: %w", op, claim.Token, model.ErrFenced)
	}
	return err
}

func (o *Orders) check(consumer, messageID string, now time.Time) error {
	if now.IsZero() {
		return errors.New("now is zero")
	}
	return o.accepts(consumer, messageID)
}

func (o *Orders) update(ctx context.Context, op, statement string, args ...any) (changed bool, err error) {
	batch := newBatch()
	batch.Queue(o.names.Replace(statement), args...)
	err = runBatch(ctx, o.pool, op, batch, func(results pgx.BatchResults) error {
		tag, err := results.Exec()
		changed = tag.RowsAffected() == 1
		return err
	})
	return changed, err
}
