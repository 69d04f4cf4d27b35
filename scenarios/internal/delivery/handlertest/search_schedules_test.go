package handlertest_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/handlertest"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const (
	schema = `CREATE TABLE inbox (id text PRIMARY KEY); CREATE TABLE orders (event text);`
	both   = "w1 deliver k1 run=stepwise; w2 deliver k1 run=stepwise"
)

func inbox(t testing.TB, watched bool) scenarios.Harness {
	db := pgtest.Database[*pgxpool.Pool](t, schema)
	if watched {
		db = db.Watch("orders", `SELECT count(*) FROM orders WHERE event = $1`)
	}
	return db.Handler(func(db *pgxpool.Pool) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
				result, err := tx.Exec(ctx, `INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING`, m.ID)
				if err != nil || result.RowsAffected() == 0 {
					return err
				}
				if !watched {
					return m.ApplyTx(ctx, tx)
				}
				_, err = tx.Exec(ctx, `INSERT INTO orders VALUES ($1)`, m.ID)
				return err
			})
		}
	})
}

func check(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// The second worker waits for the lock of the first one, which crashes at its COMMIT.
func TestScheduleReplaysTheSame(t *testing.T) {
	testlevel.CI(t, "it searches schedules on a real server")
	t.Parallel()
	check(t, handlertest.WithPlayer(t.Context(), inbox(t, false), func(p handlertest.Player) {
		runs := map[string]int{}
		for range 100 {
			l, err := p.Steps(t.Context(), both+"; w1 step; w2 step; w1 step; w1 step fault=crash; w2 step; w2 step")
			if check(t, err); !l.Has(deliverylog.WaitsForLock) {
				t.Fatalf("no lock wait:\n%s", l.Print())
			}
			var text strings.Builder
			for _, e := range l.Events {
				fmt.Fprintln(&text, e.Worker, e.What, e.Detail)
			}
			runs[text.String()]++
		}
		if len(runs) != 1 {
			t.Errorf("100 runs had %d logs: %v", len(runs), runs)
		}
	}))
}

// BenchmarkOrders plays the three orders of two workers on an inbox. isolationtester gets the same statements and orders: once with
// tables that it creates for each order, as its specs do, and once with tables that it only empties. The kit also delivers the
// message once more, reads the effects and judges.
func BenchmarkOrders(b *testing.B) {
	orders := []struct{ kit, tester string }{
		{"11122", "mark1 work1 end1 mark2 end2"}, {"11212", "mark1 work1 mark2 end1 end2"}, {"12112", "mark1 mark2 work1 end1 end2"},
	}
	perSecond := func(b *testing.B) { b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "schedules/s") }
	b.Run("kit", func(b *testing.B) {
		check(b, handlertest.WithPlayer(b.Context(), inbox(b, false), func(p handlertest.Player) {
			for n := 0; b.Loop(); n++ {
				_, err := p.Steps(b.Context(), both+strings.NewReplacer("1", "; w1 step", "2", "; w2 step").Replace(orders[n%3].kit))
				check(b, err)
			}
			perSecond(b)
		}))
	})
	for _, tables := range []struct{ name, schema, spec string }{
		{"isolationtester creating", "", "setup {" + schema + "} teardown {DROP TABLE inbox, orders}"},
		{"isolationtester emptying", schema, "teardown {DELETE FROM inbox; DELETE FROM orders}"},
	} {
		b.Run(tables.name, func(b *testing.B) {
			spec := []string{tables.spec}
			for w := 1; w <= 2; w++ {
				spec = append(spec, fmt.Sprintf("session w%d step mark%[1]d {BEGIN; INSERT INTO inbox VALUES ('m') ON CONFLICT DO NOTHING} step work%[1]d {INSERT INTO orders VALUES ('m')} step end%[1]d {COMMIT}", w))
			}
			for n := range b.N {
				spec = append(spec, "permutation "+orders[n%3].tester)
			}
			runTester(b, tables.schema, strings.Join(spec, "\n"))
			perSecond(b)
		})
	}
}

func runTester(b *testing.B, schema, spec string) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/lib/pgxs/src/test/isolation/isolationtester")
	if len(found) == 0 {
		b.Skip("isolationtester is not installed")
	}
	db := pgtest.Database[string](b, schema)
	h := db.Handler(nil)
	lane, err := rig.New(&h, &config.Config{}, plan.Handler).OpenLane(b.Context())
	check(b, err)
	defer func() { check(b, lane.Close()) }()
	dsn, err := db.Connect(b.Context(), lane.Namespace, db.Upstreams)
	check(b, err)
	tester := exec.CommandContext(b.Context(), found[0], dsn)
	tester.Stdin = strings.NewReader(spec)
	tester.Env = []string{"PGOPTIONS=-c log_lock_waits=off -c deadlock_timeout=1s"} // the server's defaults
	b.ResetTimer()
	out, err := tester.CombinedOutput()
	if b.StopTimer(); err != nil || strings.Count(string(out), "starting permutation") != b.N {
		b.Fatalf("%v\n%s", err, out)
	}
}

// BenchmarkSearch plays the search with its faults, and reports the live heap at its end.
func BenchmarkSearch(b *testing.B) {
	check(b, handlertest.WithPlayer(b.Context(), inbox(b, false), func(p handlertest.Player) {
		played := 0
		s, err := p.Search(b.Context(), func(*playscenes.Outcome) error {
			if played++; played == b.N {
				return search.ErrFound
			}
			return nil
		})
		check(b, err)
		s.Wider = time.Hour
		for b.ResetTimer(); err == nil; {
			_, err = s.Run(b.Context())
		}
		if b.StopTimer(); played < b.N {
			b.Fatal(err)
		}
		var memory runtime.MemStats
		runtime.GC()
		runtime.GC() // the first one keeps the buffers of pools
		runtime.ReadMemStats(&memory)
		b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "schedules/s")
		b.ReportMetric(float64(memory.HeapAlloc)/1e6, "heap-MB")
	}))
}
