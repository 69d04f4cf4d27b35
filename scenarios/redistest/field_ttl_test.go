package redistest

import (
	"fmt"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// Valkey 9 has TTLs of fields, and calls itself Redis 7.2.4. A newer Redis lacks them if its operator has renamed the commands.
func TestFieldTTLsDoNotDependOnVersionNumber(t *testing.T) {
	ctx := t.Context()
	_, rdb := testharness.Connect(t, Database(t))
	testharness.Must(t, rdb.HSet(ctx, "inbox", "m1", "claimed").Err())
	want := 0
	if rdb.HExpire(ctx, "inbox", time.Hour, "m1").Err() == nil {
		want = 1
	}
	for _, version := range []int{0x070204, 0x080000} {
		claim := fmt.Sprintf("local redis = setmetatable({REDIS_VERSION_NUM = %d}, {__index = redis})", version)
		got, err := rdb.Eval(ctx, claim+prelude+"return #expiringFields(KEYS[1])", []string{"inbox"}).Int()
		if got != want || err != nil {
			t.Errorf("version %#x: %d fields with a TTL, %v; want %d", version, got, err, want)
		}
	}
}
