package campaign

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// advise says what to do about a violation that no fact or risk explains. isSteady says that the plan has failed in each run, so that
// one pass of a changed plan means something.
func (g *Campaign) advise(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure, found *finding, isSteady bool) {
	if found.offersDesign { // it may be a bug just as well
		found.Fix = strings.TrimSpace(cmp.Or(g.fixOfCall(f), g.fixOfInvariant(f)) + "\n" + found.Fix)
	}
	if found.Fix != "" || g.Config.StopsAtFirst {
		return
	}
	if found.part.In != nil && isSteady && g.needsPart(ctx, b, f, found.part) {
		found.Needs = "Without " + found.part.Name + ", these steps pass."
		if isOfUnusualKeys(found.part) && f.Judgement.Reason.Invariant != model.KeysIndependent {
			found.Fix = g.fixOfKeys(f)
			return
		}
	}
	found.Fix = cmp.Or(fixAfterFallback(f), g.fixOfCall(f), g.fixOfInvariant(f))
}

// adviseByStatements replaces the fix if the requests of the calls show more than their answers.
func (g *Campaign) adviseByStatements(f *diagnose.Failure, culprit diagnose.Culprit, found *finding) {
	switch {
	case found.suspect == suspectNoClaim && diagnose.WroteClaim(f.Result):
		found.Fix = fixOfLiveClaim
		found.NeedsRecipe = false
	case culprit.Fix == diagnose.FixOfSameClaim && found.Lines != nil && !found.offersDesign:
		found.Fix = culprit.Fix + " If your workers always stop in time, accept the risk:"
	case found.suspect == suspectNoClaim, found.Lines != nil, g.Config.StopsAtFirst, fixAfterFallback(f) != "":
	case culprit.Fix == diagnose.FixOfSameClaim && found.Fix == fixOfStaleCompletion:
		found.Fix = culprit.Fix + orWithoutToken
	case culprit.Fix != "" && !strings.HasSuffix(found.Fix, orOtherKeys):
		found.Fix = culprit.Fix
	case found.Fix == "":
		found.Fix = wording.CompareWith(g.pattern())
		found.FixIsGeneral = true
	}
}

// needsPart reports whether a control without the part passes. The shrinker may have lacked the time to try that.
func (g *Campaign) needsPart(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure, part target.Optional) bool {
	if f.Plan.Tier != plan.Stepped {
		return false
	}
	control, err := g.play(ctx, b, withoutPart(f, part), playOptions{fresh: true})
	return err == nil && control.Passed() && control.Result.Known == nil
}

func withoutPart(f *diagnose.Failure, part target.Optional) *plan.Plan {
	if part.Without != nil {
		return part.Without(f.Plan)
	}
	var kept []*history.Operation
	isDropped := map[int]bool{} // by step
	for i := range f.Result.History.Operations {
		with := append(kept, &f.Result.History.Operations[i])
		if part.In(with) {
			isDropped[f.Result.Steps[i]] = true
		} else {
			kept = with
		}
	}
	var steps []plan.Step
	for at, step := range f.Plan.Steps {
		if !isDropped[at] {
			steps = append(steps, step)
		}
	}
	return plan.With(f.Plan, steps)
}

const (
	fixOfSwallowedError = "Return the error of each request that fails. An error says neither that a message is new, nor that it is DONE."

	fixOfLiveClaim = "Let Begin refuse a message whose claim is live. Check the condition of its takeover, and the end of the lease that it stores."

	fixOfFullStore = "Let a full store evict only its oldest records, and give each message one place in that order. " +
		"A release, an expiry and a duplicate must leave no second place behind."

	fixOfSimilarKeys = "Compare keys byte by byte. In SQL, the key's column needs a binary collation that does not pad with spaces."

	fixOfOtherConsumer = "Name the consumer in each call, also in those that change or delete a record."

	fixOfConfusedKeys = "Keep these two keys apart: check whether a key is cut, converted, or joined to another part. " +
		"Each kind of record needs a prefix of its own."

	orOtherKeys = `
  If your keys never look like these, let a function return an error for them, and state that:
      Contract: scenarios.Contract{AcceptsKey: func(consumer, id string) error { … }}`

	fixOfMissingConsumer = `Put the consumer into the key of each record, and pass c.Consumer() to the store.
  If only one consumer ever uses this store, state that with the key that keeps the kit's consumers apart:
      c.Key() // in place of c.ID()`

	// A token that only unlocks looks the same as a forgotten condition, so only the user can choose.
	fixOfStaleCompletion = "Let Complete write DONE only if the record still has the token of its claim, and return an error otherwise." + orWithoutToken

	orWithoutToken = `
  If your design has no such token, keep the claim in a map of each store instance, replace Complete by CompleteByKey, and accept the risk:
      claims.Store(c.Key(), claim) // in Begin, if granted; claims is a sync.Map
      claim, _ := claims.Load(c.Key()) // in CompleteByKey; claim may be nil
      scenarios.Accept(scenarios.LateWorker, "why that is so")`
)

// fixOfCall is empty unless the calls of a small plan say more than its invariant.
func (g *Campaign) fixOfCall(f *diagnose.Failure) string {
	r, h := f.Judgement.Reason, f.Result.History
	wrong := &h.Operations[r.WrongOperation-1]
	witness := &h.Operations[cmp.Or(r.ShownBy, r.WrongOperation)-1]
	has := func(matches func(history.Operation) bool) bool {
		return slices.ContainsFunc(shownOperations(h, r), matches)
	}
	isStale := r.Invariant == model.StaleClaimRefused || r.Invariant == model.StaleClaimRefusedAfterForgetting
	switch {
	case r.Invariant == model.KeysIndependent && diagnose.MetError(f.Result, wrong.ID):
		return "Take only a conflict on this very key for a duplicate, and return each other error. " + g.fixOfInvariant(f)
	case slices.Equal(r.Fields, []string{"result"}) && r.Invariant != model.KeysIndependent:
		return "Store each result whole and under its own key. If it does not fit, let Complete return an error."
	case r.Invariant == model.KeysIndependent, r.Invariant == model.SurvivesRestart, r.Fields != nil:
		return ""
	case r.Invariant == model.NoLostEffect && has(func(o history.Operation) bool { return o.EffectFailed }):
		return "Keep no mark if the effect has failed. If your callback cannot fail, let the test drop the error of Apply or ApplyTx."
	case wrong.Kind == model.CompleteClaim && g.found.NeedsClaim && r.Invariant == model.StaleClaimRefused:
		return fixOfStaleCompletion
	case isStale:
		return ""
	case hasFault(wrong) && wrong.Answer.Outcome == model.OK:
		return fixOfSwallowedError
	case witness.Answer.Yes && has(func(o history.Operation) bool { return o.Kind == model.Prune }):
		return "Let Prune spare live claims and young DONE records. Check the state and the age in the step that deletes, " +
			"and renew that age with each claim and completion." + g.orPrecision()
	}
	return ""
}

// fixOfKeys depends on what tells the keys of the failure apart.
func (g *Campaign) fixOfKeys(f *diagnose.Failure) string {
	shown := shownOperations(f.Result.History, f.Judgement.Reason)
	wrong := f.Result.History.Operations[f.Judgement.Reason.WrongOperation-1].Key
	isOfOtherConsumer := func(o history.Operation) bool { return o.Key.ID == wrong.ID && o.Key.Consumer != wrong.Consumer }
	isSimilar := func(o history.Operation) bool {
		return o.Key.ID != wrong.ID && strings.EqualFold(strings.TrimSpace(o.Key.ID), strings.TrimSpace(wrong.ID))
	}
	switch {
	case slices.ContainsFunc(shown, isSimilar):
		return fixOfSimilarKeys + orOtherKeys
	case !slices.ContainsFunc(shown, isOfOtherConsumer):
		return fixOfConfusedKeys + orOtherKeys
	case g.found.NeedsClaim && g.found.Observed.IgnoresConsumer:
		return fixOfMissingConsumer
	}
	return fixOfOtherConsumer + orOtherKeys
}

// pattern returns the place in the manual that has a right store of this kind.
func (g *Campaign) pattern() string {
	if g.Planner.Profile.OneCall != "" {
		return "patterns.md#inbox"
	}
	return "store.md#a-store-on-postgres"
}

// fixOfInvariant is empty if several causes can have led to the violation.
func (g *Campaign) fixOfInvariant(f *diagnose.Failure) string {
	r := f.Judgement.Reason
	if r.Invariant == model.RememberedInWindow && f.Result.History.Operations[r.WrongOperation-1].Kind == model.Prune {
		return "Let Prune go by the time of a record's completion." + g.orPrecision()
	}
	switch r.Invariant {
	case model.ExclusiveClaim, model.NoEarlySteal, model.DoneStaysDone, model.RememberedInWindow:
		return g.fixOfSecondGrant(r.Invariant, shownOperations(f.Result.History, r))
	case model.TakeoverAfterExpiry:
		isRelease := func(o history.Operation) bool { return o.Kind == model.Release }
		isRefusal := f.Result.History.Operations[r.WrongOperation-1].Kind.Claims()
		if !isRefusal || slices.ContainsFunc(shownOperations(f.Result.History, r), isRelease) {
			return ""
		}
		return "Check the end of the lease that a claim stores, and the condition under which Begin takes it over." + g.orPrecision() + g.orHiddenTime()
	case model.AttemptsCountClaims:
		return "Raise the attempts in the step that grants a claim, and nowhere else."
	case model.StaleClaimRefused:
		method := run.MethodOf(f.Result.History.Operations[r.WrongOperation-1].Kind)
		return "Let " + method + " succeed only if the record still has the token of its claim."
	case model.StaleClaimRefusedAfterForgetting:
		return "Refuse a claim whose record has gone. Use a token that does not begin again with a new record, such as a random one." +
			orTokenPerRecord(*f.Result.History)
	case model.PruneOnlyOldDone:
		return "Let Prune delete only DONE records from before its cut-off." + g.orPrecision()
	case model.ForgottenAfterWindow:
		return g.fixOfOldRecord()
	case model.KeysIndependent:
		return g.fixOfKeys(f)
	case model.SurvivesRestart:
		return "Let the server flush a write before it confirms it."
	case model.EveryCallReturns:
		return "Pass the context to each request, and free locks and connections on each path."
	}
	return ""
}

// fixOfSecondGrant is for a message that was granted again. It is empty if a fault or a further call may have done the damage.
func (g *Campaign) fixOfSecondGrant(violated model.InvariantID, shown []history.Operation) string {
	isOther := func(o history.Operation) bool {
		return hasFault(&o) || !o.Known() || !o.Kind.Claims() && run.MethodOf(o.Kind) != "Complete"
	}
	if len(shown) < 2 || slices.ContainsFunc(shown, isOther) {
		return ""
	}
	overlap := shown[len(shown)-1].Call < shown[len(shown)-2].Return
	switch {
	case overlap && len(shown) == 2 && g.Target.Upstream == "": // on a server, the statements show whether a call has several steps
		return "The two calls overlapped. Check the record and write the claim in one atomic step."
	case overlap, violated == model.DoneStaysDone:
		return ""
	case violated == model.RememberedInWindow:
		return "Keep a DONE record for the whole window from its completion: check the end that Complete stores, and the condition " +
			"under which Begin takes a record over." + g.orPrecision()
	case violated == model.NoEarlySteal:
		return fixOfLiveClaim + g.orPrecision()
	}
	return fixOfLiveClaim
}

func (g *Campaign) fixOfOldRecord() string {
	p := g.Planner.Profile
	switch {
	case p.HasJob():
		return "Let a claim replace an expired record, or let Prune remove it. If records end only in Prune, leave Contract.Retention out, " +
			"and give TTL the age at which Prune removes them."
	case p.Contract.Retention == model.ByItself:
		return "Write each record together with its expiry, and check the unit. The test's TTL or Window has to be the store's."
	case p.NeedsClaim:
		return "Let Prune remove each DONE record from before its cut-off. If it has a cut-off of its own, set TTL to that age." + g.orPrecision()
	}
	return "Let Prune remove each DONE record from before its cut-off." + g.orPrecision()
}

// orPrecision is for a store whose plans wait in real time. They are too short to tell a rounded time from a wrong one.
func (g *Campaign) orPrecision() string {
	if p := g.Planner.Profile; !p.RealTime || p.Contract.Precision >= time.Second {
		return ""
	}
	return " If the store keeps whole seconds, set Contract.Precision to time.Second."
}

// orHiddenTime is for a lease that the probes cannot wait for.
func (g *Campaign) orHiddenTime() string {
	if p := g.Planner.Profile; !p.AgesLeases || p.FixedLease <= time.Minute {
		return ""
	}
	return " The kit aged the data instead of waiting, and cannot move a time in binary or in base64. If you have one, test with a lease of at most 5s."
}

// orTokenPerRecord offers that fact if it explains the history. It accepts a harm, so no run assumes it.
func orTokenPerRecord(h history.History) string {
	h.Contract.TokenPerRecord = true
	if new(stores.Judge).Judge(&h).Verdict != checker.Pass {
		return ""
	}
	return " If no worker keeps a claim until its record is gone, state that:\n      Contract: scenarios.Contract{TokenPerRecord: true}"
}
