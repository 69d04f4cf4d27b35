package backends

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

const lease, window = 30 * time.Second, 24 * time.Hour

// flaw selects a wrong twin of a store.
type flaw string

const (
	none        flaw = ""
	race        flaw = "the claim reads, and then writes without a condition"
	takeover    flaw = "the completion reads, and then writes without a condition"
	cleansUp    flaw = "a failed claim deletes the record"
	markFirst   flaw = "the mark is committed before the effect"
	blindCommit flaw = "the error of the commit is dropped"
	busyIsDone  flaw = "a locked file counts as a duplicate"
)

const done = "DONE"

var (
	errLost = errors.New("the claim is lost")
	errBusy = errors.New("another worker holds the message")
)

// acceptsBareRefusal answers the question about a Begin that only returns false.
var acceptsBareRefusal = scenarios.Accept(scenarios.CrashBlocksMessage, "a refusal has no reason")

func explore(t testing.TB, h scenarios.Harness, options ...scenarios.Option) checker.Report {
	t.Helper()
	h.Name = "store"
	r, err := scenarios.Explore(t.Context(), h, options...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func wantComplete(t testing.TB, h scenarios.Harness, options ...scenarios.Option) checker.Report {
	t.Helper()
	r := explore(t, h, append(options, scenarios.Complete(), scenarios.Budget(time.Second))...)
	if r.Verdict != checker.Pass || r.Completeness != checker.Complete {
		t.Fatalf("want a complete pass:\n%s", r.Explain())
	}
	return r
}

func wantViolation(t testing.TB, h scenarios.Harness, oneOf ...model.InvariantID) checker.Report {
	t.Helper()
	r := explore(t, h, scenarios.Budget(3*time.Second))
	if r.Verdict != checker.Violated || !slices.Contains(oneOf, r.Reasons[0].Invariant) {
		t.Fatalf("want a violation of one of %v:\n%s", oneOf, r.Explain())
	}
	t.Log(r.Explain())
	return r
}
