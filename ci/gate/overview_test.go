package main

import (
	"fmt"
	"html"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/model"
)

func overviewOf(markdown string) string {
	overview, _, _ := strings.Cut(markdown, foldStart)
	return overview
}

func TestGateAndPageShowEffectCountOfTerminal(t *testing.T) {
	r := passed("shop")
	r.Counts.ChaosFaults = 772
	r.Matrix = checker.Matrix{{EffectMode: "committed", FaultClass: "request", Guaranteed: true, Messages: 884, Deliveries: 2769, Once: 884}}
	rendered, err := page.HTML(&r)
	if err != nil {
		t.Fatal(err)
	}
	summary := summaryOf(input{report: r})
	for name, text := range map[string]string{"gate": overviewOf(summary), "page": html.UnescapeString(string(rendered))} {
		for _, want := range []string{"884 messages were delivered 2,769 times under 772 injected faults", "each committed effect happened exactly once: 884 of 884"} {
			if !strings.Contains(text, want) {
				t.Errorf("the %s lacks %q", name, want)
			}
		}
	}
	for _, ofAllTiers := range []int{r.Effects.None, r.Effects.Once, r.Counts.Faults} {
		if strings.Contains(summary, fmt.Sprint(ofAllTiers)) {
			t.Errorf("the summary has a second count, %d:\n%s", ofAllTiers, summary)
		}
	}
}

func TestOldReportsClaimNoDeliveries(t *testing.T) {
	for _, folder := range []string{"285c3f7/pass", "2a45bca/pass", "d8dfd00/pass", "b2cd4b3/complete", "fdc246f7/accepted"} {
		wantGate(t, "../releases/testdata/"+folder, pass, "\n  - the chaos tier delivered ")
	}
}

func TestRiskOfLaterShardLimitsEffectCount(t *testing.T) {
	var shards []input
	for _, steps := range []string{"", "DOUBLED"} {
		r := handled("TestOrders", "handler")
		r.Accepted = []checker.AcceptedRisk{{Acceptance: model.Acceptance{Risk: model.LateWorker}, Steps: steps}}
		shards = append(shards, input{report: r})
	}
	const want = "accepted risks: 1\n  - each message had its effect exactly once unless an accepted risk came true"
	if text := summaryOf(merge(shards)); !strings.Contains(text, want) {
		t.Errorf("want %q in\n%s", want, text)
	}
}

func TestOverviewOfManyTestsFitsOnScreen(t *testing.T) {
	const tests, screenLines = 100, 50
	var inputs []input
	for i := range tests {
		inputs = append(inputs, input{report: handled(fmt.Sprint("Test", i), "handler")})
	}
	inputs = append(inputs, input{report: broken(t, "shop")})
	judged := (&policy{promised: []string{"NoEarlySteal"}}).judge(inputs, skips{})
	s := judged.summary(forMarkdown)
	text := overviewOf(s.markdown())
	if strings.Count(text, "\n") > screenLines || !strings.Contains(text, "\n\n- `shop`: **violated**\n  - `DoneStaysDone`: ") {
		t.Errorf("want the failure first, and at most %d lines:\n%s", screenLines, text)
	}
	for _, ofEachTest := range []string{"each message had its effect exactly once", "cannot apply"} {
		if n := strings.Count(s.markdown(), ofEachTest); n != tests {
			t.Errorf("the summary says %q %d times, want %d", ofEachTest, n, tests)
		}
	}
}

func TestCutNoticeIsOutsideOfFolds(t *testing.T) {
	var s summary
	s.fold("steps", "\n"+codeBlock(strings.Repeat(foldEnd, 20)))
	s.fold("gaps", strings.Repeat("\n- a gap\n", 20))
	whole := s.markdown()
	for limit := range len(whole) {
		text := fitSummary(whole, limit)
		layout := withoutText(text)
		if len(text) > limit || strings.Count(layout, foldStart) != strings.Count(layout, foldEnd) {
			t.Fatalf("cut to %d bytes:\n%s", limit, text)
		}
	}
}

func TestPassesPushNoFailureOutOfSummary(t *testing.T) {
	var inputs []input
	for i := range 1000 {
		r := handled(fmt.Sprint("Test", i, strings.Repeat("/case", 250)), "handler")
		r.Table = checker.Table{{When: "two workers race", Result: checker.RowOnce}}
		inputs = append(inputs, input{report: r})
	}
	inputs = append(inputs, input{report: broken(t, "shop")})
	const missing = maxProblemLines + 1
	var rules policy
	for i := range missing {
		rules.require = append(rules.require, fmt.Sprint("TestMissing", i))
	}
	judged := rules.judge(inputs, skips{})
	text := fitSummary(judged.summary(forMarkdown).markdown(), maxSummary)
	for _, want := range []string{cutNotice, "## Violated: `shop`", fmt.Sprint("TestMissing", missing-1)} {
		if !strings.Contains(text, want) {
			t.Errorf("the summary lacks %q", want)
		}
	}
}

func TestTerminalGetsPlainText(t *testing.T) {
	for limit, want := range map[string]string{
		"open a.db:\nno such file":  `open a.db:\nno such file`,
		"a | b `c`":                 "a | b `c`",
		"<code>&#27;[2J</code> **a": "<code>&#27;[2J</code> **a",
		"\x1b[2J &#27;":             `\x1b[2J &#27;`,
	} {
		r := handled("TestOrders", "handler")
		r.Verdict, r.Limit = checker.Inconclusive, limit
		judged := new(policy).judge([]input{{report: r}}, skips{})
		text := judged.summary(forTerminal).plainText()
		if !strings.HasPrefix(text, "effectonce: inconclusive\n") || !strings.Contains(text, "\n  - "+want+"\n") {
			t.Errorf("want %q in plain text:\n%s", want, text)
		}
	}
}

func TestTerminalHasLineForEachTestAndFinding(t *testing.T) {
	const passes = 2 * maxVerdictLines
	failed := broken(t, "shop")
	failed.Findings = []checker.Finding{{When: "a worker crashes", Result: "LOST"}, {When: "two workers race", Result: "DOUBLED"}}
	inputs := []input{{report: failed}}
	for i := range passes {
		r := handled(fmt.Sprint("Test", i), "handler")
		r.Table = checker.Table{{When: "a worker crashes", Result: checker.RowOnce, Repeats: i % 2}}
		inputs = append(inputs, input{report: r})
	}
	judged := new(policy).judge(inputs, skips{})
	text := judged.summary(forTerminal).plainText()
	for part, want := range map[string]int{
		"\n- Test":     passes,
		", may repeat": passes / 2,
		"\n  - ":       2,
		"\n- shop: violated\n  - 1) LOST when a worker crashes\n  - 2) DOUBLED when two workers race\n": 1,
	} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%q stands %d times, want %d:\n%s", part, got, want, text)
		}
	}
}
