package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
)

// If a claim lasts for the whole dedup window, a crash blocks its message. That follows from the store's shape, so one small plan
// shows it before all others. The run then assumes the risk, and does its work only once.

// failsForBlockedMessage reports whether the test cannot pass without the risk CrashBlocksMessage. A claim that never ends fails
// in the chaos tier. A lease that fills the window only makes the pass partial.
func (g *Campaign) failsForBlockedMessage() bool {
	p, c := g.Planner.Profile, g.Config
	if p.Contract.Accepts(model.CrashBlocksMessage) || c.StopsAtFirst || g.spoiled {
		return false
	}
	if c.Plan != "" { // a replay may lack the variables of the run that has printed its plan
		return p.BlocksForEver() || p.FixedLease >= p.Contract.Window
	}
	if p.BlocksForEver() {
		return c.HasTier(plan.Chaos) && c.HasClass(plan.ClassWorkerCrash)
	}
	return p.FixedLease >= p.Contract.Window && c.Complete && c.Shard.Of == 0
}

// checkRedelivery takes the pass of that one plan back if the store has refused the redelivery.
func (g *Campaign) checkRedelivery(played *diagnose.Played) {
	calls := played.Result.History.Operations
	if len(calls) != 2 || !g.failsForBlockedMessage() {
		return
	}
	claim, redelivery := &calls[0], &calls[1]
	wasRefused := claim.Granted() && redelivery.Answer.Outcome == model.OK && !redelivery.Granted()
	if wasRefused && played.Plan.Print() == handwritten.RedeliveryAfterCrash(g.Planner.Profile).Print() {
		g.markBlocked(played, "a message")
	}
}

func (g *Campaign) markBlocked(played *diagnose.Played, message string) {
	played.Blocked = true
	played.Judgement.Verdict = checker.Inconclusive
	played.Judgement.Limit = g.whyBlocked(message)
}

// findBlockedMessage lets the campaign assume the risk if a redelivery after a crash is refused.
func (g *Campaign) findBlockedMessage(ctx context.Context, total *Totals, _ time.Time) error {
	b := g.newSandbox()
	b.ReusesSessions = false // no later run confirms this finding
	played, err := g.play(ctx, b, handwritten.RedeliveryAfterCrash(g.Planner.Profile), playOptions{})
	err = errors.Join(err, b.Close(ctx))
	if err != nil || !played.Blocked {
		return err // a wrong answer is left to the later plans, which report it
	}
	if g.Config.FailFast {
		return failedPlan{played}
	}
	if g.Found != nil {
		first := finding{Finding: g.blockedFinding(played), report: g.reportFailure(total, played)}
		g.Found(findings.Report([]finding{first}, ""))
	}
	g.blocked = played
	g.Target = g.Target.Accepting(assumedRisk(model.CrashBlocksMessage))
	g.Planner.Profile.Contract.Accepted = g.Target.Contract.Accepted
	g.named = nil // the hand-written plans depend on the accepted risks
	g.say("the run goes on after this finding: " + played.Judgement.Limit)
	return nil
}

func assumedRisk(risk model.Risk) model.Acceptance {
	return model.Acceptance{Risk: risk, Reason: "assumed after an earlier finding"}
}

func (g *Campaign) whyBlocked(message string) string {
	p := g.Planner.Profile
	switch {
	case p.Contract.ClaimIsMark:
		return message + " never had its effect: it was marked, and then its worker crashed, failed or missed the reply"
	case p.BlocksForEver():
		return message + " never had its effect: with Contract.NoLease, no worker can take over a claim whose worker has crashed or missed the reply"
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

func (g *Campaign) blockedFinding(f *diagnose.Failure) checker.Finding {
	fix := "Give claims a lease, or record the message together with its effect."
	if !g.Planner.Profile.BlocksForEver() {
		fix = "Give a claim a shorter time than a DONE record, a little more than the longest work."
	}
	found := checker.Finding{
		Needs: "This needs a worker that crashes or fails after its claim.",
		Fix:   fix + " If a message may be lost then, accept the risk:",
		Lines: []string{`scenarios.Accept(scenarios.CrashBlocksMessage, "why that is so")`},
	}
	if f.Plan.Tier == plan.Stepped {
		calls := f.Result.History.Operations
		delay := calledAt(&calls[1]).Sub(calledAt(&calls[0])).Round(time.Second)
		found.Plan = f.Plan.Print()
		found.Steps = fmt.Sprintf("   #1  w1  begin    claimed\n"+
			"       w1  crashes\n"+
			"   #2  w2  begin    not-claimed  %v later  <- no worker has the message\n", formatHours(delay))
	}
	return found
}

// withBlockedMessage adds the blocked message to the report. The run has only assumed that risk, so it is not listed as accepted.
func (g *Campaign) withBlockedMessage(r checker.Report, t *Totals) checker.Report {
	if g.blocked == nil || r.Scope == nil {
		return r
	}
	found := g.blockedFinding(g.blocked)
	isAssumed := func(a checker.AcceptedRisk) bool { return a.Risk == model.CrashBlocksMessage }
	r.Accepted = slices.DeleteFunc(slices.Clone(r.Accepted), isAssumed)
	if t.failure == nil {
		r.AfterFindings = g.apartFromThat(g.workDone(t))
	}
	if r.Plan == "" { // no other plan has failed
		r.Verdict = checker.Inconclusive
		r.OnlyMissed = false
		r.Limit = g.blocked.Judgement.Limit
		r.Plan = found.Plan
		r.Scenario = string(g.blocked.Plan.Tier)
	} else {
		found.Steps = "INCONCLUSIVE (not a violation): " + g.blocked.Judgement.Limit + "\n\n" + found.Steps
		if r.Findings == nil {
			r.Findings = []checker.Finding{{}} // the report's own failure
		}
	}
	r.Findings = append(r.Findings, found)
	r.Scope.LeaseFillsWindow = true
	r.Assess()
	return r
}
