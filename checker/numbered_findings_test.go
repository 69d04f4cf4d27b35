package checker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

const (
	race, crash, fault, shutdown = "two workers race", "a worker crashes", "the store fails", "the service shuts down"

	lostMessage = "effectonce deliveries 1\n" // the steps do not matter here
)

func lostWhen(when, source, advice string) checker.Finding {
	reason := checker.Reason{Invariant: model.NoLostEffect, Wrong: "LOST", Sentence: "When " + when + ".", Source: source, Advice: advice}
	return checker.Finding{
		When: when, Result: "LOST", Invariant: model.NoLostEffect,
		Evidence: &checker.Evidence{Reasons: []checker.Reason{reason}, History: lostMessage},
	}
}

// reportOf takes the first finding for the report's own.
func general(f checker.Finding) checker.Finding {
	f.Evidence.Reasons[0].AdviceIsGeneral = true
	return f
}

func reportOf(findings ...checker.Finding) *checker.Report {
	r := &checker.Report{Verdict: checker.Violated, Scenario: "handler", Findings: findings}
	r.Reasons, r.History = findings[0].Evidence.Reasons, lostMessage
	r.Findings[0].Evidence = nil
	for _, when := range []string{race, shutdown, crash, fault} {
		at := slices.IndexFunc(findings, func(f checker.Finding) bool { return f.When == when })
		if at >= 0 {
			r.Table = append(r.Table, checker.Row{When: when, Result: findings[at].Result})
		}
	}
	return r
}

func TestFindingsAreNumberedByFix(t *testing.T) {
	unconfirmed := lostWhen(race, "a.go:1", "Claim.")
	unconfirmed.Result = checker.RowPartial
	for name, c := range map[string]struct {
		findings []checker.Finding
		want     []string
	}{
		"in the table's order": {
			[]checker.Finding{lostWhen(fault, "a.go:1", "Return."), lostWhen(race, "a.go:2", "Claim.")},
			[]string{"1 " + race, "2 " + fault},
		},
		"two bugs in one line": {
			[]checker.Finding{lostWhen(crash, "a.go:1", "Claim."), lostWhen(fault, "a.go:1", "Return.")},
			[]string{"1 " + crash, "2 " + fault},
		},
		"one fix shows the steps that run again": {
			[]checker.Finding{lostWhen(fault, "a.go:1", "Claim."), lostWhen(crash, "a.go:2", "Claim.")},
			[]string{"1 " + fault, "1 " + crash},
		},
		"general advice joins only its own line": {
			[]checker.Finding{general(lostWhen(race, "a.go:1", "X.")), lostWhen(crash, "a.go:1", "Claim."), general(lostWhen(fault, "a.go:2", "Y."))},
			[]string{"1 " + crash, "1 " + race, "2 " + fault},
		},
		"unconfirmed comes last and alone": {
			[]checker.Finding{lostWhen(fault, "a.go:1", "Claim."), unconfirmed},
			[]string{"1 " + fault, "2 " + race},
		},
	} {
		r := reportOf(c.findings...)
		stored := slices.Clone(r.Findings)
		var got []string
		for _, f := range r.NumberedFindings() {
			got = append(got, fmt.Sprint(f.Number, " ", f.When))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if !slices.EqualFunc(stored, r.Findings, func(a, b checker.Finding) bool { return a.When == b.When && a.Evidence == b.Evidence }) {
			t.Errorf("%s: the report has changed", name)
		}
	}
}

func TestFailureHasEachFixAndOneRecipe(t *testing.T) {
	crashed := lostWhen(crash, "a.go:1", strings.Repeat("Mark later. ", 20)+"Use a safe claim.")
	crashed.Evidence.Reasons[0].NeedsRecipe = true
	crashed.Lines = []string{"scenarios.Accept(x)"}
	crashed.Evidence.Reasons[0].SourceCode = strings.Repeat("a && ", 40) + "guilty"
	text := reportOf(lostWhen(fault, "a.go:2", "Fail, and use a safe claim."), crashed).Explain()
	for _, want := range []string{
		"\n1) LOST when a worker crashes [NoLostEffect]\n", "\n2) LOST when the store fails [NoLostEffect]\n", "guilty\n", "Fix: Fail",
		"LOST   see 2\n", "scenarios.Accept(x), // 1\n", "do not make 2 pass", "A safe claim follows",
	} {
		if strings.Count(text, want) != 1 {
			t.Errorf("want %q once in:\n%s", want, text)
		}
	}
	for line := range strings.SplitSeq(text, "\n") {
		const indentOfGoTest = 8
		if indentOfGoTest+utf8.RuneCountInString(line) > 100 {
			t.Errorf("this line is too wide: %s", line)
		}
	}
}

func TestLongRequestIsSpelledOutOnce(t *testing.T) {
	const history = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract no-record=yes
capabilities
op 1 w1/1 begin "orders" "m" now=0s lease=30s call=1 return=2 -> ok claimed
op 2 w2/2 begin "orders" "m" now=1s lease=30s call=3 return=4 -> ok claimed
end 2
`
	request := "INSERT INTO claims" + strings.Repeat(" column,", 20)
	reason := checker.Reason{
		Invariant: model.ExclusiveClaim, Operations: []int{1, 2}, WrongOperation: 2,
		Statements: []checker.Statement{{Operation: 1, Text: request + " → INSERT 0 1"}, {Operation: 2, Text: request + " → INSERT 0 0"}},
	}
	r := checker.Report{Verdict: checker.Violated, Reasons: []checker.Reason{reason}, History: history}
	text := strings.Join(strings.Fields(r.Explain()), " ")
	if strings.Count(text, "INSERT INTO claims column") != 1 || !strings.Contains(text, "#2 Begin: INSERT INTO claims … → INSERT 0 0") {
		t.Errorf("want the request once, and both replies:\n%s", r.Explain())
	}
}

func TestFactSaysIfItLeavesPartOfFinding(t *testing.T) {
	const line = "scenarios.DiesOnPanic()"
	afterPanic := lostWhen(fault, "a.go:1", "Mark later.")
	afterPanic.Lines = []string{line}
	for advice, want := range map[string]string{"Mark later.": line + ", // only a part of 1\n", "Use a lease.": line + ", // 2\n"} {
		if text := reportOf(lostWhen(crash, "a.go:1", advice), afterPanic).Explain(); !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}
