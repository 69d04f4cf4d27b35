package scenarios

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Test tests the handler, consume loop, outbox relay or store that a harness opens. If the code violates an invariant, the test
// fails with a small plan that can be replayed. It also fails if work is missing or a question is open.
//
// This is a whole test of a handler on Postgres. Watch tells the kit where the effect is:
//
//	func TestOrders(t *testing.T) {
//		const schema = `CREATE TABLE inbox (id text PRIMARY KEY); CREATE TABLE orders (n serial, event_id text)`
//		db := pgtest.Database[*sql.DB](t, schema).Watch("orders", "SELECT count(*) FROM orders WHERE event_id = $1")
//		scenarios.Test(t, db.Handler(func(db *sql.DB) scenarios.Handler {
//			return func(ctx context.Context, m scenarios.Message) error {
//				tx, err := db.BeginTx(ctx, nil)
//				if err != nil {
//					return err
//				}
//				defer tx.Rollback()
//				result, err := tx.ExecContext(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", m.ID)
//				if err != nil {
//					return err
//				}
//				inserted, err := result.RowsAffected()
//				if err != nil || inserted == 0 {
//					return err // nil for a duplicate
//				}
//				_, err = tx.ExecContext(ctx, "INSERT INTO orders (event_id) VALUES ($1)", m.ID)
//				if err != nil {
//					return err
//				}
//				return tx.Commit()
//			}
//		}))
//	}
//
// For a dedup store, see [Store].
//
// After a failure the test may go on to look for further bugs. A terminal shows the first one meanwhile, and go test -failfast ends
// the test there.
//
// Add -race to go test to find data races in your code, too.
//
// With go test -json, each checked invariant is a subtest, such as TestOrders/NoLostEffect, and the test has these attributes:
//   - effectonce.verdict: pass, violated, undecided or inconclusive
//   - effectonce.coverage: complete or partial
//   - effectonce.invariant: the invariants that the first finding violates
//   - effectonce.seed and effectonce.plans
func Test(t *testing.T, h Harness, opts ...Option) {
	t.Helper()
	h.Name = escapeControls(cmp.Or(h.Name, t.Name()))
	if other, err := worker.ServeIfWorker(targetOf(&h)); err != nil {
		t.Fatal(err)
	} else if other != "" {
		t.Logf("%s: skipped, because this process is a worker of %s", h.Name, other)
		return
	}
	c, err := settings(opts, testing.Short())
	if err != nil {
		t.Fatal(err)
	}
	c.Test = t.Name()
	c.ShowFailure = toTerminal
	c.FailFast = hasTestFlag("failfast")
	if c.Progress == nil {
		c.Progress, c.Verbose = liveLine(t), testing.Verbose() || c.OnTerminal
	}
	if deadline, set := t.Deadline(); set {
		if line := c.FitTimeout(time.Until(deadline)); line != "" {
			liveLine(t)(h.Name + ": " + line)
		}
	}
	noteRapidChecks(t, h.Name)
	logDeadRuns(t, c)
	if err := report.Begin(c, h.Name, t.Name(), artifactDir(t)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := beforeDeadline(t)
	defer cancel()
	r, err := verify(ctx, targetOf(&h), c)
	kept := report.Keep(&r, c)
	const keepFailed = true
	err = errors.Join(err, report.End(&r, h.Name, err, c, keepFailed))
	if err != nil && r.Verdict == checker.Pass { // only the plans before the error have passed
		r.Verdict, r.Completeness = checker.Inconclusive, ""
	}
	showsOnlyResult := c.OnTerminal && !printsJSON()
	if r.Verdict != "" && !showsOnlyResult {
		setAttributes(t, &r)
		reportInvariants(t, &r)
	}
	switch {
	case err != nil && r.Verdict != checker.Violated:
		t.Fatal(err)
	case err != nil:
		t.Error(err)
	}
	if r.Verdict != checker.Pass {
		t.Fatal(report.Failure(&r, c, kept) + report.Remedies(&r, c, ""))
	}
	summary := report.Summary(&r) + report.Remedies(&r, c, "  ")
	if c.OnTerminal && !testing.Verbose() {
		liveLine(t)(summary)
		return
	}
	t.Log(summary)
}

// noteRapidChecks prints that rapid's number of checks does not size this test. The kit leaves that number to the user's own
// properties, whose checks cost far less than a plan.
func noteRapidChecks(t *testing.T, name string) {
	if config.HasRapidChecks() {
		liveLine(t)(name + ": -rapid.checks does not apply to this test; set EFFECTONCE_PLANS, EFFECTONCE_BUDGET or EFFECTONCE_DURATION")
	}
}

// logDeadRuns logs which earlier runs of this test died. Nobody reads the log of a test that passes without -v, so the next
// run logs it again then.
func logDeadRuns(t *testing.T, c *config.Config) {
	text, reported := report.DeadRuns(c, t.Name())
	if text != "" {
		t.Log(text)
	}
	t.Cleanup(func() { reported(t.Failed() || testing.Verbose()) })
}

const (
	reportTime      = 5 * time.Second // kept back from go test's timeout, to report what was found
	reportTimeShare = 10              // but at most a tenth of it
)

// beforeDeadline ends early enough to report before go test's own timeout ends the process.
func beforeDeadline(t *testing.T) (context.Context, context.CancelFunc) {
	deadline, set := t.Deadline()
	if !set {
		return t.Context(), func() {}
	}
	return context.WithDeadline(t.Context(), deadline.Add(-min(reportTime, time.Until(deadline)/reportTimeShare)))
}

// artifactDir is the parent for the folder of a failed run. It is empty without go test's -artifacts: then the folder is
// a temporary one, and outlives the test.
func artifactDir(t *testing.T) string {
	if hasTestFlag("artifacts") {
		return t.ArtifactDir()
	}
	return ""
}

func hasTestFlag(name string) bool {
	f := flag.Lookup("test." + name)
	return f != nil && f.Value.String() == "true"
}
