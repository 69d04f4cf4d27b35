package playscenes

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The titles mislead on purpose.
func TestPassGoesByTags(t *testing.T) {
	s := &Series{Config: &config.Config{}, Tier: plan.Handler}
	s.Begin()
	byHeading := map[string]Scene{
		"Scenes with crashes":    {Title: "it came twice", Tag: rows.Crashes},
		"Scenes with duplicates": {Title: "a worker crashed", Tag: rows.Duplicates},
		"Other scenes":           {Title: "a reply was lost"},
	}
	for _, scene := range byHeading {
		s.Add(new(passOf(scene)))
	}
	missed := passOf(Scene{Title: "an outage began", Tag: rows.Outages})
	missed.Missed = true
	s.Add(&missed)

	r := s.pass()
	s.AddTable(&r)
	want := []string{"the message comes again: once", "a worker crashes: once", "the store fails: not tried"}
	if !slices.EqualFunc(r.Table, want, func(row checker.Row, line string) bool { return row.When+": "+row.Result == line }) {
		t.Errorf("want only the rows %q:\n%s", want, strings.Join(r.Table.Lines(), "\n"))
	}
	html, err := page.HTML(&r)
	if err != nil {
		t.Fatal(err)
	}
	for heading, scene := range byHeading {
		_, section, _ := strings.Cut(string(html), "<h2>"+heading+"</h2>")
		section, _, _ = strings.Cut(section, "</section>")
		if !strings.Contains(section, scene.Title) || strings.Count(section, "<tr>") != 1 {
			t.Errorf("want only %q under %q:\n%s", scene.Title, heading, section)
		}
	}
}
