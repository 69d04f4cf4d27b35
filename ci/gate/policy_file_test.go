package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
)

const goodPolicy = "\ufeff# rules for the gate\r\n\r\nrequire shop\r\nrequire postgres inbox\r\nmin-plans\t200\r\npromised NoLostEffect\r\n" +
	"allow-waiver DoneStaysDone until 2999-12-31: ticket 12: the old consumer\r\n"

func TestPolicyFileSetsRules(t *testing.T) {
	inbox, few := waiving("postgres inbox", model.DoneStaysDone), passed("shop")
	few.Counts.Distinct = 199
	dir := writeReports(t, inbox, few)
	put(t, filepath.Join(dir, "gate.policy"), goodPolicy)
	for args, c := range map[string]struct {
		code int
		says string
	}{
		"-policy gate.policy .":                             {4, "`ran 199 distinct plans, but gate.policy:5 requires 200`"},
		"-policy gate.policy -min-plans 100 .":              {0, "# effectonce: pass"},
		"-policy gate.policy -min-plans 100 -require a .":   {2, "but -require asks for one"},
		"-policy gate.policy -allow-waiver NoEarlySteal .":  {1, "-allow-waiver does not list it"},
		"-policy gate.policy Test1":                         {2, "has no report, but gate.policy:4 asks for one; run its test, or use a name that the reports have: "},
		"-min-plans 0 -allow-waiver DoneStaysDone Test0 . ": {0, "2 reports read"},
	} {
		code, stdout, stderr := gate(t, dir, strings.Fields(args)...)
		if code != c.code || !strings.Contains(stdout, c.says) {
			t.Errorf("gate %s: exit code %d, want %d and %q:\n%s%s", args, code, c.code, c.says, stdout, stderr)
		}
	}
}

func TestWrongPolicyFileExitsWith2(t *testing.T) {
	dir := writeReports(t, passed("shop"))
	for text, says := range map[string]string{
		"":                                      `gate.policy:1: the file has no rule; write one, such as "require postgres"`,
		"# require shop\n":                      `gate.policy:1: the file has no rule`,
		"require shop\nrequires shop":           `gate.policy:2: unknown rule "requires"; the rules are allow-partial, allow-skips, allow-waiver, complete, forbid-risk, forbid-skips, min-plans, promised, require`,
		"require":                               `gate.policy:1: require has no value; write it behind the name, such as "require postgres"`,
		"complete\nallow-partial":               `gate.policy:2: gate.policy:1 says the opposite; delete one of the two lines`,
		"allow-skips\nforbid-skips":             `gate.policy:2: gate.policy:1 says the opposite`,
		"allow-skips\nallow-skips":              `gate.policy:2: gate.policy:1 says the same`,
		"complete no":                           `gate.policy:1: complete takes no value`,
		"allow-partial no":                      `gate.policy:1: allow-partial takes no value`,
		"min-plans many":                        `gate.policy:1: min-plans is "many"; write a number from 0`,
		"min-plans -1":                          `write a number from 0`,
		"promised Done":                         `gate.policy:1: unknown invariant "Done"; the invariants are ExclusiveClaim, `,
		"require shop\n\nrequire shop":          `gate.policy:3: gate.policy:1 says the same; delete one of the two lines`,
		"allow-waiver Done until 2027-01-01: x": `gate.policy:1: unknown invariant "Done"`,
		"allow-waiver NoEarlySteal":             `gate.policy:1: a waiver needs an end date and a reason, such as "allow-waiver NoEarlySteal until 2027-03-31: the reason"`,
		"allow-waiver NoEarlySteal until 2027-01-01":        `needs an end date and a reason`,
		"allow-waiver NoEarlySteal until 2027-02-30: x":     `gate.policy:1: "2027-02-30" is no date; write year, month and day, such as 2027-03-31`,
		"allow-waiver NoEarlySteal until 31.03.2027: x":     `"31.03.2027" is no date`,
		"\nallow-waiver NoEarlySteal until 2020-02-03: old": `gate.policy:2: the waiver for NoEarlySteal ended on 2020-02-03; mend the store and delete this line, or agree on a later date`,
	} {
		put(t, filepath.Join(dir, "gate.policy"), text)
		code, _, stderr := gate(t, dir, "-policy", "gate.policy", "Test0")
		if code != 2 || !strings.Contains(stderr, says) {
			t.Errorf("%q: exit code %d, want 2 and %q:\n%s", text, code, says, stderr)
		}
	}
	if code, _, stderr := gate(t, dir, "-policy", "nowhere", "Test0"); code != 2 || !strings.Contains(stderr, "-policy nowhere: no such file") {
		t.Errorf("exit code %d, want 2: %s", code, stderr)
	}
}

// An expired waiver must not allow anything, and it must not hide the reports.
func TestExpiredWaiverAllowsNothing(t *testing.T) {
	dir := writeReports(t, waiving("shop", model.DoneStaysDone))
	put(t, filepath.Join(dir, "gate.policy"), "allow-waiver DoneStaysDone until 2020-02-03: old")
	code, stdout, _ := gate(t, dir, "-policy", "gate.policy", "Test0")
	if code != 1 || !strings.Contains(stdout, "has a waiver for DoneStaysDone, but gate.policy does not list it") || !strings.Contains(stdout, "ended on 2020-02-03") {
		t.Errorf("exit code %d, want 1:\n%s", code, stdout)
	}
}

func TestWaiverHoldsOnItsLastDay(t *testing.T) {
	file := filepath.Join(t.TempDir(), "gate.policy")
	put(t, file, "allow-waiver DoneStaysDone until 2027-03-31: x")
	for day, expired := range map[string]int{"2027-03-31T23:59:59Z": 0, "2027-04-01T00:00:00Z": 1} {
		now, err := time.Parse(time.RFC3339, day)
		if err != nil {
			t.Fatal(err)
		}
		if p, err := readPolicyFile(file, now); err != nil || len(p.expired) != expired {
			t.Errorf("at %s: %v, %+v", day, err, p)
		}
	}
}

func TestPolicyOfPageIsRead(t *testing.T) {
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(page), "`-policy gate.policy`")
	_, after, _ = strings.Cut(after, "\n```\n")
	example, _, found := strings.Cut(after, "```\n")
	file := filepath.Join(t.TempDir(), "gate.policy")
	put(t, file, example)
	if p, err := readPolicyFile(file, time.Now()); err != nil || !found || len(p.require) != 2 || len(p.expired) > 0 {
		t.Errorf("%v, %+v:\n%s", err, p, example)
	}
}
