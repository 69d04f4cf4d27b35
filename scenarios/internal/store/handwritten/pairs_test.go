package handwritten_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

func racingStores() map[string]target.Profile {
	byKey := model.Contract{Clock: model.ServerClock, Retention: model.ByItself, ReleasesByKey: true, NoTimes: true}
	return map[string]target.Profile{
		"whole": {
			Contract: model.Contract{}.WithDefaults(), Fences: true, CommitsEffects: true, Releases: true, DeadLetters: true, Prunes: true,
			Operations: []model.Kind{
				model.Begin, model.BeginAs, model.Bury, model.CommitEffect, model.Complete, model.CompleteClaim, model.CompleteResult,
				model.Extend, model.Lookup, model.Prune, model.Release, model.Replay,
			},
		},
		"by-key": {
			Contract: byKey.WithDefaults(), Releases: true, ServerClock: true, Operations: []model.Kind{model.Begin, model.Complete, model.Release},
			Plugged: target.Plugged{NeedsClaim: true, FixedLease: time.Minute, Fingerprints: true, AgesLeases: true},
		},
		"consumer": {Contract: model.Contract{}.WithDefaults(), OneCall: model.Deliver, Operations: []model.Kind{model.Deliver, model.Prune}},
	}
}

func verbsOf(steps []plan.Step) (verbs []string) {
	for _, s := range steps {
		verb := string(s.Verb)
		if s.Verb == plan.ClockStep {
			verb = s.By.String()
		}
		if s.OtherPayload {
			verb += "/other"
		}
		verbs = append(verbs, verb+string(s.Fault))
	}
	return verbs
}

// describe returns a race in both orders of its calls, unless they differ in their claims or times.
func describe(store string, pair handwritten.Pair) []string {
	verbs := verbsOf(pair.Before.Steps)
	rest := fmt.Sprint(verbsOf(pair.LeaseEnd), verbsOf(pair.Then))
	lines := []string{fmt.Sprint(store, verbs, rest)}
	last := len(verbs) - 1
	isTakenOver := len(verbs) == 5 && verbs[0] == "begin" && verbs[2] == "begin"
	if !isTakenOver && pair.LeaseEnd == nil && pair.Before.Steps[last-1].Stepwise {
		verbs[last-1], verbs[last] = verbs[last], verbs[last-1]
		lines = append(lines, fmt.Sprint(store, verbs, rest))
	}
	return lines
}

// The file has the pairs that release 5 listed by hand, apart from those in which a worker was unable to make its call.
func TestReleasedPairsAreAmongRaces(t *testing.T) {
	var races []string
	for store, p := range racingStores() {
		for _, pair := range handwritten.Pairs(p, []int{1}) {
			races = append(races, describe(store, pair)...)
		}
	}
	released, err := os.ReadFile("testdata/released_pairs.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(released)) {
		if !slices.Contains(races, strings.TrimSpace(line)) {
			t.Errorf("no race is %s", line)
		}
	}
}

func sequencesOf(rivals []handwritten.Rival) (all []string) {
	for _, r := range rivals {
		all = append(all, strings.Join(verbsOf(r.Calls), " "))
		all = append(all, sequencesOf(r.Longer)...)
	}
	return all
}

func TestRivalMakesEachLegalSequence(t *testing.T) {
	newMessage := handwritten.Overtakings(racingStores()["by-key"])[0]
	want := []string{
		"begin", "begin begin",
		"begin complete", "begin complete begin", "begin complete release", "begin complete release begin",
		"begin release", "begin release begin", "begin release begin begin", "begin release begin complete", "begin release begin release",
	}
	if got := sequencesOf(newMessage.Rivals); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	var all []string
	for _, o := range handwritten.Overtakings(racingStores()["whole"]) {
		all = append(all, sequencesOf(o.Rivals)...)
	}
	for _, sequence := range []string{"commit-effect begin", "prune begin", "replay begin commit-effect release", "extend bury"} {
		if !slices.Contains(all, sequence) {
			t.Errorf("no rival makes %q", sequence)
		}
	}
}

func TestOnlyClaimerReleasesByKey(t *testing.T) {
	races := handwritten.InLockstep(racingStores()["by-key"])
	for _, p := range append(races.Pairs, slices.Concat(races.Overtakings...)...) {
		if slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Verb == model.Release && s.Claim == plan.Handed }) {
			t.Error(p.OneLine())
		}
		if _, err := plan.Parse(p.Print()); err != nil {
			t.Error(err)
		}
	}
}
