package kafkatest_test

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const inboxSchema = `CREATE TABLE inbox (id text PRIMARY KEY)`

// once runs work in a transaction that also remembers the id.
func once(ctx context.Context, db *sql.DB, id string, work func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	r, err := tx.ExecContext(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", id)
	if err != nil {
		return err
	}
	if isNew, err := r.RowsAffected(); err != nil || isNew == 0 {
		return err
	}
	if err := work(tx); err != nil {
		return err
	}
	return tx.Commit()
}

func inbox(ctx context.Context, db *sql.DB, m scenarios.Message) error {
	return once(ctx, db, m.ID, func(tx *sql.Tx) error { return m.ApplyTx(ctx, tx) })
}

func loopOn(t *testing.T, d scenarios.Database[*sql.DB], handle func(context.Context, *sql.DB, scenarios.Message) error, onError func(error) error) scenarios.Harness {
	return kafkatest.LoopWith(t, d, func(ctx context.Context, env kafkatest.Env, db *sql.DB) error {
		return consumeWith(ctx, env, func(ctx context.Context, value []byte) error { return handle(ctx, db, env.Message(value)) }, onError)
	})
}

func goOn(error) error { return nil }

func TestMissingTableIsSetUpError(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	for name, onError := range map[string]func(error) error{"the loop ends": stopAtError, "the loop hides the error": goOn} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, `error … relation "inbox" does not exist`, loopOn(t, pgtest.Database[*sql.DB](t, "CREATE TABLE other ()"), inbox, onError))
		})
	}
}

// librdkafka with group.protocol=consumer finds its coordinator, misses the request in the broker's versions, and gives up.
func TestNewGroupProtocolIsNamed(t *testing.T) {
	t.Parallel()
	expect(t, "error … group.protocol=classic", kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...))
		if err != nil {
			return err
		}
		defer client.Close()
		heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		heartbeat.Group = env.Group
		_, err = heartbeat.RequestWith(ctx, client)
		return err
	}))
}

func TestOrderOfEffectsBySQL(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of loops")
	t.Parallel()
	for want, arrange := range map[string]func([]string){"pass": func([]string) {}, "OUT OF ORDER": slices.Reverse[[]string]} {
		h := kafkatest.LoopWith(t, pgtest.Database[*sql.DB](t, inboxSchema), func(ctx context.Context, env kafkatest.Env, db *sql.DB) error {
			client, err := newClient(env)
			if err != nil {
				return err
			}
			defer client.Close()
			for err == nil {
				var statements []string
				client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { statements = append(statements, env.Message(r.Value).SQL()) })
				arrange(statements)
				for _, s := range statements {
					if _, err := db.ExecContext(ctx, s); err != nil {
						return err
					}
				}
				err = errors.Join(ctx.Err(), client.CommitUncommittedOffsets(ctx))
			}
			return err
		})
		expect(t, want, h, onlyPlan(twoMessages), scenarios.InOrder(), scenarios.AtLeastOnce())
	}
}

func TestSlowLoopWithoutDedupIsDoubled(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a loop")
	t.Parallel()
	expect(t, "DOUBLED", kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		return consumeWith(ctx, env, func(ctx context.Context, value []byte) error {
			m := env.Message(value)
			time.Sleep(scenarios.Lease + 100*time.Millisecond)
			return m.Apply(ctx)
		}, stopAtError)
	}), onlyPlan("publish k1; publish k1"))
}
