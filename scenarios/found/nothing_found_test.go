package found_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// A few random plans suffice here, because the hand-written ones come on top.
const few = 2 * time.Second

func TestEventWithSerializableTransactionsPasses(t *testing.T) {
	t.Parallel()
	const serializable = `; DO $$ BEGIN
		EXECUTE 'ALTER DATABASE ' || quote_ident(current_database()) || ' SET default_transaction_isolation TO serializable';
	END $$`
	db := pgtest.WithPgx(pgtest.Database[*sql.DB](t, eventSchema+serializable)) // watermill links lib/pq
	scenarios.Test(t, db.Handler(transactional), scenarios.Budget(few))
}

func TestRedsyncPasses(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		locks := redsync.New(goredis.NewPool(rdb))
		return underLock(rdb, func(ctx context.Context, name string) (func(), error) {
			lock := locks.NewMutex(name, redsync.WithExpiry(scenarios.Lease))
			return func() { _, _ = lock.UnlockContext(context.WithoutCancel(ctx)) }, lock.TryLockContext(ctx)
		})
	}), scenarios.Budget(few))
}

func TestRueidislockPasses(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		o := rdb.Options()
		locks := scenarios.Must(rueidislock.NewLocker(rueidislock.LockerOption{
			ClientOption: rueidis.ClientOption{InitAddress: []string{o.Addr}, Password: o.Password}, KeyMajority: 1, KeyValidity: scenarios.Lease,
			TryNextAfter: scenarios.Lease, // the default is 20ms, which a busy machine misses
		}))
		return func(ctx context.Context, m scenarios.Message) error {
			locked, unlock, err := locks.TryWithContext(ctx, "lock:"+m.ID)
			if err != nil {
				return err
			}
			defer unlock()
			return workOnce(locked, rdb, m) // the library ends this context if it gives the lock up
		}
	}), scenarios.Budget(few))
}

func TestRedislockWithRandomTokensPasses(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		return underLock(rdb, func(ctx context.Context, name string) (func(), error) {
			lock, err := redislock.Obtain(ctx, rdb, name, scenarios.Lease, nil)
			return func() { _ = lock.Release(context.WithoutCancel(ctx)) }, err
		})
	}), scenarios.Budget(few))
}
