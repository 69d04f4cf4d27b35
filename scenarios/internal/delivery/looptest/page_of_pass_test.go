package looptest

import (
	"html"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The page sorts the scenes by their titles. Each has to be in the right list.
func TestPageOfPassShowsEachScene(t *testing.T) {
	s := suiteWithDatabase(t, &adapters.Loop{Faults: []adapters.BrokerFault{{Name: adapters.CommitRefused, Title: "a commit was refused"}}}, 4)
	s.Config.RecoversPanics, s.Config.Loop.SkipsUndecodable = true, true
	r := &checker.Report{Scenario: string(plan.Loop), Verdict: checker.Pass}
	for _, one := range slices.Concat(s.Scenes()...) {
		r.HandWritten = append(r.HandWritten, one.Title)
	}
	text, err := page.HTML(r)
	if err != nil {
		t.Fatal(err)
	}
	for list, want := range map[string]string{
		"Duplicates": "in the topic twice", "Crashes and shutdowns": "asked to end", "Pauses": "a message arrived", "Failures": "three times",
		"Broker": "commit was refused", "Lost and late requests": "4",
	} {
		_, rows, _ := strings.Cut(string(text), "<h2>"+list+"</h2>")
		rows, _, _ = strings.Cut(html.UnescapeString(rows), "</section>")
		if !strings.Contains(strings.ToLower(rows), want) {
			t.Errorf("the list %q lacks %q:\n%s", list, want, rows)
		}
	}
}
