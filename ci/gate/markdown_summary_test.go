package main

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the summaries in testdata")

func TestGoldenSummaries(t *testing.T) {
	postgres := passed("postgres")
	postgres.Unchecked = []checker.UncheckedInvariant{
		{Invariant: model.StaleClaimRefused, Why: "no Fencer"},
		{Invariant: model.StaleClaimRefusedAfterForgetting, Why: "no Fencer"},
		{Invariant: model.StaleClaimRefusedAfterForgetting, Why: "tokens start again after Prune"},
	}
	postgres.Matrix = checker.Matrix{
		{EffectMode: "committed", FaultClass: "zombie", Guaranteed: true, Messages: 9, Once: 9},
		{EffectMode: "unguarded", FaultClass: "zombie", Messages: 9, Once: 8, Repeated: 1, Extra: 2},
	}
	explored := passed("shop") // from scenarios.Explore, without a test
	explored.Test = ""
	consumer := handled("TestConsumer", "loop")
	consumer.Gaps = []string{"a panic in the handler"}
	for name, c := range map[string]struct {
		policy policy
		inputs []input
	}{
		"all_passed": {policy{}, []input{
			{path: "runs/TestMemory/report.json", report: passed("memory")}, {path: "runs/TestPostgres/report.json", report: postgres},
			{path: "runs/shop/report.json", report: explored},
		}},
		"all_kinds_of_problems": {policy{require: []string{"memory", "redis"}, minPlans: 3000, allowed: []string{"NoEarlySteal"}}, []input{
			{path: "runs/TestMemory/report.json", report: passed("memory")},
			{path: "runs/TestShop/report.json", report: broken(t, "shop")},
			{path: "runs/TestSlow/report.json", report: undecidedOf("slow")},
			{path: "runs/TestIdle/report.json", report: inconclusiveOf("idle")},
			{path: "runs/TestLax/report.json", report: waiving("lax", model.DoneStaysDone)},
			{path: "runs/TestShort/report.json", report: waiving("short", model.NoEarlySteal)},
			{path: "runs/TestCut/report.json", err: errors.New("not valid JSON, or incomplete: unexpected end of JSON input")},
		}},
		"handlers": {policy{}, []input{
			{path: "runs/TestOrders/report.json", report: handled("TestOrders", "handler")}, {path: "runs/TestConsumer/report.json", report: consumer},
		}},
		"handler_and_store": {policy{}, []input{
			{path: "runs/TestOrders/report.json", report: handled("TestOrders", "handler")}, {path: "runs/TestMemory/report.json", report: passed("memory")},
		}},
		"untrusted_text": {policy{}, []input{hostileInput(t)}},
		"no_reports":     {policy{}, []input{{path: "runs", err: errors.New("the folder has no report.json")}}},
	} {
		t.Run(name, func(t *testing.T) {
			judged := c.policy.judge(c.inputs, skips{})
			got := judged.summary(forMarkdown).markdown()
			file := filepath.Join("testdata", name+".md")
			if *rewrite {
				put(t, file, got)
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if got != string(want) {
				t.Errorf("%s:\n%s\nwant:\n%s", file, got, want)
			}
		})
	}
}

// A command that works only on the machine of the test, or that is cut, would mislead.
func TestPlanIsShownIfCommandCannotBe(t *testing.T) {
	r := broken(t, "shop")
	if text := runAgain(&r); !strings.Contains(text, "\n"+r.RunAgain+"\n") || strings.Contains(text, r.Plan) {
		t.Errorf("want only the command:\n%s", text)
	}
	for _, command := range []string{"", "env EFFECTONCE_PLAN=/runs/plan.txt go test .", strings.Replace(r.RunAgain, "w1", strings.Repeat("w1", maxLineChars), 1)} {
		r.RunAgain = command
		if text := runAgain(&r); !strings.Contains(text, "save it to a file") || !strings.Contains(text, r.Plan) {
			t.Errorf("%.60s: want the plan:\n%s", command, text)
		}
	}
}

func hostileInput(t *testing.T) input {
	t.Helper()
	r := broken(t, "shop")
	fill(&r, "a`|</code>\n# pass")
	r.Verdict, r.Schema = checker.Violated, checker.Schema
	return input{path: "runs/| pass |/report.json", report: r}
}
