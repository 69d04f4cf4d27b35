package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const twoWorkers = `effectonce plan 1; tier handler; worker w1 zone=0; worker w2 zone=0; key k1 "handler" "m1"; `

func handlerPlan(t *testing.T, steps string) *plan.Plan {
	t.Helper()
	p, err := plan.Parse(fmt.Sprintf("%s%s; end %d", twoWorkers, steps, strings.Count(steps, ";")+1))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func wantPlans(t *testing.T, got []*plan.Plan, want ...string) {
	t.Helper()
	isSame := func(p *plan.Plan, steps string) bool { return slices.Equal(p.Steps, handlerPlan(t, steps).Steps) }
	if !slices.EqualFunc(got, want, isSame) {
		for _, p := range got {
			t.Log(p.OneLine())
		}
		t.Errorf("want %q", want)
	}
}

func TestControlLacksOneKindOfDisturbance(t *testing.T) {
	const crashes = "w1 deliver k1 fault=crash point=before-effect"
	p := handlerPlan(t, crashes+"; "+crashes+"; clock by=1m; w2 deliver k1 fault=server-error request=2 failed-effect=1")
	wantPlans(t, plan.WithoutEachDisturbance(p),
		"w1 deliver k1; w1 deliver k1; clock by=1m; w2 deliver k1 fault=server-error request=2 failed-effect=1",
		"clock by=1m; w2 deliver k1 fault=server-error request=2 failed-effect=1",
		crashes+"; "+crashes+"; w2 deliver k1 fault=server-error request=2 failed-effect=1",
		crashes+"; "+crashes+"; clock by=1m; w2 deliver k1 failed-effect=1",
		crashes+"; "+crashes+"; clock by=1m",
		crashes+"; "+crashes+"; clock by=1m; w2 deliver k1 fault=server-error request=2",
		crashes+"; "+crashes+"; clock by=1m")
}

func TestFaultMovesOnlyBetweenRequests(t *testing.T) {
	const atEffect = "; w2 deliver k1 fault=crash point=before-effect request=2"
	wantPlans(t, plan.AtEachRequest(handlerPlan(t, "w1 deliver k1 fault=reply-lost request=2"+atEffect), 2),
		"w1 deliver k1 fault=reply-lost request=1"+atEffect, "w1 deliver k1 fault=reply-lost request=2"+atEffect)
}
