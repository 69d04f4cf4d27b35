package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
)

// doubled returns the report of a handler whose plan has one fault.
func doubled(t *testing.T, scene string, seed uint64) input {
	t.Helper()
	r, err := judge.Text(fmt.Sprintf(`effectonce deliveries 1
handler "TestOrders"
scene %q
advice ""
seed %d
lease 500ms
1ms m1 delivery=1 w1 delivered
2ms m1 delivery=1 w1 effect-fails
3ms m1 delivery=1 w1 effect
4ms m1 delivery=1 w1 acknowledged
5ms m1 delivery=2 w1 delivered
6ms m1 delivery=2 w1 effect
7ms m1 delivery=2 w1 acknowledged
8ms m1 delivery=2 w1 worker-crashed "end of the test"
end 8
`, scene, seed))
	if err != nil || r.Verdict != checker.Violated {
		t.Fatalf("%s, %v", r.Verdict, err)
	}
	r.Test = r.Store
	return input{path: fmt.Sprintf("runs/%d/report.json", seed), report: r}
}

func summaryOf(inputs ...input) string {
	judged := (&policy{}).judge(inputs, skips{})
	return judged.summary(forMarkdown).markdown()
}

func TestFailureIsShownOnceForAllSeeds(t *testing.T) {
	var inputs []input
	for i, scene := range []string{"it rained", "it rained", "it snowed", "it rained", "it snowed"} {
		inputs = append(inputs, doubled(t, scene, uint64(i+1)))
	}
	text := summaryOf(inputs...)
	for part, want := range map[string]int{
		"5 reports read; 5 violated.": 1, "**violated** in 5 runs": 1, "| **violated** |": 1, "## Violated": 1, "| 1, 2, 3 and 2 more |": 1,
		"- `runs/5/report.json`, seed 5\n": 1, "it snowed": 1,
		"it rained": 2, // in the overview, and above the steps
	} {
		if n := strings.Count(text, part); n != want {
			t.Errorf("%q %d times, want %d:\n%s", part, n, want, text)
		}
	}
}

func TestOtherFailureHasItsOwnRow(t *testing.T) {
	for name, change := range map[string]func(*checker.Report){
		"test":      func(r *checker.Report) { r.Test = "TestMails" },
		"package":   func(r *checker.Report) { r.Package = "example.com/mail" },
		"invariant": func(r *checker.Report) { r.Reasons[0].Invariant = model.NoLostEffect },
		"remedy":    func(r *checker.Report) { r.Reasons[0].Advice = "Take an umbrella." },
	} {
		other := doubled(t, "it rained", 2)
		change(&other.report)
		text := summaryOf(doubled(t, "it rained", 1), other)
		if strings.Count(text, "| **violated** |") != 2 || strings.Count(text, "## Violated") != 2 {
			t.Errorf("with another %s:\n%s", name, text)
		}
	}
}
