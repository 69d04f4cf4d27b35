package redistest_test

import (
	"context"
	"errors"
	"fmt"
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

// inDatabase replaces the number in a URL.
func inDatabase(t *testing.T, url, number string) *redis.Client {
	return open(t, url[:strings.LastIndexByte(url, '/')+1]+number)
}

// The handler remembers a message for a day, in a database in which the lent server has a real key with a TTL.
func checkOwnDatabase(t *testing.T) {
	h := redistest.URL(t).Handler(func(url string) scenarios.Handler {
		return claims{inDatabase(t, url, "2"), time.Minute}.handler(func(context.Context, string) {})
	})
	for window, want := range map[time.Duration]string{time.Hour: "pass", 72 * time.Hour: "DOUBLED … redelivery window"} {
		r, err := testharness.Run(t, h, scenarios.Only(scenarios.Handwritten), scenarios.RedeliveryWindow(window))
		if testharness.WantOutcome(t, want, r, err); r.Verdict == checker.Pass && !strings.Contains(strings.Join(r.Observed, "; "), "dedup window: 24h; lease: 1m") {
			t.Errorf("measured %q", r.Observed)
		}
	}
}

func TestOwnDatabaseIsAged(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	checkOwnDatabase(t)
}

func TestOwnDatabaseIsAgedOnLentServer(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	if lend(t) {
		checkOwnDatabase(t)
	}
}

func TestDatabaseOfAnotherNamespaceIsNotAged(t *testing.T) {
	testlevel.Long(t, "it ages data on a real server")
	d := redistest.URL(t)
	_, url := testharness.Connect(t, d)
	neighbour := open(t, url)
	neighbour.Set(t.Context(), "lease", "mine", time.Hour)
	r := testharness.Explore(t, d.Handler(func(own string) scenarios.Handler {
		return claims{inDatabase(t, own, url[strings.LastIndexByte(url, '/')+1:]), scenarios.Lease}.handler(func(context.Context, string) {})
	}), scenarios.Only(scenarios.Handwritten))
	want(t, "told", r.Verdict == checker.Pass && strings.Contains(strings.Join(r.Observed, "; "), "which another test may use"), true)
	want(t, "the neighbour's key", neighbour.Get(t.Context(), "lease").Val(), "mine")
}

// The handler has its lock and its mark under the same key, in two databases.
func TestBareAddressAccusesNoSecondDatabase(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	twice := func(connect func(to, number string) *redis.Client) func(string) scenarios.Handler {
		return func(to string) scenarios.Handler {
			locks, marks := connect(to, "1"), connect(to, "2")
			return func(ctx context.Context, m scenarios.Message) error {
				if locked, err := locks.SetNX(ctx, m.ID, 1, scenarios.Lease).Result(); !locked {
					return errors.Join(err, errBusy)
				}
				if n, err := marks.Exists(ctx, m.ID).Result(); n > 0 || err != nil {
					return err
				}
				if err := m.Apply(ctx); err != nil {
					return err
				}
				return marks.Set(context.WithoutCancel(ctx), m.ID, 1, 0).Err()
			}
		}
	}
	bare := twice(func(addr, number string) *redis.Client { return open(t, "redis://"+addr+"/"+number) })
	r, err := testharness.Run(t, redistest.Addr(t).Handler(bare), scenarios.Only(scenarios.Handwritten))
	if told := fmt.Sprint(err, r.Limit); r.Verdict == checker.Violated || !strings.Contains(told, "Use redistest.URL") {
		t.Errorf("%s: %s", r.Verdict, told)
	}
	wantVerdict(t, redistest.URL(t).Handler(twice(func(url, number string) *redis.Client { return inDatabase(t, url, number) })), checker.Pass, "")
}
