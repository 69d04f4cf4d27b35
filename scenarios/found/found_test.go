// Package found_test tests released libraries. README.md explains what the kit finds in them.
package found_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
	"github.com/effectonce/effectonce/scenarios"
)

// mustFind fails unless the kit finds this violation. Otherwise the README would no longer be true.
func mustFind(t *testing.T, violation string, h scenarios.Harness, options ...scenarios.Option) (history string) {
	t.Helper()
	h.Name = t.Name()
	r, err := scenarios.Explore(t.Context(), h, options...)
	if err != nil {
		t.Fatal(err)
	}
	if found := r.Explain(); strings.Contains(strings.Join(strings.Fields(found), " "), violation) {
		t.Log(found)
	} else {
		t.Errorf("want %s, found %s:\n%s", violation, r.Verdict, found)
	}
	return r.History
}

// mustShow looks for a library's own requests in the history of a failure.
func mustShow(t *testing.T, history string, requests ...string) {
	t.Helper()
	for _, request := range requests {
		if !strings.Contains(history, request) {
			t.Errorf("the failure lacks %q", request)
		}
	}
}

// mustPassWithJobs fails unless the kit has crashed the library's jobs, and has found nothing.
func mustPassWithJobs(t *testing.T, h scenarios.Harness, options ...scenarios.Option) {
	t.Helper()
	h.Name = t.Name()
	r, err := scenarios.Explore(t.Context(), h, options...)
	if err != nil {
		t.Fatal(err)
	}
	passed := strings.Join(r.HandWritten, "\n")
	t.Logf("%s %v\n%s\n%s", r.Completeness, r.Shortfalls, passed, strings.Join(append(r.Observed, r.Gaps...), "\n"))
	if r.Verdict != checker.Pass || strings.Count(passed, "a worker crashed right before a job") < 3 || !strings.Contains(passed, "later than the lease") {
		t.Errorf("%s %s\n%s", r.Verdict, r.Limit, r.Explain())
	}
}
