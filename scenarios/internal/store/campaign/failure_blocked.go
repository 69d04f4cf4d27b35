package campaign

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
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
		return g.claimFillsWindow()
	}
	if p.BlocksForEver() {
		return c.HasTier(plan.Chaos) && c.HasClass(plan.ClassWorkerCrash)
	}
	return p.FixedLease >= p.Contract.Window && c.Complete && c.Shard.Of == 0
}

func (g *Campaign) claimFillsWindow() bool {
	p := g.Planner.Profile
	return p.BlocksForEver() || p.FixedLease >= p.Contract.Window
}

// checkRedelivery takes the pass of that one plan back if the store has refused the redelivery.
func (g *Campaign) checkRedelivery(played *diagnose.Played) {
	calls := played.Result.History.Operations
	if len(calls) != 2 || !g.failsForBlockedMessage() {
		return
	}
	claim, redelivery := &calls[0], &calls[1]
	wasRefused := claim.Granted() && isRefusal(redelivery)
	if wasRefused && played.Plan.Print() == handwritten.RedeliveryAfterCrash(g.Planner.Profile).Print() {
		g.markBlocked(played, claim.Key)
	}
}

// markBlocked fails a plan in which a message was refused until the end, and has had no effect. It reports whether there is such a
// refusal.
func (g *Campaign) markBlocked(played *diagnose.Played, message model.Key) bool {
	calls := played.Result.History.Operations
	for i := len(calls) - 1; i >= 0 && !played.Blocked; i-- {
		if calls[i].Key == message && isRefusal(&calls[i]) {
			calls[i].Blocked = true
			played.Blocked = true
			played.Judgement = (&stores.Judge{ByKey: true}).Judge(played.Result.History)
		}
	}
	return played.Blocked
}

func isRefusal(o *history.Operation) bool {
	return o.Kind.Claims() && o.Answer.Outcome == model.OK && !o.Answer.Yes
}

// harmOfBlocking is a loss for a mark, because its refusal says that the message is DONE.
func (g *Campaign) harmOfBlocking() model.Harm {
	if g.Target.Contract.ClaimIsMark {
		return model.Lost
	}
	return model.Stuck
}

// observeBlocking finds the causes after which a redelivery is refused, for the table. The later plans judge the answers.
func (g *Campaign) observeBlocking(ctx context.Context, total *Totals, _ time.Time) error {
	b := g.newSandbox()
	for _, unfinished := range handwritten.UnfinishedMessages(g.Planner.Profile) {
		played, err := g.play(ctx, b, unfinished.Plan, playOptions{})
		if err != nil {
			return errors.Join(err, b.Close(ctx))
		}
		if slices.ContainsFunc(played.Result.History.Operations, func(o history.Operation) bool { return isRefusal(&o) }) {
			total.blockedAfter = append(total.blockedAfter, unfinished.Causes)
			g.explainBlocking(total, played, unfinished.Causes)
		}
	}
	return b.Close(ctx)
}

// explainBlocking gives a further red row its steps. The plan has passed only because the run assumes the risk.
func (g *Campaign) explainBlocking(total *Totals, played *diagnose.Played, causes []model.Cause) {
	row := checker.Row{When: rows.When(causes...), Result: string(g.harmOfBlocking())}
	isKnown := func(known checker.FurtherRow) bool { return known.When == row.When }
	if g.blocked == nil || rowOf(g.blocked, g.blocked.Judgement.Reason).When == row.When || slices.ContainsFunc(g.alsoBlocked, isKnown) {
		return
	}
	h := played.Result.History
	h.Contract = g.blocked.Result.History.Contract
	if !g.markBlocked(played, h.Operations[0].Key) || !played.Violated() {
		return
	}
	r := g.reportFailure(total, played)
	r.Reasons[0].Headline = headline(row)
	further := checker.FurtherRow{When: row.When, Result: row.Result, Steps: r.Explain(), Evidence: findings.EvidenceOf(&r)}
	g.alsoBlocked = append(g.alsoBlocked, further)
}

// findBlockedMessage lets the campaign assume the risk if a redelivery after a crash is refused.
func (g *Campaign) findBlockedMessage(ctx context.Context, total *Totals, _ time.Time) (err error) {
	b := g.newSandbox()
	b.ReusesSessions = false // no later run confirms this finding
	defer func() { err = errors.Join(err, b.Close(ctx)) }()
	played, err := g.play(ctx, b, handwritten.RedeliveryAfterCrash(g.Planner.Profile), playOptions{})
	if err != nil || !played.Blocked {
		return err // a wrong answer is left to the later plans, which report it
	}
	if g.Config.FailFast {
		return failedPlan{played}
	}
	played = g.traced(ctx, b, played)
	first := finding{Finding: g.blockedFinding(played), report: g.reportFailure(total, played), failure: played}
	const isSteady = false // each answer was right, so no control could find a culprit
	g.addStatements(ctx, b, played, &first.report, isSteady)
	g.blockedReasons = first.report.Reasons
	if g.Found != nil {
		g.Found(findings.Report([]finding{first}, ""))
	}
	g.blocked = played
	g.Target = g.Target.Accepting(assumedRisk(model.CrashBlocksMessage))
	g.Planner.Profile.Contract.Accepted = g.Target.Contract.Accepted
	g.named = nil // the hand-written plans depend on the accepted risks
	g.announce(first)
	return nil
}

func assumedRisk(risk model.Risk) model.Acceptance {
	return model.Acceptance{Risk: risk, Reason: "assumed after an earlier finding"}
}

func (g *Campaign) blockedFinding(f *diagnose.Failure) checker.Finding {
	fix := "Record the message together with its effect, or use a safe claim, which has a lease."
	if !g.Planner.Profile.BlocksForEver() {
		fix = "Give a claim a shorter time than a DONE record, a little more than the longest work: use a safe claim."
	}
	return checker.Finding{
		Invariant:   f.Judgement.Reason.Invariant,
		Needs:       "This needs a worker that crashes or fails after its claim.",
		Fix:         fix + " If a message may be lost then, accept the risk:",
		NeedsRecipe: true,
		Lines:       []string{`scenarios.Accept(scenarios.CrashBlocksMessage, "why that is so")`},
	}
}

// withBlockedMessage adds the blocked message to the report. The run has only assumed that risk, so it is not listed as accepted.
func (g *Campaign) withBlockedMessage(r checker.Report, t *Totals) checker.Report {
	if g.blocked == nil || r.Scope == nil {
		return r
	}
	found := g.blockedFinding(g.blocked)
	row := rowOf(g.blocked, g.blocked.Judgement.Reason)
	found.When, found.Result = row.When, row.Result
	blocked := g.reportFailure(t, g.blocked)
	blocked.Reasons = g.blockedReasons
	row.Source = g.blockedReasons[0].Source
	if r.Verdict == checker.Violated {
		found = findings.WithSteps(found, &blocked)
		if r.Findings == nil {
			r.Findings = []checker.Finding{{}} // the report's own failure
		}
	} else {
		blocked.Table = r.Table
		blocked.AfterFindings = g.apartFromThat(g.workDone(t))
		if r.Plan != "" {
			blocked.AfterFindings = "The run could not go on: " + r.Limit
		}
		r = blocked
	}
	found.FurtherRows = g.alsoBlocked
	r.Findings = append(r.Findings, found)
	r.Table = r.Table.Add(row)
	isAssumed := func(a checker.AcceptedRisk) bool { return a.Risk == model.CrashBlocksMessage }
	r.Accepted = slices.DeleteFunc(slices.Clone(r.Accepted), isAssumed)
	r.Scope.LeaseFillsWindow = true
	return r
}
