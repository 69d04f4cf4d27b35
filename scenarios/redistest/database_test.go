package redistest_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

func open(t *testing.T, url string) *redis.Client {
	o, err := redis.ParseURL(url)
	testharness.Must(t, err)
	rdb := redis.NewClient(o)
	t.Cleanup(func() { rdb.Close() })
	return rdb
}

func TestOwnClientReachesTestDatabase(t *testing.T) {
	check := func(d scenarios.Database[string], prefix, suffix string) {
		namespace, to := testharness.Connect(t, d)
		rdb := open(t, prefix+to+suffix)
		want(t, "key is new", rdb.SetNX(t.Context(), "lease", "", time.Minute).Val(), true)
		testharness.Must(t, d.Data[0].Age(t.Context(), namespace, time.Hour))
		want(t, "key after its TTL", rdb.Get(t.Context(), "lease").Err(), error(redis.Nil))
	}
	check(redistest.URL(t), "", "")
	check(redistest.Addr(t), "redis://", "")
	check(redistest.Addr(t), "redis://:production@", "/15")
}

func TestFaultsReachBareAddress(t *testing.T) {
	h := redistest.Addr(t).Handler(func(addr string) scenarios.Handler {
		rdb := open(t, "redis://"+addr)
		return func(ctx context.Context, m scenarios.Message) error {
			if isNew, err := rdb.SetNX(ctx, m.ID, "", 0).Result(); err != nil || !isNew {
				return err
			}
			return m.Apply(ctx)
		}
	})
	want(t, "verdict", testharness.HandlerVerdict(t, h), "LOST")
}

func TestExistingServerIsLeftAsItWas(t *testing.T) {
	ctx, s := t.Context(), testservers.StartPrivate(t, backend.RealRedis)
	rdb := open(t, s.DSN())
	testharness.Must(t, rdb.Eval(ctx, "redis.call('SET', 'lease', 'mine') return redis.call('COPY', 'lease', 'lease', 'DB', 15)", nil).Err())
	keys := func() string { // the average TTL is a sample, which outlives its keys
		return regexp.MustCompile(`avg_ttl=\d+`).ReplaceAllString(rdb.Info(ctx, "keyspace").Val(), "")
	}
	before := keys()
	testservers.RunAsGuest(t, backend.EnvRedisURL, s.DSN()+"?pool_size=3\n", "TestAgeMovesOnlyOwnRecentTimes", "TestOwnClientReachesTestDatabase")
	testharness.Must(t, rdb.ConfigSet(ctx, "requirepass", "").Err())
	testservers.RunAsGuest(t, backend.EnvRedisURL, s.Addr, "TestRestoreBringsBackKeysAfterServerCrash")
	want(t, "keys", keys(), before)
	want(t, "value", rdb.Get(ctx, "lease").Val(), "mine")
}

func TestSharedDatabaseIsNeverAged(t *testing.T) {
	if !testservers.IsGuest() {
		s := testservers.StartPrivate(t, backend.RealRedis, "databases=1")
		rdb := open(t, s.DSN())
		rdb.Set(t.Context(), "lease", "mine", time.Hour)
		testservers.RunAsGuest(t, backend.EnvRedisURL, s.DSN(), t.Name())
		want(t, "value", rdb.Get(t.Context(), "lease").Val(), "mine")
		return
	}
	d := redistest.Database(t)
	namespace, _ := testharness.Connect(t, d)
	rows, err := d.Data[0].Query(t.Context(), namespace, "GET $1", "lease")
	want(t, "query", fmt.Sprint(rows, err), "{[value] [[mine]]} <nil>")
	want(t, "unsupported", errors.Is(d.Data[0].Age(t.Context(), namespace, 2*time.Hour), errors.ErrUnsupported), true)
}
