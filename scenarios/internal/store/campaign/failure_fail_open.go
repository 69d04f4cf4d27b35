package campaign

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/harm"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// This file offers the cell of a store that fails open, and finds out what that cell has excused. Package run has its rule.

// offerFailingOpen replaces a finding if the cell explains it.
func (g *Campaign) offerFailingOpen(ctx context.Context, f *diagnose.Failure, found *finding) {
	canAccept := g.Target.OneCall() == "" && !g.Target.FailsOpen()
	keepsOtherOffer := found.Lines != nil && f.Plan.Tier != plan.Stepped // only a control run could prefer the cell
	if !canAccept || keepsOtherOffer || g.Config.StopsAtFirst {
		return
	}
	h, reason := f.Result.History, f.Judgement.Reason
	if harm.Of(h, reason) != model.Doubled {
		return
	}
	accepting := g.with(g.Target.Accepting(assumedRisk(target.FailingOpen)))
	if !accepting.excusesFallback(ctx, f) {
		return
	}
	*found = finding{call: found.call, nextTarget: &accepting.Target}
	found.Finding = checker.Finding{
		Invariant: reason.Invariant,
		Needs:     "This needs a call whose request fails.",
		Fix:       fixOfSwallowedError + " If your store fails open on purpose, accept that:",
		Lines:     []string{lineOfFailingOpen},
	}
}

const lineOfFailingOpen = `scenarios.Accept(scenarios.Doubled.After(scenarios.StoreError), "why that is so")`

// explainFallbacks gives each further red row of a fallback its steps. The later runs have only assumed the cell, and seen those rows.
func explainFallbacks(found []checker.Finding, seen map[model.Cause]fallbackWitness) {
	offer := slices.IndexFunc(found, func(f checker.Finding) bool { return slices.Contains(f.Lines, lineOfFailingOpen) })
	for _, cause := range causesOfFallback() {
		witness, isSeen := seen[cause]
		if !isSeen || offer < 0 {
			continue
		}
		further := checker.FurtherRow{When: rows.When(cause), Result: string(witness.harm), Steps: witness.steps, Evidence: witness.evidence}
		hasRow := func(f checker.Finding) bool { return f.When == further.When && f.Result == further.Result }
		if !slices.ContainsFunc(found, hasRow) {
			found[offer].FurtherRows = append(found[offer].FurtherRows, further)
		}
	}
}

// excusesFallback is for a campaign that accepts the cell. A plan that needs luck has no control run, so the rest of the test decides.
func (g *Campaign) excusesFallback(ctx context.Context, f *diagnose.Failure) bool {
	shown := shownOperations(f.Result.History, f.Judgement.Reason)
	acceptsKey := g.Target.Contract.AcceptsKey
	hasUnstorableKey := func(o history.Operation) bool { return o.Granted() && acceptsKey(o.Key.Consumer, o.Key.ID) != nil }
	if g.found.StoresKey != nil && slices.ContainsFunc(shown, hasUnstorableKey) {
		return true
	}
	if !slices.ContainsFunc(shown, func(o history.Operation) bool { return hasFault(&o) && run.MayBeFallback(&o) }) {
		return false
	}
	if f.Plan.Tier != plan.Stepped {
		return true
	}
	control, err := g.playAlone(ctx, f.Plan, playOptions{})
	return err == nil && control.Passed() && control.Result.Known == nil
}

// fixAfterFallback says why the accepted cell does not excuse a repeat that follows a fallback. It is empty for other failures.
func fixAfterFallback(f *diagnose.Failure) string {
	if f.Result.Unjudged == nil || harm.Of(f.Result.History, f.Judgement.Reason) != model.Doubled {
		return ""
	}
	return "Let a call whose request has failed leave the records of others alone, and let the next call ask the server again: " +
		"the accepted risk allows only the answer of the failed call. If a circuit breaker skips the server, turn it off in the test."
}

// withoutUnstorableKeys leaves out the keys for which the server returns an error, if the store hides that error on purpose.
func withoutUnstorableKeys(t target.Target, found *target.Capabilities) target.Target {
	if !t.FailsOpen() || found.StoresKey == nil {
		return t
	}
	contract := t.Contract
	contract.AcceptsKey = found.StoresKey
	return t.Under(contract)
}

// addGapsOfFallback says what the accepted cell keeps the plans from trying.
func (g *Campaign) addGapsOfFallback(r *checker.Report) {
	if !g.Target.FailsOpen() {
		return
	}
	r.Gaps = append(r.Gaps, note.Add(r, note.Untested, "what a worker does after its fallback has granted the message; scenarios.Idempotent tests that"))
	if g.found.StoresKey != nil {
		r.Gaps = append(r.Gaps, note.Add(r, note.Untested, g.found.UnstorableKeys))
	}
}

// fallbackWitness is a history with the answers of a fallback, which the model forbids.
type fallbackWitness struct {
	harm     model.Harm
	steps    string
	evidence *checker.Evidence
}

// noteFallbacks judges the answers that were set aside, until each cause has shown a repeat.
func (t *Totals) noteFallbacks(r *run.Result) {
	for _, cause := range causesOfFallback() {
		if t.fallbacks[cause].harm == model.Doubled {
			continue
		}
		answered := withAnswersAfter(cause, r)
		if answered == nil {
			continue
		}
		if judged := stores.Check(answered); judged.Verdict == checker.Violated {
			judged.Reasons = judged.Reasons[:1]
			t.fallbacks[cause] = fallbackWitness{harm.Of(answered, &judged.Reasons[0]), judged.Explain(), findings.EvidenceOf(&judged)}
		}
	}
}

// causesOfFallback has the shutdown, because the driver fails a request whose context has ended.
func causesOfFallback() []model.Cause { return []model.Cause{model.StoreError, model.Shutdown} }

// withAnswersAfter puts the answers after one cause back into the history. It returns nil if there are none.
func withAnswersAfter(cause model.Cause, r *run.Result) (answered *history.History) {
	for id, answer := range r.Unjudged {
		if harm.CauseOfFault(r.History, &r.History.Operations[id-1]) != cause {
			continue
		}
		if answered == nil {
			answered = new(*r.History)
			answered.Operations = slices.Clone(answered.Operations)
		}
		answered.Operations[id-1].Answer = answer
		answered.Operations[id-1].Closed = 0
	}
	return answered
}

// unjudgedMessages may have had a further effect in production, so the effect count leaves them out.
func unjudgedMessages(r *run.Result) map[model.Key]bool {
	messages := map[model.Key]bool{}
	for id := range r.Unjudged {
		messages[r.History.Operations[id-1].Key] = true
	}
	return messages
}
