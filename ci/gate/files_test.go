package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
)

func TestPoliciesAsPeopleWriteThem(t *testing.T) {
	saved := func(name string) string {
		text, err := os.ReadFile(filepath.Join("testdata", "policy-"+name+".policy"))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for text, required := range map[string][]string{
		saved("comma"):                  {"TestOrders", "TestLibPQ"},
		saved("comment"):                {"TestOrders"},
		saved("utf16"):                  {"TestOrders"},
		"require TestA/#01":             {"TestA/#01"},
		"require TestA/#01, B\t#a, b":   {"TestA/#01", "B"},
		"require TestA/x,y # one name":  {"TestA/x,y"},
		"require shop\nrequire shop #2": {"shop", "shop #2"},
		"require\u00a0Müller\rmin-plans 9 # few\rpromised NoLostEffect, DoneStaysDone #2\rallow-waiver NoEarlySteal until 2999-01-01: #12": {"Müller"},
	} {
		reports := []checker.Report{passed("TestA/")}
		for _, name := range required {
			reports = append(reports, passed(name))
		}
		for want, present := range map[int][]checker.Report{0: reports, 2: reports[:len(required)]} {
			dir := writeReports(t, present...)
			put(t, filepath.Join(dir, "gate.policy"), text)
			if code, _, stderr := gate(t, dir, "-policy", "gate.policy", "."); code != want {
				t.Errorf("%q: exit code %d, want %d: %s", text, code, want, stderr)
			}
		}
	}
}

func TestRunFolderSavedOnWindows(t *testing.T) {
	r := passed("shop")
	r.History = rightHistory
	report, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{reportFile: string(report), historyFile: r.History} {
		put(t, filepath.Join(dir, name), "\ufeff"+strings.ReplaceAll(strings.TrimSpace(text), "\n", "\r\n"))
	}
	if code, _, stderr := gate(t, dir, "-baseline", ".", "-fail-if-worse", "."); code != 0 {
		t.Errorf("exit code %d, want 0: %s", code, stderr)
	}
}

func TestBaselineWithoutPackageIsCompared(t *testing.T) {
	before, now := writeReports(t, passed("shop")), passed("shop")
	now.Package = "example.com/shop"
	for says, reached := range map[string]map[string]int{"Nothing got worse": now.Reached, "no plan reached": nil} {
		now.Reached = reached
		if _, stdout, _ := gate(t, writeReports(t, now), "-baseline", before, "."); !strings.Contains(stdout, says) || strings.Contains(stdout, "no report now") {
			t.Errorf("want only %q:\n%s", says, stdout)
		}
	}
}

func TestSummaryShowsAllThatWasNotChecked(t *testing.T) {
	r := handled("TestOrders", "handler")
	r.Gaps = []string{strings.Repeat("a long reason, ", 30) + "and the way out"}
	r.Matrix = checker.Matrix{{EffectMode: "committed", FaultClass: "network", NotTried: "no time"}}
	r.Coverage, r.Counts.Unavoidable = &checker.Coverage{Places: 10, Covered: 7}, 5
	code, stdout, _ := gate(t, writeReports(t, r), ".")
	for _, want := range []string{"| `not tried: 4` |", r.Gaps[0], "class network: no time", "3 of 10 places", "no code can prevent: 5"} {
		if code != 0 || !strings.Contains(stdout, want) {
			t.Errorf("exit code %d, want 0 and %q:\n%s", code, want, stdout)
		}
	}
}

func FuzzPolicy(f *testing.F) {
	f.Add(goodPolicy)
	f.Add("require a,,b # c\nrequire ,")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePolicy("gate.policy", text, time.Time{})
		if err == nil && len(p.require) > 0 && p.judge(nil, skips{}).outcome == pass {
			t.Error("the policy requires a report, and passes without any")
		}
	})
}

func FuzzReport(f *testing.F) {
	shard, wrong := inconclusiveOf("shop"), passed("shop")
	shard.Shard, shard.Coverage = "1/1", &checker.Coverage{Places: 2}
	wrong.Verdict, wrong.History = checker.Violated, rightHistory
	wrong.Reasons = []checker.Reason{{WrongOperation: 1 << 30, ShownBy: -1, Operations: []int{-1, 0, 1, 1 << 30}, Effects: []int{99}}}
	for _, r := range []checker.Report{passed("shop"), shard, wrong} {
		text, err := json.Marshal(r)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := decode(text)
		result := new(policy).judge(mergeShards([]input{{report: r, err: err}}), skips{})
		if summary := result.summary(forMarkdown).markdown(); result.outcome == pass && (err != nil || len(r.Reasons) > 0) {
			t.Errorf("an unreadable report or a violation passes:\n%s", summary)
		}
	})
}
