package redistest_test

import (
	"context"
	"encoding/binary"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// The deadline is hexadecimal, so only the TTL of the key ends an aged claim. A claim that really lasts so long looks the same.
func TestHiddenDeadlineIsNoLateClaim(t *testing.T) {
	testlevel.Long(t, "it waits for a lease")
	testlevel.Alone(t, "its leases end in real time")
	const stated = 6 * time.Second
	withLease := func(lease time.Duration) scenarios.Harness {
		in := func(d time.Duration) string { return "x" + strconv.FormatInt(time.Now().Add(d).UnixMilli(), 16) }
		const claim = `if (redis.call('GET', KEYS[1]) or '') > ARGV[1] then return 0 end redis.call('SETEX', KEYS[1], 86400, ARGV[2]) return 1`
		return redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
			return scenarios.ByKey{Lease: stated, TTL: 24 * time.Hour,
				Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
					return r.Eval(ctx, claim, []string{c.Key()}, in(0), in(lease)).Bool()
				},
				Complete: func(ctx context.Context, c scenarios.Call) error { return r.Set(ctx, c.Key(), "z", 24*time.Hour).Err() },
			}
		})
	}
	testharness.WantRefused(t, withLease(stated), "ends with its lease in real time")
	if r := testharness.Explore(t, withLease(time.Hour)); r.Verdict != checker.Violated {
		t.Errorf("a late claim is not found:\n%s", r.Explain())
	}
}

// The kit does not wait for so long a lease. Only the claim's own binary value is an excuse, and not that of a DONE record.
func TestBinaryDeadlineOfLongLeaseIsNoLateClaim(t *testing.T) {
	testlevel.CI(t, "it runs tests of two stores")
	const lease, window = 5 * time.Minute, 24 * time.Hour
	const done = "\x00\xff\x00\x00\x00\x00\x00\x00" // a deadline that never comes
	withBegin := func(begin func(ctx context.Context, r *redis.Client, key string) (bool, error)) scenarios.Harness {
		return redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
			return scenarios.ByKey{Lease: lease, TTL: window,
				Begin:    func(ctx context.Context, c scenarios.Call) (bool, error) { return begin(ctx, r, c.Key()) },
				Complete: func(ctx context.Context, c scenarios.Call) error { return r.Set(ctx, c.Key(), done, window).Err() },
			}
		})
	}
	right := withBegin(func(ctx context.Context, r *redis.Client, key string) (bool, error) {
		const claim = `local held = redis.call('GET', KEYS[1])
			if held and struct.unpack('>I8', held) > tonumber(ARGV[1]) then return 0 end
			redis.call('SETEX', KEYS[1], 86400, ARGV[2])
			return 1`
		deadline := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(lease).UnixMilli()))
		return r.Eval(ctx, claim, []string{key}, time.Now().UnixMilli(), deadline).Bool()
	})
	testharness.WantRefused(t, right, "the binary value that Begin writes")

	late := withBegin(func(ctx context.Context, r *redis.Client, key string) (bool, error) {
		return r.SetNX(ctx, key, "PROCESSING", window).Result()
	})
	if r := testharness.Explore(t, late, scenarios.Budget(time.Second)); r.Verdict != checker.Violated {
		t.Errorf("a late claim is not found:\n%s", r.Explain())
	}
}

// Both stores keep a key for a week. The right one forgets it after a day, by a deadline that ageing cannot move.
func TestBinaryDeadlineIsNoLateRecord(t *testing.T) {
	testlevel.Alone(t, "its leases end in real time")
	const window, kept = 24 * time.Hour, 7 * 24 * time.Hour
	explore := func(mark func(ctx context.Context, r *redis.Client, key string) (bool, error)) checker.Report {
		h := redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
			return scenarios.Marker{TTL: window, Mark: func(ctx context.Context, c scenarios.Call) (bool, error) { return mark(ctx, r, c.Key()) }}
		})
		return testharness.Explore(t, h, scenarios.Only(scenarios.Handwritten), scenarios.Accept(scenarios.CrashBlocksMessage, "it is a marker"))
	}
	right := explore(func(ctx context.Context, r *redis.Client, key string) (bool, error) {
		const mark = `local seen = redis.call('GET', KEYS[1])
			if seen and struct.unpack('>I8', seen) > tonumber(ARGV[1]) then return 0 end
			redis.call('SETEX', KEYS[1], ARGV[3], ARGV[2])
			return 1`
		deadline := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(window).UnixMilli()))
		return r.Eval(ctx, mark, []string{key}, time.Now().UnixMilli(), deadline, kept.Seconds()).Bool()
	})
	if right.Verdict == checker.Violated || !strings.Contains(strings.Join(right.Gaps, "\n"), "its binary value") {
		t.Errorf("gaps: %q\n%s", right.Gaps, right.Explain())
	}
	late := explore(func(ctx context.Context, r *redis.Client, key string) (bool, error) {
		return r.SetNX(ctx, key, "seen", kept).Result()
	})
	if late.Verdict != checker.Violated {
		t.Errorf("a late record is not found:\n%s", late.Explain())
	}
}

func TestJobMayLoseConflict(t *testing.T) {
	testlevel.CI(t, "it searches the races of two stores")
	const window = 24 * time.Hour
	withJob := func(failure error) scenarios.Harness {
		return redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
			mark := func(ctx context.Context, c scenarios.Call) (bool, error) {
				added, err := r.ZAddNX(ctx, "seen", redis.Z{Score: float64(c.Now().UnixMilli()), Member: c.Key()}).Result()
				return added == 1, err
			}
			job := func(ctx context.Context, before time.Time) (int, error) {
				return 0, r.Watch(ctx, func(tx *redis.Tx) error {
					remove := tx.TxPipeline()
					remove.ZRemRangeByScore(ctx, "seen", "-inf", "("+strconv.FormatInt(before.UnixMilli(), 10))
					_, err := remove.Exec(ctx)
					return errors.Join(err, failure)
				}, "seen")
			}
			return scenarios.Marker{TTL: window, Mark: mark, Prune: job}
		})
	}
	options := []scenarios.Option{scenarios.Only(scenarios.Handwritten), scenarios.Accept(scenarios.CrashBlocksMessage, "it only marks")}
	if r := testharness.Explore(t, withJob(nil), options...); r.Verdict != checker.Pass {
		t.Error(r.Explain())
	}
	if r := testharness.Explore(t, withJob(errors.New("each run fails")), options...); !strings.Contains(testharness.Unwrapped(r.Explain()), "each run fails") {
		t.Error(r.Explain())
	}
}
