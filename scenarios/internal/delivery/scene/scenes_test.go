package scene_test

import (
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

func TestEachSceneHasTitleAdviceAndPlanOfItsOwn(t *testing.T) {
	const lease = time.Second
	requests := []string{"begin", "commit"}
	titles, plans := map[string]bool{}, map[string]bool{}
	for _, s := range slices.Concat([]scene.Scene{scene.Undisturbed()}, scene.Repeated(), scene.Disturbed(lease, requests)) {
		text := s.Plan.Print()
		if titles[s.Title] || plans[text] || s.Advice(true) == "" || s.Advice(false) == "" {
			t.Errorf("%q has no advice, or another scene has its title or its plan:\n%s", s.Title, text)
		}
		titles[s.Title], plans[text] = true, true
		if of := scene.Of(s.Plan, lease, requests); of.Title != s.Title {
			t.Errorf("the plan of %q was taken for %q", s.Title, of.Title)
		}
	}
}

func TestSameSeedDrawsSamePlan(t *testing.T) {
	distinct := map[string]bool{}
	for number := range 100 {
		p := scene.Draw(7, number, time.Second, 4).Plan
		text := p.Print()
		if again := scene.Draw(7, number, time.Second, 4).Plan.Print(); again != text {
			t.Errorf("number %d draws two plans:\n%s\n%s", number, text, again)
		}
		if parsed, err := plan.Parse(text); err != nil || parsed.Print() != text {
			t.Errorf("%v\n%s", err, text)
		}
		distinct[text] = true
	}
	if len(distinct) < 95 {
		t.Errorf("100 numbers draw only %d plans", len(distinct))
	}
}
