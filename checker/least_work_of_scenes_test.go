package checker_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func TestEachMissingWitnessMakesPassOfScenesPartial(t *testing.T) {
	for _, entry := range []string{"handler", "loop", "relay"} {
		all := []removal{
			{"", func(*checker.Report) {}},
			{"", func(r *checker.Report) { r.Scope.InProcess, r.Search = true, nil }},
			{`such as "twice"`, func(r *checker.Report) { r.HandWritten = nil }},
			{`such as "a panic"`, func(r *checker.Report) { r.NotReached = nil }},
			{"19 of 20", func(r *checker.Report) { r.RandomPlans["concurrent"]-- }},
			{"a pause", func(r *checker.Report) { r.Doubts = []string{"a pause"} }},
		}
		if entry == "handler" {
			all = append(all, removal{"the search did not run", func(r *checker.Report) { r.Search = nil }},
				removal{"1 preemption, 1 fault", func(r *checker.Report) { r.Search.Completed.Faults = 0 }},
				removal{"2 preemptions, 0 faults", func(r *checker.Report) { r.Search.Faultless = nil }},
				removal{"", func(r *checker.Report) { r.Search.Main, r.Search.Completed = r.Search.Completed, nil }})
		}
		for _, c := range all {
			r := &checker.Report{
				Scenario: entry, Verdict: checker.Pass, Scope: &checker.Scope{HandWritten: []string{"twice", "a panic"}},
				HandWritten: []string{"twice"}, NotReached: []string{"a panic"}, RandomPlans: map[string]int{"concurrent": 20},
			}
			if entry == "handler" {
				r.Search = &checker.Search{Completed: &checker.SearchBound{Preemptions: 1, Faults: 1}, Faultless: &checker.SearchBound{Preemptions: 2}}
			}
			c.remove(r)
			r.Assess()
			if c.want == "" && r.Completeness != checker.Complete ||
				c.want != "" && (r.Completeness != checker.Partial || len(r.Shortfalls) != 1 || !strings.Contains(r.Shortfalls[0].What, c.want)) {
				t.Errorf("%s: %s with %+v, want the shortfall %q", entry, r.Completeness, r.Shortfalls, c.want)
			}
		}
	}
}
