package report

import (
	"html"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// The page sorts the scenes by their titles. Each has to be in the right list.
func TestPageOfPassShowsEachScene(t *testing.T) {
	lists := []string{"Duplicates", "Crashes and shutdowns", "Pauses", "Failures", "Broker", "Lost and late requests"}
	for _, c := range []struct {
		tier   plan.Tier
		scenes []scene.Scene
		want   map[string]int // rows
	}{
		{plan.Handler, slices.Concat([]scene.Scene{scene.Undisturbed()}, scene.Repeated(), scene.Disturbed(time.Second, []string{"query: BEGIN", "query: COMMIT"})),
			map[string]int{"Duplicates": 5, "Crashes and shutdowns": 5, "Pauses": 4, "Failures": 2, "Lost and late requests": 2}},
		{plan.Loop, slices.Concat([]scene.Scene{scene.LoopUndisturbed()}, scene.LoopRepeated(), scene.LoopDisturbed(), scene.LoopRequests()),
			map[string]int{"Duplicates": 2, "Crashes and shutdowns": 7, "Pauses": 3, "Failures": 4, "Broker": 7, "Lost and late requests": 4}},
	} {
		r := &checker.Report{Scenario: string(c.tier), Verdict: checker.Pass}
		for _, s := range c.scenes {
			r.HandWritten = append(r.HandWritten, s.Title)
		}
		text, err := page.HTML(r)
		if err != nil {
			t.Fatal(err)
		}
		for _, list := range lists {
			_, rows, _ := strings.Cut(string(text), "<h2>"+list+"</h2>")
			rows, _, _ = strings.Cut(rows, "</section>")
			if got := strings.Count(rows, `<th scope="row">`); got != c.want[list] {
				t.Errorf("%s: %d rows of %q, want %d:\n%s", c.tier, got, list, c.want[list], html.UnescapeString(rows))
			}
		}
	}
}
