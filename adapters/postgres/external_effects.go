package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

var (
	_ model.ExternalSystem = (*ExternalSystem)(nil)
	_ model.Reverser       = (*ExternalSystem)(nil)
)

// ExternalSystem records the external effects of a namespace: effects that are not committed together with DONE. Each call
// uses one of the usual guards against a second effect, or none.
//
// Every effect and every reversal is a row of the namespace's ledger, which [Admin.Effects] reads. The guard and the
// ledger row are written in one transaction and one round trip. So an effect that the guard refuses leaves no row, even
// if several calls use one key at once.
//
// The sessions have the namespace's name, so [Admin.Settled] waits for them and [Admin.Drop] ends them. The methods may
// be called from several goroutines.
type ExternalSystem struct {
	handle
}

// OpenExternalSystem opens the external effects of a namespace that [Admin.PrepareExternalSystem] has prepared, with a small pool of
// its own. If addr is not empty, it dials that proxy instead of the DSN's server. It sends nothing.
func OpenExternalSystem(ctx context.Context, dsn, namespace, addr string) (*ExternalSystem, error) {
	opts, err := namespaceOptions(namespace)
	if err != nil {
		return nil, err
	}
	o := &ExternalSystem{}
	open := OpenOptions{Options: opts, Addr: addr, ApplicationName: namespace}
	if err := o.open(ctx, dsn, open, externalStatements(opts)); err != nil {
		return nil, err
	}
	return o, nil
}

// Close ends the pool and waits for calls in flight.
func (o *ExternalSystem) Close() { o.close() }

// Apply applies the effect unless the guard refuses it; see [model.ExternalSystem]. If a message comes twice:
//
//   - Unguarded: each call applies the effect. It serves as the contrast: at least once.
//   - UniqueKey: an insert on the business key, on conflict do nothing. Exactly once.
//   - ForwardOnly: an order starts as pending and moves to booked, and only a pending order moves. Exactly once.
//   - IdempotencyKey: the provider remembers the keys that it has received. Exactly once, for as long as it remembers;
//     this one never forgets.
//   - FencingToken: refuses a token smaller than the greatest one the message was written with. It stops a stale owner.
//     It does not deduplicate: a claim that writes twice has the same token both times.
func (o *ExternalSystem) Apply(ctx context.Context, consumer, messageID string, guard model.Guard, token uint64, effect model.Effect) (applied bool, err error) {
	const op = "apply external effect"
	if err := errors.Join(checkKey(consumer, messageID), checkExternalEffect(effect), checkGuard(guard)); err != nil {
		return false, refused(op, err)
	}
	row := []any{effect.ID, effect.Account, effect.Amount, consumer, messageID}
	batch := isolated()
	switch guard {
	case model.Unguarded:
		batch.Queue(o.sql[ledgerSQL], row...)
	case model.UniqueKey:
		batch.Queue(o.sql[onceSQL("{business}")], row...)
	case model.ForwardOnly:
		batch.Queue(o.sql[pendingSQL], consumer, messageID)
		batch.Queue(o.sql[bookedSQL], row...)
	case model.IdempotencyKey:
		batch.Queue(o.sql[onceSQL("{provider}")], row...)
	case model.FencingToken:
		batch.Queue(o.sql[fencingTokenSQL], append(row, strconv.FormatUint(token, 10))...)
	}
	return o.wrote(ctx, op, batch)
}

// Reverse books the opposite of an effect, once for each effect id; see [model.Reverser]. It does not check that the
// effect was applied. A reversal cannot be reversed.
func (o *ExternalSystem) Reverse(ctx context.Context, consumer, messageID string, effect model.Effect) error {
	const op = "reverse"
	err := errors.Join(checkKey(consumer, messageID), checkText("effect id", effect.ID), checkExternalEffect(effect))
	if effect.Amount == math.MinInt64 {
		err = errors.Join(err, fmt.Errorf("amount %d has no opposite", effect.Amount))
	}
	if err != nil {
		return refused(op, err)
	}
	batch := isolated()
	batch.Queue(o.sql[reverseSQL], effect.ID, model.ReversalOf(effect.ID), effect.Account, -effect.Amount, consumer, messageID)
	_, err = o.wrote(ctx, op, batch)
	return err
}

// checkExternalEffect reserves the ids of reversals, because [ExternalSystem.Reconcile] recognizes reversals by their ids.
func checkExternalEffect(effect model.Effect) error {
	if strings.HasPrefix(effect.ID, model.ReversalOf("")) {
		return fmt.Errorf("effect id %q is reserved for a reversal", effect.ID)
	}
	return checkEffect(effect)
}

func checkGuard(guard model.Guard) error {
	if !slices.Contains(model.Guards(), guard) {
		return fmt.Errorf("guard %q is none of %q", guard, model.Guards())
	}
	return nil
}

func isolated() *pgx.Batch {
	batch := &pgx.Batch{}
	batch.Queue(isolationSQL)
	return batch
}

// wrote sends a pipeline and returns whether its last statement wrote a row. The last statement is the one that writes
// to the ledger.
func (o *ExternalSystem) wrote(ctx context.Context, op string, batch *pgx.Batch) (wrote bool, err error) {
	err = o.send(ctx, op, batch, func(results pgx.BatchResults) error {
		for range batch.Len() - 1 {
			tag, err := results.Exec()
			if err != nil {
				return err
			}
			wrote = tag.RowsAffected() > 0
		}
		return nil
	})
	return wrote && err == nil, err
}

func externalStatements(o Options) statements {
	return render(o.externalNames(), ledgerSQL, onceSQL("{business}"), onceSQL("{provider}"), pendingSQL, bookedSQL,
		fencingTokenSQL, reverseSQL, reconcileSQL)
}

// onceSQL implements two guards: a business unique key, and a provider with idempotency keys. It waits for an
// uncommitted key. The ledger row is selected from the inserted key, so a key that exists already adds no row.
func onceSQL(keys string) string {
	return `with fresh as (
	insert into ` + keys + ` (consumer, message_id)
	values ($4::text, $5::text)
	on conflict (consumer, message_id) do nothing
	returning consumer, message_id
)
insert into {ledger} (effect_id, account, amount, consumer, message_id)
select $1::text, $2::text, $3::bigint, f.consumer, f.message_id from fresh f`
}

// pendingSQL and bookedSQL are two statements, because all parts of one statement share a snapshot: its update would
// not find the order that it has just inserted. If bookedSQL waits for another transaction, it sees the order as that
// transaction left it.
const pendingSQL = `insert into {orders} (consumer, message_id, status)
values ($1::text, $2::text, 'pending')
on conflict (consumer, message_id) do nothing`

const bookedSQL = `with moved as (
	update {orders} r set status = 'booked'
	where r.consumer = $4::text and r.message_id = $5::text and r.status = 'pending'
	returning r.consumer, r.message_id
)
insert into {ledger} (effect_id, account, amount, consumer, message_id)
select $1::text, $2::text, $3::bigint, m.consumer, m.message_id from moved m`

// fencingTokenSQL compares the token with the greatest one under the row's lock. It accepts an equal token, because
// that is the same claim.
const fencingTokenSQL = `with passed as (
	insert into {tokens} as r (consumer, message_id, token)
	values ($4::text, $5::text, $6::text::numeric)
	on conflict (consumer, message_id) do update
	set token = excluded.token
	where r.token <= excluded.token
	returning r.consumer, r.message_id
)
insert into {ledger} (effect_id, account, amount, consumer, message_id)
select $1::text, $2::text, $3::bigint, p.consumer, p.message_id from passed p`

const reverseSQL = `with fresh as (
	insert into {reversals} (effect_id)
	values ($1::text)
	on conflict (effect_id) do nothing
	returning 1
)
insert into {ledger} (effect_id, account, amount, consumer, message_id)
select $2::text, $3::text, $4::bigint, $5::text, $6::text from fresh`
