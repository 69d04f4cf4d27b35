package redistest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestAgeMovesOnlyOwnRecentTimes(t *testing.T) {
	ctx, d, now := t.Context(), redistest.Database(t), time.Now().UTC().Truncate(time.Second)
	namespace, rdb := testharness.Connect(t, d)
	_, other := testharness.Connect(t, d)
	claim := func(at time.Time) string {
		return fmt.Sprintf(`{"until":%d,"at":%q,"born":"1990-01-01T00:00:00Z","cents":123456}`, at.UnixMilli(), at.Format("2006-01-02T15:04:05.000-07:00"))
	}
	other.Set(ctx, "lease", "", time.Hour)
	rdb.Set(ctx, "lease", "", time.Hour)
	rdb.Set(ctx, "claim", claim(now), 50*24*time.Hour)
	rdb.HSet(ctx, "hash", "until", now.Unix(), "token", now.Unix())
	rdb.ZAdd(ctx, "due", redis.Z{Member: "a", Score: float64(now.UnixNano())})
	then := now
	for by := time.Second; by < 30*24*time.Hour; by *= 2 {
		testharness.Must(t, d.Data[0].Age(ctx, namespace, by))
		then = then.Add(-by)
	}
	want(t, "leases", rdb.Exists(ctx, "lease").Val(), 0)
	want(t, "leases of another namespace", other.Exists(ctx, "lease").Val(), 1)
	want(t, "value", rdb.Get(ctx, "claim").Val(), claim(then))
	want(t, "TTL", rdb.TTL(ctx, "claim").Val().Round(time.Hour), 35*time.Hour)
	want(t, "hash", fmt.Sprint(rdb.HMGet(ctx, "hash", "until", "token").Val()), fmt.Sprint([]int64{then.Unix(), now.Unix()}))
	want(t, "score", rdb.ZScore(ctx, "due", "a").Val(), float64(then.UnixNano()))
}

func TestRestoreBringsBackKeysAfterServerCrash(t *testing.T) {
	ctx, d := t.Context(), redistest.Database(t)
	namespace, rdb := testharness.Connect(t, d)
	empty, err := d.Data[0].Save(ctx, namespace)
	testharness.Must(t, err)
	rdb.Set(ctx, "claim", "\x00\xff", time.Hour)
	restore, err := d.Data[0].Save(ctx, namespace)
	testharness.Must(t, err)
	rdb.Eval(ctx, "redis.call('SET', 'claim', 'done') redis.call('SADD', 'seen', 1)", nil)
	if d.Server.Kill != nil {
		testharness.Must(t, errors.Join(d.Server.Kill(ctx), d.Server.Restart(ctx)))
	}
	want(t, "value after the crash", rdb.Get(ctx, "claim").Val(), "done")
	testharness.Must(t, restore(ctx))
	want(t, "value", rdb.Get(ctx, "claim").Val(), "\x00\xff")
	want(t, "TTL", rdb.TTL(ctx, "claim").Val().Round(time.Hour), time.Hour)
	want(t, "keys of the script", rdb.Exists(ctx, "seen").Val(), 0)
	testharness.Must(t, empty(ctx))
	want(t, "keys", rdb.Exists(ctx, "claim").Val(), 0)
}

func TestQueriesOnlyRead(t *testing.T) {
	ctx, d := t.Context(), redistest.Database(t)
	namespace, rdb := testharness.Connect(t, d)
	rdb.HSet(ctx, "Order:a b", "y", 2, "x", 1)
	rdb.XAdd(ctx, &redis.XAddArgs{Stream: "log", ID: "1-1", Values: []string{"k", "v"}})
	for query, result := range map[string]string{
		"DEL log":          "{[] []} redistest: query: DEL is not a Redis command that only reads",
		"GET none":         "{[value] []} <nil>",
		"hlen Order:$1":    "{[value] [[2]]} <nil>",
		"HGETALL Order:$1": "{[field value] [[x 1] [y 2]]} <nil>",
		"XRANGE log - +":   "{[id value] [[1-1 [k v]]]} <nil>",
		"KEYS *":           "{[value] [[Order:a b] [log]]} <nil>",
	} {
		want(t, query, fmt.Sprint(d.Data[0].Query(ctx, namespace, query, "a b")), result)
	}
}

// withPrices saves a database with so many keys that nothing writes, a lease, and a time.
func withPrices(t testing.TB, n int) (rdb *redis.Client, age func(time.Duration), restore func()) {
	ctx, d := t.Context(), redistest.Database(t)
	namespace, rdb := testharness.Connect(t, d)
	_, err := rdb.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range n {
			p.Set(ctx, fmt.Sprint("price:", i), 5, 0)
		}
		p.Set(ctx, "lease", "", time.Hour)
		p.Set(ctx, "since", time.Now().Unix(), 0)
		return nil
	})
	saved, saving := d.Data[0].Save(ctx, namespace)
	testharness.Must(t, errors.Join(err, saving))
	return rdb, func(by time.Duration) { testharness.Must(t, d.Data[0].Age(ctx, namespace, by)) }, func() { testharness.Must(t, saved(ctx)) }
}

func TestManyKeysAreRestoredAndAged(t *testing.T) {
	ctx := t.Context()
	rdb, age, restore := withPrices(t, 200)
	since, _ := rdb.Get(ctx, "since").Int64()
	for range 3 {
		rdb.Eval(ctx, "redis.call('INCR', 'price:1') redis.call('DEL', 'price:2') redis.call('SET', 'claim', '', 'EX', 60) redis.call('SET', 'done', '')", nil)
		age(2 * time.Hour)
		want(t, "claims and leases", rdb.Exists(ctx, "claim", "lease").Val(), 0)
		want(t, "aged time", rdb.Get(ctx, "since").Val(), fmt.Sprint(since-7200))
		restore()
		want(t, "restored", fmt.Sprint(rdb.MGet(ctx, "price:1", "price:2", "done", "lease", "since").Val()), fmt.Sprint("[5 5 <nil>  ", since, "]"))
	}
}

// BenchmarkSchedule measures what a schedule pays for its data: two writes, an ageing and a restore.
func BenchmarkSchedule(b *testing.B) {
	for _, keys := range []int{1000, 10000} {
		b.Run(fmt.Sprint(keys, " untouched keys"), func(b *testing.B) {
			rdb, age, restore := withPrices(b, keys)
			for b.Loop() {
				rdb.MSet(b.Context(), "done", "", "price:1", 6)
				age(time.Second)
				restore()
			}
		})
	}
}
