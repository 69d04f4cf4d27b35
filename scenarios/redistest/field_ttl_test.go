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

// An older server lacks TTLs of members, so the script gets the documented reply from Lua there.
func TestEndOfMemberIsAnUnmovedTime(t *testing.T) {
	ctx := t.Context()
	_, rdb := testharness.Connect(t, Database(t))
	testharness.Must(t, rdb.SAdd(ctx, "seen", "m1").Err())
	entriesAfter := func(setUp string) string {
		names, err := rdb.Eval(ctx, "local keys = KEYS\n"+setUp+namesScript, []string{"seen"}).StringSlice()
		testharness.Must(t, err)
		return names[1]
	}
	if got := entriesAfter(""); got != "m1" {
		t.Errorf("a member without a TTL is listed as %q", got)
	}

	end := time.Now().Add(time.Hour).UnixMilli()
	setUp := ""
	if rdb.Do(ctx, "SPEXPIREAT", "seen", end, "MEMBERS", 1, "m1").Err() != nil {
		setUp = fmt.Sprintf("local redis = setmetatable({pcall = function() return {%d} end}, {__index = redis})", end)
	}
	if got, want := entriesAfter(setUp), fmt.Sprint("m1 ", end); got != want {
		t.Errorf("a member with a TTL is listed as %q, want %q", got, want)
	}
}
