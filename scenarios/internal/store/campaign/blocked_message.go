package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
)

// If a claim lasts for the whole dedup window, a crash blocks its message. That follows from the store's shape, so one small plan
// shows it before all others. The run then assumes the risk, and does its work only once.

// blockedMessage is the finding that a crash blocks a message.
type blockedMessage struct {
	checker.Finding
	limit string // see [checker.Report.Limit]
}

// failsForBlockedMessage reports whether the test cannot pass without the risk CrashBlocksMessage. A claim that never ends fails
// in the chaos tier. A lease that fills the window only makes the pass partial.
func (g *Campaign) failsForBlockedMessage() bool {
	p, c := g.Planner.Profile, g.Config
	if p.Contract.Accepts(model.CrashBlocksMessage) || c.StopsAtFirst || g.spoiled {
		return false
	}
	if p.BlocksForEver() {
		return c.HasTier(plan.Chaos) && c.HasClass(plan.ClassWorkerCrash)
	}
	return p.FixedLease >= p.Contract.Window && c.Complete && c.Shard.Of == 0
}

// findBlockedMessage lets the campaign assume the risk if a redelivery after a crash is refused.
func (g *Campaign) findBlockedMessage(ctx context.Context) (err error) {
	if !g.failsForBlockedMessage() {
		return nil
	}
	b := g.newSandbox()
	p := handwritten.RedeliveryAfterCrash(g.Planner.Profile)
	defer func() { err = errors.Join(err, b.Close(context.WithoutCancel(ctx))) }()
	r, j, err := runAndJudge(ctx, b, p, p.OneLine, &checker.Judge{})
	if err != nil || j.Verdict != checker.Pass {
		return err // a wrong answer is left to the later plans, which report it
	}
	claim, redelivery := &r.History.Operations[0], &r.History.Operations[1]
	if !claim.Granted() || redelivery.Answer.Outcome != model.OK || redelivery.Granted() {
		return nil
	}
	g.blocked = &blockedMessage{Finding: g.blockedFinding(), limit: g.whyBlocked()}
	g.blocked.Plan = p.Print()
	delay := calledAt(redelivery).Sub(calledAt(claim)).Round(time.Second)
	g.blocked.Steps = fmt.Sprintf("   #1  w1  begin    claimed\n"+
		"       w1  crashes\n"+
		"   #2  w2  begin    not-claimed  %v later  <- no worker has the message\n", formatHours(delay))
	g.Target = g.Target.Accepting(assumedRisk(model.CrashBlocksMessage))
	g.Planner.Profile.Contract.Accepted = g.Target.Contract.Accepted
	g.say("the run goes on after this finding: " + g.blocked.limit)
	return nil
}

func assumedRisk(risk model.Risk) model.Acceptance {
	return model.Acceptance{Risk: risk, Reason: "assumed after an earlier finding"}
}

func (g *Campaign) whyBlocked() string {
	p := g.Planner.Profile
	switch {
	case p.Contract.ClaimIsMark:
		return "a message never had its effect: it was marked, and then its worker crashed, failed or missed the reply"
	case p.BlocksForEver():
		return "a message never had its effect: with Contract.NoLease, no worker can take over a claim whose worker has crashed or missed the reply"
	}
	return fmt.Sprintf("after a crash, the message is blocked for %v: "+
		"no worker can take over a message within the dedup window, because the lease is as long", formatHours(p.FixedLease))
}

// formatHours writes 24h0m0s as 24h.
func formatHours(d time.Duration) string {
	if d >= time.Hour && d%time.Hour == 0 {
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}

func (g *Campaign) blockedFinding() checker.Finding {
	fix := "Give claims a lease, or record the message together with its effect."
	if !g.Planner.Profile.BlocksForEver() {
		fix = "Give a claim a shorter time than a DONE record, a little more than the longest work."
	}
	return checker.Finding{
		Needs: "This needs a worker that crashes or fails after its claim.",
		Fix:   fix + " If a message may be lost then, accept the risk:",
		Lines: []string{`scenarios.Accept(scenarios.CrashBlocksMessage, "why that is so")`},
	}
}

// withBlockedMessage adds the blocked message to the report. The run has only assumed that risk, so it is not listed as accepted.
func (g *Campaign) withBlockedMessage(r checker.Report, t *Totals) checker.Report {
	if g.blocked == nil || r.Scope == nil {
		return r
	}
	found := g.blocked.Finding
	isAssumed := func(a checker.AcceptedRisk) bool { return a.Risk == model.CrashBlocksMessage }
	r.Accepted = slices.DeleteFunc(slices.Clone(r.Accepted), isAssumed)
	if t.failure == nil {
		r.AfterFindings = g.apartFromThat(g.workDone(t))
	}
	if r.Plan == "" { // no other plan has failed
		r.Verdict = checker.Inconclusive
		r.OnlyMissed = false
		r.Limit = g.blocked.limit
		r.Plan = found.Plan
	} else {
		found.Steps = "INCONCLUSIVE (not a violation): " + g.blocked.limit + "\n\n" + found.Steps
		if r.Findings == nil {
			r.Findings = []checker.Finding{{}} // the report's own failure
		}
	}
	r.Findings = append(r.Findings, found)
	r.Scope.LeaseFillsWindow = true
	r.Assess()
	return r
}
