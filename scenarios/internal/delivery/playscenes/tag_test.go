package playscenes

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The titles mislead on purpose.
func TestPassGoesByTags(t *testing.T) {
	s := &Series{Config: &config.Config{}, Tier: plan.Handler}
	s.Begin()
	byHeading := map[string]Scene{
		"Scenes with crashes":    {Title: "it came twice", Tag: Crashes},
		"Scenes with duplicates": {Title: "a worker crashed", Tag: Duplicates},
		"Other scenes":           {Title: "a reply was lost"},
	}
	for _, scene := range byHeading {
		s.Add(new(passOf(scene)))
	}
	missed := passOf(Scene{Title: "an outage began", Tag: Outages})
	missed.Missed = true
	s.Add(&missed)

	r := s.pass()
	s.AddTable(&r)
	want := []string{"the message comes again", "a worker crashes"}
	if !slices.EqualFunc(r.Table, want, func(row checker.Row, when string) bool { return row.When == when && row.Result == checker.RowOnce }) {
		t.Errorf("want only the rows %q:\n%s", want, strings.Join(r.Table.Lines(), "\n"))
	}
	html, err := page.HTML(&r)
	if err != nil {
		t.Fatal(err)
	}
	for heading, scene := range byHeading {
		_, rows, _ := strings.Cut(string(html), "<h2>"+heading+"</h2>")
		rows, _, _ = strings.Cut(rows, "</section>")
		if !strings.Contains(rows, scene.Title) || strings.Count(rows, "<tr>") != 1 {
			t.Errorf("want only %q under %q:\n%s", scene.Title, heading, rows)
		}
	}
}
