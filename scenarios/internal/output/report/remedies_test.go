package report_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

func TestRemedies(t *testing.T) {
	const page = `# Remedies

| the message says | what to do |
|---|---|
| 'did not run', 'ran too little' | Use 'Complete()'. |
| 'cannot be aged' | Read about [ageing](limits.md#ageing). |

## Messages that only introduce a reason

| 'demands a complete pass' | Look up the reason. |
`
	const (
		useComplete = "  what to do about \"did not run\": Use Complete().\n"
		readLimits  = "  what to do about \"cannot be aged\": Read about ageing. See scenarios/manual/limits.md#ageing\n"
	)
	shortfalls := []checker.Shortfall{{What: "2 scenes did not run"}, {What: "the search ran too little"}, {What: "the data cannot be aged"}}
	for name, c := range map[string]struct {
		report checker.Report
		want   string
	}{
		"complete":     {checker.Report{Verdict: checker.Pass}, ""},
		"partial":      {checker.Report{Verdict: checker.Pass, Shortfalls: shortfalls}, useComplete + readLimits},
		"inconclusive": {checker.Report{Verdict: checker.Inconclusive, Limit: "the data cannot be aged", Shortfalls: shortfalls}, readLimits},
		"demanded":     {checker.Report{Verdict: checker.Inconclusive, Limit: "the test demands a complete pass, but 2 scenes did not run"}, useComplete},
		"violated":     {checker.Report{Verdict: checker.Violated, Limit: "the data cannot be aged"}, ""},
	} {
		for _, lineEnd := range []string{"\n", "\r\n"} {
			markdown := strings.NewReplacer("'", "`", "\n", lineEnd).Replace(page)
			if got := report.Remedies(&c.report, markdown, "  "); got != c.want {
				t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
			}
		}
	}
}

func TestEachQuoteOfManualPrintsRemedy(t *testing.T) {
	stored, err := os.ReadFile("../../../manual/remedies.md")
	testharness.Must(t, err)
	page := string(stored)
	withRemedy, _, found := strings.Cut(page, "## Messages that only introduce a reason")
	if !found {
		t.Fatal("the page lacks the heading at which its remedies end")
	}
	for _, firstCell := range regexp.MustCompile(`(?m)^\| [^|]+`).FindAllString(withRemedy, -1) {
		for _, quote := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(firstCell, -1) {
			text := report.Remedies(&checker.Report{Verdict: checker.Inconclusive, Limit: quote[1]}, page, "")
			if !strings.Contains(text, quote[1]) || strings.Contains(text, "](") {
				t.Errorf("the message %q prints %q", quote[1], text)
			}
		}
	}
}
