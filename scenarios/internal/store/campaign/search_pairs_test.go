package campaign_test

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/broken/onserver"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/campaign"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

var seeds = flag.Uint64("seeds", 1, "search every race on every server with so many seeds, such as 20")

func newCampaign(t testing.TB, h scenarios.Harness, c config.Config) *campaign.Campaign {
	t.Helper()
	c.HasSeed, c.HasBudget, c.Only = true, true, append(c.Only, plan.Handwritten)
	g, err := campaign.New(t.Context(), target.Target{Harness: &h}, &c)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func searchAlone(t testing.TB, h scenarios.Harness, c config.Config) checker.Report {
	t.Helper()
	g := newCampaign(t, h, c)
	totals, err := g.SearchAlone(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r, err := g.Report(t.Context(), totals)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

const (
	untilFound = time.Minute // a search ends at its first violation
	briefly    = 500 * time.Millisecond
)

func wantSearched(t *testing.T, r *checker.Report) {
	t.Helper()
	if r.Verdict != checker.Pass || r.Search.Completed == nil {
		t.Fatalf("want a pass with a completed bound: %v\n%s%s", r.Search, r.Explain(), r.Plan)
	}
	t.Log(r.Search, r.Observed)
}

func hasGap(r *checker.Report, text string) bool {
	return strings.Contains(strings.Join(r.Gaps, "\n"), text)
}

func TestSearchFindsEachRace(t *testing.T) {
	testlevel.Long(t, "it searches all races, or does all of the least work")
	onEachServer(t, func(t *testing.T, store storesOn) {
		for flaw, want := range map[flawed.Flaw]model.InvariantID{
			onserver.RacyClaim:    model.ExclusiveClaim,
			onserver.RacyTakeover: model.ExclusiveClaim,
			onserver.RacyComplete: model.StaleClaimRefused,
			onserver.RacyExtend:   model.StaleClaimRefused,
			onserver.RacyRelease:  model.ExclusiveClaim, // it brings the old claim back
			onserver.RacyBury:     model.StaleClaimRefused,
			onserver.RacyReplay:   model.TypedAnswers,
			onserver.RacyPrune:    model.PruneOnlyOldDone,
		} {
			if *seeds == 1 && store(flaw).Blocked != nil && flaw != onserver.RacyTakeover && flaw != onserver.RacyComplete {
				continue // SQL servers take three times as long
			}
			t.Run(string(flaw), func(t *testing.T) {
				for seed := range *seeds {
					r := searchAlone(t, store(flaw), config.Config{Seed: seed, Budget: untilFound, ShrinkLimit: briefly})
					if r.Verdict != checker.Violated || r.Reasons[0].Invariant != want || r.Replay != "5 of 5" || len(r.Reasons[0].Statements) == 0 {
						t.Errorf("want %s with statements, again in every run (%s)\n%s%s", want, r.Replay, r.Explain(), r.Plan)
					}
				}
			})
		}
		t.Run("right neighbour", func(t *testing.T) {
			for seed := range *seeds {
				r := searchAlone(t, store(flawed.None), config.Config{Seed: seed, Budget: briefly})
				wantSearched(t, &r)
			}
		})
	})
}

func TestScheduleReplaysAlike(t *testing.T) {
	testlevel.CI(t, "it searches schedules on a real server")
	onEachServer(t, func(t *testing.T, store storesOn) {
		p, err := plan.Parse(plan.Header + `; worker w1 zone=0; worker w2 zone=0; key k1 "orders" "m1"; w1 begin k1 lease=30s; clock by=30s; ` +
			`w1 complete-claim k1 run=stepwise; w2 begin k1 lease=30s run=stepwise; w1 step; w2 step; w2 step; w1 step; end 8`)
		if err != nil {
			t.Fatal(err)
		}
		b := newCampaign(t, store(onserver.RacyComplete), config.Config{Budget: briefly}).NewSandbox()
		defer b.Close(t.Context())
		runs := map[string]int{}
		for i := range 100 {
			p.Keys[0].ID = fmt.Sprint("m", i)
			r, err := campaign.RunPlan(t.Context(), b, p)
			if err != nil {
				t.Fatal(err)
			}
			run := fmt.Sprintln(r.Judge(&stores.Judge{}).Verdict)
			for _, s := range r.Statements() {
				run += fmt.Sprintln(s.Worker, strings.Fields(s.Text)[0])
			}
			runs[run]++
		}
		for run, n := range runs {
			if n != 100 || !strings.Contains(run, "\n2 ") {
				t.Errorf("%d of 100 runs: %s", n, run)
			}
		}
	})
}

func TestSearchGuessesLockWaitsWithoutBlocked(t *testing.T) {
	testlevel.Long(t, "it searches schedules on a real server")
	store := onPostgres(t)
	for flaw, want := range map[flawed.Flaw]checker.Verdict{flawed.None: checker.Pass, onserver.RacyTakeover: checker.Violated} {
		h := wrapped(store(flaw), onlyRequired)
		h.Blocked = nil
		if r := searchAlone(t, h, config.Config{Budget: briefly}); r.Verdict != want || want == checker.Pass && !hasGap(&r, "Blocked is not set") {
			t.Errorf("%q: want %s and a gap: %v %q\n%s", flaw, want, r.Search, r.Gaps, r.Explain())
		}
	}
}

// lockedInProcess is right as long as all workers share one process.
type lockedInProcess struct {
	model.Store
	*sync.Mutex
}

func (s lockedInProcess) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	s.Lock()
	defer s.Unlock()
	return s.Store.Begin(ctx, consumer, id, now, lease)
}

func TestLockInProcessIsGapAndNoViolation(t *testing.T) {
	testlevel.Long(t, "it searches schedules on a real server")
	var mu sync.Mutex
	h := wrapped(onRedis(t)(flawed.None), func(s model.Store) model.Store { return lockedInProcess{s, &mu} })
	twoClaims := config.Config{Budget: briefly, Shard: config.Shard{Number: 1, Of: 100}, Only: []plan.Tier{plan.Stepped}} // the first pair alone
	if r := searchAlone(t, h, twoClaims); r.Verdict == checker.Violated || r.Search.Completed != nil || !hasGap(&r, "all schedules with") {
		t.Errorf("%v, gaps %q\n%s", r.Search, r.Gaps, r.Explain())
	}
}

func TestShardsSplitSearch(t *testing.T) {
	testlevel.CI(t, "it searches schedules on a real server")
	h := wrapped(onRedis(t)(flawed.None), onlyRequired)
	schedules := func(shard config.Shard) int {
		return searchAlone(t, h, config.Config{Budget: time.Nanosecond, Shard: shard, Only: []plan.Tier{plan.Stepped}}).Search.Completed.Schedules
	}
	all, first, second := schedules(config.Shard{}), schedules(config.Shard{Number: 1, Of: 2}), schedules(config.Shard{Number: 2, Of: 2})
	if first == 0 || second == 0 || first+second != all {
		t.Errorf("the shards have %d and %d schedules of %d", first, second, all)
	}
}

func TestLeaseLeftAfterLockWaitIsMeasured(t *testing.T) {
	testlevel.Long(t, "it searches schedules on a real server")
	store := onPostgres(t)
	for flaw, want := range map[flawed.Flaw]string{onserver.TimeBeforeLock: ": 0s of 150ms left", onserver.TimeAfterLock: ": 150ms of 150ms left"} {
		h := wrapped(store(flaw), onlyRequired)
		h.Contract.Clock = model.ServerClock
		if r := searchAlone(t, h, config.Config{Budget: briefly}); r.Verdict != checker.Pass || !strings.Contains(fmt.Sprint(r.Observed), want) {
			t.Errorf("%s: observed %q, want a pass with %q\n%s", flaw, r.Observed, want, r.Explain())
		}
	}
}

// Kept plans may hold one request back instead of listing steps. The right store makes the other worker wait for its lock.
func TestHeldRequestShowsStatements(t *testing.T) {
	const held = plan.Header + `; worker w1 zone=0; worker w2 zone=0; key k1 "orders" "m1"; w1 begin k1 lease=30s; clock by=30s; ` +
		`w1 complete-claim k1 held=3; w2 begin k1 lease=30s; end 4`
	store := onPostgres(t)
	replay := func(flaw flawed.Flaw) checker.Report {
		return testharness.Explore(t, store(flaw), func(c *config.Config) { c.Plan = held })
	}
	if r := replay(flawed.None); r.Verdict != checker.Pass {
		t.Errorf("the right store:\n%s", r.Explain())
	}
	r := replay(onserver.RacyTakeover)
	html, err := page.HTML(&r)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"for update → 1 row", "(waits for a lock)", "→ UPDATE 1 [committed]"} {
		if !strings.Contains(testharness.Unwrapped(r.Explain()), want) || !strings.Contains(string(html), want+"</td>") {
			t.Errorf("want %q in the text and on the page:\n%s", want, r.Explain())
		}
	}
	if !strings.Contains(r.Explain(), ": commit\n") || !strings.Contains(string(html), ": commit → COMMIT</td>") {
		t.Errorf("want a commit in the text, and with its reply on the page:\n%s", r.Explain())
	}
	if !strings.Contains(testharness.Unwrapped(r.Explain()), "#2 and #3 were interleaved") {
		t.Errorf("want both calls named:\n%s", r.Explain())
	}
	if strings.Contains(string(html), "<namespace>") {
		t.Error("the page has a statement that is not escaped")
	}
}

// unevenPrune makes other requests in each Prune, as one does that visits every record.
type unevenPrune struct {
	model.Store
	calls *atomic.Int64
}

func (s unevenPrune) Prune(ctx context.Context, before time.Time) (int, error) {
	rows := s.Store.(onserver.ReadThenWrite).Rows.(onserver.RedisRows)
	_ = rows.Do(ctx, fmt.Sprint("visit", s.calls.Add(1))).Err()
	return s.Store.Prune(ctx, before)
}

func TestUnevenPruneLeavesOtherPairsSearched(t *testing.T) {
	var calls atomic.Int64
	r := searchAlone(t, wrapped(onRedis(t)(flawed.None), func(s model.Store) model.Store { return unevenPrune{s, &calls} }), config.Config{Budget: briefly})
	if wantSearched(t, &r); !hasGap(&r, "all schedules with a Prune") && r.Search.Unsteady == "" {
		t.Errorf("want the Prune named: %s; gaps %q", r.Search, r.Gaps)
	}
}
