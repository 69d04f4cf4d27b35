package handlertest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func rightHandler() *adapters.Harness {
	shared := &memory{done: map[string]time.Time{}}
	return &adapters.Harness{Name: "h", OpenHandler: func(context.Context, adapters.Env) (adapters.Handler, error) {
		return once(shared, byID, time.Hour), nil
	}}
}

func TestOnlyChoosesScenesOrRandomPlans(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a handler")
	const random = 12
	for _, c := range []struct {
		only           []plan.Tier
		scenes, random bool
	}{
		{nil, true, true},
		{[]plan.Tier{plan.Handwritten, plan.Chaos}, true, false},
		{[]plan.Tier{plan.Concurrent}, false, true},
	} {
		r, err := Run(t.Context(), rightHandler(), &config.Config{Lease: 100 * time.Millisecond, LeaseIsKnown: true, Budget: time.Minute, Plans: random, Only: c.only}, func(checker.Report) {})
		if err != nil || r.Verdict != checker.Pass {
			t.Fatalf("%v: %v\n%s", c.only, err, r.Explain())
		}
		if scenes := len(r.HandWritten); (scenes > 1) != c.scenes || (r.Counts.Plans == scenes+len(r.NotReached)+random) != c.random {
			t.Errorf("%v: %d scenes and %d plans", c.only, scenes, r.Counts.Plans)
		}
	}
}

func TestTiersOfStoresLeaveNothingToRun(t *testing.T) {
	h := rightHandler()
	h.Prepare = func(context.Context, string) error {
		t.Error("the test began")
		return nil
	}
	_, err := Run(t.Context(), h, &config.Config{Only: []plan.Tier{plan.Stepped, plan.Chaos}}, func(checker.Report) {})
	if want := "Only and Without leave nothing to run"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
