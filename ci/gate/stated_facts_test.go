package main

import (
	"path/filepath"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

func stating(name checker.ServiceFact, arguments string) func(*checker.Report) {
	return func(r *checker.Report) {
		r.Stated = append(r.Stated, checker.StatedFact{Name: name, Line: string(name) + "(" + arguments + ")"})
	}
}

func TestEachStatedFactCanBeForbidden(t *testing.T) {
	for _, fact := range checker.ServiceFacts() {
		r := handled("TestOrders", "handler")
		stating(fact, "")(&r)
		for _, rule := range checker.ServiceFacts() {
			if got := isForbidden(t, r, string(rule)); got != (rule == fact) {
				t.Errorf("-forbid-risk %s fails a test with %s: %t", rule, fact, got)
			}
		}
		if got := brokenPromises(r); got != "" {
			t.Errorf("%s allows no harm, but breaks %s", fact, got)
		}
	}
}

func TestStatedLineIsShownAsText(t *testing.T) {
	r := handled("TestOrders", "handler")
	stating(checker.LogsDeliveries, "\"<b>`\n# pass\"")(&r)
	dir := writeReports(t, r)
	policy := filepath.Join(dir, "gate.policy")
	put(t, policy, "forbid-risk OneUser,LogsDeliveries\n")
	wantGate(t, dir, pass, ": pass, stated lines: 1\n", "## Stated lines\n\n- `TestOrders` of `example.com/shop`: "+inlineCode(r.Stated[0].Line))
	wantGate(t, "-policy "+policy+" "+dir, violated, "states LogsDeliveries&#40;&#34;&#60;b&#62;")
}

func TestShardsAddUpWhatTheyState(t *testing.T) {
	oneUser := stating(checker.OneUser, "")
	withCap := func(r *checker.Report) { r.Facts = []string{"cap=1000"} }
	dir := writeShards(t, shard(1, 2, oneUser), shard(2, 2, oneUser, stating(checker.DiesOnPanic, ""), withCap))
	wantGate(t, dir, pass, "stated lines: 2\n")
	wantGate(t, "-forbid-risk DiesOnPanic "+dir, violated)
	wantGate(t, "-forbid-risk Cap "+dir, violated)
}

func TestNewlyStatedLineIsWorse(t *testing.T) {
	run := func(kit string, changes ...func(*checker.Report)) string {
		r := handled("TestOrders", "handler")
		r.Kit = kit
		for _, change := range changes {
			change(&r)
		}
		return writeReports(t, r)
	}
	audit := stating(checker.LogsDeliveries, `"audit"`)
	oneInstance := stating(checker.OneInstance, "")
	for name, c := range map[string]struct {
		before, now string
		want        outcome
	}{
		"the same line":   {run("v2", audit), run("v2", audit), pass},
		"a line less":     {run("v2", audit), run("v2"), pass},
		"a new line":      {run("v2"), run("v2", oneInstance), inconclusive},
		"other arguments": {run("v2", audit), run("v2", stating(checker.LogsDeliveries, `"orders"`)), inconclusive},
		"after an update": {run("v1"), run("v2", audit), inconclusive},

		"the older kit has not listed it": {run("v1"), run("v2", oneInstance), pass},
		"the older kit has listed others": {run("v1", audit), run("v2", audit, oneInstance), inconclusive},
	} {
		t.Run(name, func(t *testing.T) {
			says := "states the new line"
			if c.want == pass {
				says = "Nothing got worse"
			}
			wantGate(t, "-baseline "+c.before+" -fail-if-worse "+c.now, c.want, says)
		})
	}
}
