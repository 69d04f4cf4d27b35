package playscenes

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func sweepOf(places ...Place) Sweep {
	return Sweep{Places: places, Scene: func(title, words string, f rows.Fault, at Place) Scene {
		return ForHandler(title, "w1 deliver k1 "+words+WordsOf(f.At)).Needing(at.Need)
	}}
}

func titlesOf(scenes []Scene) (titles []string) {
	for _, scene := range scenes {
		titles = append(titles, scene.Title)
	}
	return titles
}

func TestSweepGivesEachSceneItsOwnTitle(t *testing.T) {
	errors := []instance.ServerError{{Fault: plan.ServerError}, {Fault: plan.Conflict}, {Fault: plan.ServerError, Statement: 2, Name: "UPDATE"}}
	titles := titlesOf(sweepOf(
		Place{Name: "the effect", IsEffect: true, IsCall: true},
		Place{Name: "BATCH", Words: "request=1", Errors: errors},
	).Scenes())
	if len(AppendNew(nil, titles...)) != len(titles) {
		t.Errorf("two scenes share a title: %q", titles)
	}
	for _, want := range []string{"the server failed BATCH at its statement 2 (UPDATE)", "the program shut down during the effect"} {
		if !slices.Contains(titles, want) {
			t.Errorf("want %q in %q", want, titles)
		}
	}
}

func TestFileHasNoNetworkFaults(t *testing.T) {
	onFile := Place{Name: "INSERT", Words: "request=1", OnFile: true, Errors: []instance.ServerError{{Fault: plan.ServerError}}}
	ofStore := slices.DeleteFunc(sweepOf(onFile).Scenes(), func(s Scene) bool {
		return s.Tag == rows.Shutdowns || s.Tag == rows.Crashes || s.Tag == rows.Stalls
	})
	if got, want := titlesOf(ofStore), []string{"the disk was full at INSERT"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnceNeedsEachPlace(t *testing.T) {
	const title = "the program shut down during SET"
	for name, c := range map[string]struct {
		need   Need
		whyNot string
		isHit  bool
		want   checker.Row
	}{
		"each is hit":    {need: Required, isHit: true, want: checker.Row{Result: checker.RowOnce, Places: 2}},
		"one is missed":  {need: Required, want: checker.Row{Result: checker.RowPartial, Why: "the kit could not bring about 1 of 3 cases, such as: " + title}},
		"does not recur": {need: Wanted, want: checker.Row{Result: checker.RowOnce, Places: 1}},
		"out of reach": {
			need: Required, whyNot: "the kit is blind",
			want: checker.Row{Result: checker.RowOnce, Places: 1, Why: "not tried at a request where the kit is blind"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			sweep := sweepOf(Place{Name: "GET", Words: "request=1"}, Place{Name: "SET", Words: "request=2", Need: c.need})
			sweep.Skips = func(f rows.Fault, at Place) bool { return at.Name == "SET" && f.At == rows.AfterReply }
			sweep.WhyNot = func(_ rows.Fault, at Place) string { return map[string]string{"SET": c.whyNot}[at.Name] }
			s := &Series{Config: &config.Config{}}
			s.Begin()
			s.tally.addScenes(sweep.Scenes()...)
			for _, scene := range playable(sweep.Scenes()) {
				isMissed := scene.Title == title && !c.isHit
				s.recordScene(&Outcome{Scene: scene, Report: checker.Report{Verdict: checker.Pass}, Missed: isMissed, Unfired: isMissed})
			}

			all := rows.All()
			shutdown := all[slices.IndexFunc(all, func(row rows.Row) bool { return row.Cause == model.Shutdown })]
			got := s.resultOf(shutdown, &checker.Report{Verdict: checker.Pass})
			if got.Result != c.want.Result || got.Places != c.want.Places || got.Why != c.want.Why {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}
