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
