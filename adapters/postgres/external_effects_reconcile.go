package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// Reconcile repairs duplicate effects after the fact, for effects without a guard. For each message of the consumer it
// reverses all effects but the first, and returns the effects that it reversed. The ledger stays append-only; its
// balance is then one effect for each message.
//
//   - Each effect is reversed once, by its id, as in [ExternalSystem.Reverse]. So Reconcile may be repeated after an error or
//     a lost reply, and may run concurrently.
//   - One call is one transaction. It may miss effects that are booked while it runs; the next call finds them.
//   - A concurrent Reverse may reverse the very effect that Reconcile keeps.
//
// Effects with the same id cannot be told apart. Reconcile leaves their messages alone and names them in its error,
// after it has repaired all others.
func (o *ExternalSystem) Reconcile(ctx context.Context, consumer string) (repaired []model.Applied, err error) {
	const op = "reconcile"
	if err := checkText("consumer", consumer); err != nil {
		return nil, refused(op, err)
	}
	var ambiguous error
	batch := isolated()
	batch.Queue(o.sql[reconcileSQL], consumer, model.ReversalOf(""))
	err = o.send(ctx, op, batch, func(results pgx.BatchResults) error {
		rows, err := results.Query()
		if err != nil {
			return err
		}
		var shared bool
		found := model.Applied{Consumer: consumer}
		into := []any{&shared, &found.MessageID, &found.Effect.ID, &found.Effect.Account, &found.Effect.Amount}
		_, err = pgx.ForEachRow(rows, into, func() error {
			if shared {
				ambiguous = errors.Join(ambiguous, fmt.Errorf("postgres: %s: message %q: several effects have the id %q", op, found.MessageID, found.Effect.ID))
			} else {
				repaired = append(repaired, found)
			}
			return nil
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	return repaired, ambiguous
}

// reconcileSQL returns the effects that it reversed (with false), and those that share their id with another one (with
// true).
//
// The first effect of a message is the first one in the ledger. The ledger is append-only, so this order never changes.
// An effect is reversed only if an earlier one is visible. So the earliest effect stays, even if one of two concurrent
// reconciliations sees an effect more. Both insert the ids in the same order, so they cannot deadlock.
const reconcileSQL = `with effects as materialized (
	select l.message_id, l.effect_id, l.account, l.amount,
		row_number() over (partition by l.message_id order by l.ctid) as place,
		count(*) over (partition by l.effect_id) as bearers
	from {ledger} l
	where l.consumer = $1::text and not starts_with(l.effect_id, $2::text)
		and not exists (select from {reversals} v where v.effect_id = l.effect_id)
), surplus as materialized (
	select e.message_id, e.effect_id, e.account, e.amount
	from effects e
	where e.place > 1 and e.message_id not in (select d.message_id from effects d where d.bearers > 1)
), fresh as (
	insert into {reversals} (effect_id)
	select s.effect_id from surplus s order by s.effect_id
	on conflict (effect_id) do nothing
	returning effect_id
), booked as (
	insert into {ledger} (effect_id, account, amount, consumer, message_id)
	select $2::text || s.effect_id, s.account, -s.amount, $1::text, s.message_id
	from surplus s join fresh f on f.effect_id = s.effect_id
)
select false, s.message_id, s.effect_id, s.account, s.amount from surplus s join fresh f on f.effect_id = s.effect_id
union all
select true, e.message_id, e.effect_id, e.account, e.amount from effects e where e.bearers > 1`
