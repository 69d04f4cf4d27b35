package chaostier_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// planResult is the report of one plan, with its history.
type planResult struct {
	checker.Report
	history *history.History
}

func runPlan(t *testing.T, h scenarios.Harness, plan string) *planResult {
	t.Helper()
	t.Setenv("EFFECTONCE_OUT", "")
	t.Setenv("EFFECTONCE_PLAN", plan)
	r := testharness.Explore(t, h, scenarios.Plans(1))
	history, err := history.Parse(r.History)
	if err != nil {
		t.Fatal(r.Verdict, err)
	}
	return &planResult{r, history}
}

// want compares the verdict and the number of effects of m1, m2 and so on.
func (p *planResult) want(t *testing.T, v checker.Verdict, effects ...int) {
	t.Helper()
	found := make([]int, len(effects))
	for i := range found {
		found[i] = p.effects(i + 1)
	}
	if p.Verdict != v || fmt.Sprint(found) != fmt.Sprint(effects) {
		t.Errorf("%s %s, effects %v; want %s, effects %v\n%s\n%s", p.Verdict, p.Limit, found, v, effects, p.Explain(), p.History)
	}
}

// wantViolated compares the violated invariant and the number of effects.
func (p *planResult) wantViolated(t *testing.T, invariant model.InvariantID, effects ...int) {
	t.Helper()
	p.want(t, checker.Violated, effects...)
	if len(p.Reasons) > 0 && p.Reasons[0].Invariant != invariant {
		t.Errorf("violated %s, want %s\n%s", p.Reasons[0].Invariant, invariant, p.Explain())
	}
}

func messageID(key int) string { return fmt.Sprintf("m%d", key) }

// effects counts the effects of one message. A reversal takes one away.
func (p *planResult) effects(key int) (n int) {
	for _, e := range p.history.Effects {
		if e.Key.ID != messageID(key) {
			continue
		}
		if n++; strings.HasPrefix(e.Effect.ID, model.ReversalOf("")) {
			n -= 2
		}
	}
	return n
}

// operations lists a message's operations of one kind, in order.
func (p *planResult) operations(key int, kind model.Kind) (found []history.Operation) {
	for _, o := range p.history.Operations {
		if o.Key.ID == messageID(key) && o.Kind == kind {
			found = append(found, o)
		}
	}
	return found
}

// claimedAt returns the plan's time of a message's n-th successful claim.
func (p *planResult) claimedAt(t *testing.T, key, n int) time.Duration {
	t.Helper()
	for _, o := range p.operations(key, model.Begin) {
		if o.Answer.Yes {
			if n--; n == 0 {
				return p.history.Offset(o.Now)
			}
		}
	}
	t.Fatalf("m%d has too few claims\n%s", key, p.History)
	return 0
}

// steppedPlan is the text of a plan in the stepped tier, with two workers.
func steppedPlan(keys int, steps ...string) string {
	return planText(2, append(keyLines(keys), steps...), len(steps), "")
}

// chaosPlan describes a plan in the chaos tier with one worker, so that the order of the deliveries is known.
type chaosPlan struct {
	class                         string
	rounds, deadAfter, partitions int
	effects                       []string // the effect mode of each message
}

// with returns the plan's text with these faults. The lease is as long as the broker's timeout: a redelivery may take the
// message over at once.
func (c chaosPlan) with(faults ...string) string {
	head := append(keyLines(len(c.effects)), fmt.Sprintf("chaos class=%s lease=30s ack-timeout=30s tick=10s rounds=%d dead-after=%d partitions=%d",
		c.class, max(c.rounds, 6), c.deadAfter, c.partitions))
	for i, mode := range c.effects {
		head = append(head, fmt.Sprintf("effect k%d %s", i+1, mode))
	}
	return planText(1, append(head, faults...), len(faults), "chaos")
}

func keyLines(n int) (lines []string) {
	for k := 1; k <= n; k++ {
		lines = append(lines, fmt.Sprintf(`key k%d "orders" %q`, k, messageID(k)))
	}
	return lines
}

func planText(workers int, lines []string, steps int, tier string) string {
	head := []string{"effectonce plan 1"}
	if tier != "" {
		head = append(head, "tier "+tier)
	}
	for w := 1; w <= workers; w++ {
		head = append(head, fmt.Sprintf("worker w%d zone=0", w))
	}
	return strings.Join(append(append(head, lines...), fmt.Sprintf("end %d", steps)), "; ")
}
