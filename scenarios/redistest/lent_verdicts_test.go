package redistest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// mails is a correct handler. before runs at the start of each delivery.
func mails(before func(context.Context, *redis.Client, scenarios.Message) error) func(*redis.Client) scenarios.Handler {
	return func(rdb *redis.Client) scenarios.Handler {
		handle := claims{rdb, scenarios.Lease}.handler(func(context.Context, string) {})
		return func(ctx context.Context, m scenarios.Message) error {
			if err := before(ctx, rdb, m); err != nil {
				return err
			}
			return handle(ctx, m)
		}
	}
}

func wantVerdict(t *testing.T, h scenarios.Harness, verdict checker.Verdict, reason string) {
	t.Helper()
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Handwritten), scenarios.Out(t.TempDir()))
	if r.Verdict != verdict || !strings.Contains(testharness.Unwrapped(r.Explain()), reason) {
		t.Errorf("%s, want %s with %q:\n%s", r.Verdict, verdict, reason, r.Explain())
	}
	if _, err := os.Stat(filepath.Join(filepath.Dir(r.Files[0]), "history.txt")); (err == nil) != (verdict == checker.Violated) {
		t.Errorf("the history of a run that is %s: %v", verdict, err)
	}
}

func TestInterferenceIsInconclusive(t *testing.T) {
	if !lend(t) {
		return
	}
	for command, reason := range map[string]string{
		"FLUSHDB": "has emptied database 15", "DEL|%s": "has vanished from database 15", "SET|%s|other": "has changed the test's key", "PERSIST|%s": "has changed",
	} {
		other, done := otherProgram(t, 15), new(atomic.Bool)
		wantVerdict(t, redistest.Handler(t, mails(func(ctx context.Context, _ *redis.Client, m scenarios.Message) error {
			if other.Get(ctx, m.ID).Val() == "done" && settled(ctx, other) && !done.Swap(true) {
				return do(ctx, other, strings.Replace(command, "%s", m.ID, 1)).Err()
			}
			return nil
		})), checker.Inconclusive, reason)
		testharness.Must(t, errors.Join(other.FlushDB(t.Context()).Err(), other.Close())) // the kit borrows no database that has a client
	}
}

// settled reports whether the guard has noted the result of each write.
func settled(ctx context.Context, rdb *redis.Client) bool {
	busy, err := rdb.Eval(ctx, `
		for _, entry in ipairs(redis.call('HVALS', 'effectonce:ledger')) do
			if entry ~= '' and cmsgpack.unpack(entry).writes > 0 then return 1 end
		end
		return 0`, nil).Bool()
	return err == nil && !busy
}

func TestKeyOfAnotherProgramChangesNoVerdict(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	if !lend(t) {
		return
	}
	other := otherProgram(t, 15)
	movesIn := func(ctx context.Context, _ *redis.Client, _ scenarios.Message) error {
		return other.SetNX(context.WithoutCancel(ctx), "cart:42", "socks", 0).Err()
	}
	wantVerdict(t, redistest.Handler(t, mails(movesIn)), checker.Pass, "")
	want(t, "cart", other.GetDel(t.Context(), "cart:42").Val(), "socks")

	testharness.Must(t, other.Close())
	other = otherProgram(t, 15)
	wantVerdict(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			if isNew, err := rdb.SetNX(ctx, m.ID, "", 0).Result(); movesIn(ctx, rdb, m) != nil || !isNew {
				return err
			}
			return m.Apply(ctx)
		}
	}), checker.Violated, "LOST")
	want(t, "cart", other.GetDel(t.Context(), "cart:42").Val(), "socks")
}

func TestWriteToRealKeyEndsTheRun(t *testing.T) {
	if lend(t) {
		t.Setenv("EFFECTONCE_REDIS_DATABASE", "2")
		wantVerdict(t, redistest.Handler(t, mails(func(ctx context.Context, rdb *redis.Client, _ scenarios.Message) error {
			rdb.Set(ctx, "real", "seen", 0)
			return nil
		})), checker.Inconclusive, `refused a write to the key "real" in database 2`)
	}
}

func readsSetting(ctx context.Context, rdb *redis.Client, _ scenarios.Message) error {
	return rdb.Eval(ctx, "return redis.call('GET', ARGV[1] .. ':enabled')", nil, "mail").Err()
}

func TestHandlerThatNeedsRealKeyGetsDatabaseOfURL(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	if lend(t) {
		wantVerdict(t, redistest.Handler(t, mails(readsSetting)), checker.Pass, "")
	}
}

func TestChangedSettingExcusesViolation(t *testing.T) {
	if !lend(t) {
		return
	}
	t.Setenv("EFFECTONCE_REDIS_DATABASE", "0")
	other, deliveries := otherProgram(t, 0), new(atomic.Int64)
	defer other.Set(context.WithoutCancel(t.Context()), "mail:enabled", 1, 0)
	wantVerdict(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		handle := mails(readsSetting)(rdb)
		return func(ctx context.Context, m scenarios.Message) error {
			if deliveries.Add(1) == 10 {
				other.Set(ctx, "mail:enabled", 0, 0)
			}
			if rdb.Get(ctx, "mail:enabled").Val() == "0" {
				return nil
			}
			return handle(ctx, m)
		}
	}), checker.Inconclusive, `has read the key "mail:enabled"`)
}

// Release 2a45bca passed only a client, so another driver took its address and password, and came to database 0.
func TestOwnDatabaseIsCleanedUp(t *testing.T) {
	if lend(t) {
		wantVerdict(t, redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
			return claims{open(t, fmt.Sprintf("redis://:%s@%s", rdb.Options().Password, rdb.Options().Addr)), scenarios.Lease}.handler(func(context.Context, string) {})
		}), checker.Pass, "")
	}
}
