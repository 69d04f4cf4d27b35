// Package leak checks for leaked goroutines after its tests. Its handlers are right.
package leak

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"testing"

	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

func TestMain(m *testing.M) {
	var options []goleak.Option
	if function := os.Getenv("IGNORED_FUNCTION"); function != "" {
		options = append(options, goleak.IgnoreAnyFunction(function))
	}
	goleak.VerifyTestMain(m, options...)
}

const schema = `CREATE TABLE inbox (id varchar(200) PRIMARY KEY)`

func TestPostgres(t *testing.T) {
	scenarios.Test(t, pgtest.Handler(t, schema, inbox(`INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`)))
}

func TestMariaDB(t *testing.T) {
	scenarios.Test(t, mariadbtest.Handler(t, schema, inbox(`INSERT IGNORE INTO inbox VALUES (?)`)))
}

func TestRedis(t *testing.T) {
	scenarios.Test(t, redistest.Handler(t, claim))
}

func TestRedisWithSubscription(t *testing.T) {
	scenarios.Test(t, redistest.Database(t).Service(func(alive context.Context, rdb *redis.Client) scenarios.Handler {
		subscription := rdb.Subscribe(alive, "cancel")
		go func() {
			defer subscription.Close()
			select {
			case <-subscription.Channel():
				t.Error("the kit has ended the subscription")
			case <-alive.Done():
			}
		}()
		return claim(rdb)
	}))
}

func inbox(insert string) func(*sql.DB) scenarios.Handler {
	return func(db *sql.DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer tx.Rollback()
			result, err := tx.ExecContext(ctx, insert, m.ID)
			if err != nil {
				return err
			}
			if inserted, err := result.RowsAffected(); inserted == 0 {
				return err
			}
			if err := m.ApplyTx(ctx, tx); err != nil {
				return err
			}
			return tx.Commit()
		}
	}
}

func claim(rdb *redis.Client) scenarios.Handler {
	return func(ctx context.Context, m scenarios.Message) error {
		before, err := rdb.SetArgs(ctx, m.ID, "claimed", redis.SetArgs{Mode: "NX", Get: true, TTL: scenarios.Lease}).Result()
		if before == "done" {
			return nil
		}
		if !errors.Is(err, redis.Nil) {
			return errors.New("the message is claimed, or Redis has failed")
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		return rdb.Set(context.WithoutCancel(ctx), m.ID, "done", 0).Err()
	}
}
