package stores

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// KnownLimit looks for the fewest designs and risks with which a violated history passes. It returns the finding that offers them,
// and the contract that states them. The finding has no lines if nothing explains the history.
func KnownLimit(h *history.History) (checker.Finding, model.Contract) {
	offered := slices.DeleteFunc(likelyFacts(h), func(f possibleFact) bool { return f.line == "" })
	needed := new(Judge).fewestToPass(h, append(offered, likelyRisks(h)...))
	var found checker.Finding
	var needs, fixes []string
	for _, f := range needed {
		found.Lines = append(found.Lines, f.line)
		needs = wording.AppendNew(needs, f.needs)
		fixes = wording.AppendNew(fixes, f.fix)
	}
	if hasOnlyHint := len(needed) == 1 && needed[0].hint != ""; !hasOnlyHint { // see [Judge.MissingFacts]
		found.Needs = strings.Join(needs, " ")
	}
	found.Fix = strings.Join(fixes, " ")
	return found, withFacts(h, needed).Contract
}

// likelyRisks lists the risks that allow further answers and that the contract does not accept yet. LateWorker comes last, because
// a slow machine can make any worker late.
func likelyRisks(h *history.History) (risks []possibleFact) {
	add := func(risk model.Risk, needs, fix string) {
		if h.Contract.Accepts(risk) {
			return
		}
		risks = append(risks, possibleFact{
			needs: "This needs " + needs + ".",
			fix:   fix + ", accept the risk:",
			line:  wording.LineToAccept(risk),
			set:   func(h *history.History) { h.Contract = assuming(h.Contract, risk) },
		})
	}
	fixOfLate := "Let Complete write DONE only if the record still has its claim, and return an error otherwise."
	if completesByKey(h) {
		fixOfLate = "Let Complete return an error if it has not written DONE."
	}
	if claimsBesideCompletion(h) {
		fixOfLate += " Let a takeover spare a DONE record, in the statement that writes the claim."
	}
	late := "a worker that goes on after its lease has ended"
	if hasReleaseByKey(h) {
		fixOfLate = "Give each claim a fencing token, and let Release check it."
	} else if releasesWhatItCompletes(h) {
		late += ", or after its claim was released"
		fixOfLate += " Let Release spare a DONE record, in the statement that removes the claim."
	}
	mayBeRaceOfToken := !h.Contract.ReleasesByKey && releasesWhatItCompletes(h) // which the risk does not excuse
	if !mayBeRaceOfToken {
		add(model.ReleaseAfterComplete, "a worker that releases what it has tried to complete, as a defer does",
			"Let a release spare a DONE record. If your workers never release after Complete")
	}
	if namesEachClaim(h) && !h.Contract.Accepts(model.LateWorker) {
		add(model.SilentLateComplete, late, fixOfLate+" If your workers always stop in time")
	}
	add(model.LateWorker, late, fixOfLate+" If your workers always stop in time")
	return risks
}

// namesEachClaim is false for a store that needs all of LateWorker anyway, because its calls go by key.
func namesEachClaim(h *history.History) bool {
	return !h.Contract.ReleasesByKey && !completesByKey(h)
}

func completesByKey(h *history.History) bool {
	return slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.Kind == model.Complete })
}

// isOfRiskyRelease reports whether a release by key explains the history. A record that such a release has removed looks as if it
// had expired.
func isOfRiskyRelease(h *history.History) bool {
	return hasReleaseByKey(h) && new(Judge).fewestToPass(h, likelyRisks(h)) != nil
}

func hasReleaseByKey(h *history.History) bool {
	return h.Contract.ReleasesByKey && slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.Kind == model.Release })
}

// claimsBesideCompletion reports whether a claim is granted while a completion runs. The answers are the same if the completion
// changes nothing, and if the claim overwrites its DONE.
func claimsBesideCompletion(h *history.History) bool {
	return slices.ContainsFunc(h.Operations, func(claim history.Operation) bool {
		return claim.Granted() && slices.ContainsFunc(h.Operations, func(o history.Operation) bool {
			overlaps := o.Call < claim.Return && claim.Call < o.Return
			return completes(o.Kind) && o.Key == claim.Key && overlaps
		})
	})
}

// releasesWhatItCompletes reports whether a claim is released and completed at the same time. The answers are the same if the
// completion changes nothing, and if the release removes its DONE.
func releasesWhatItCompletes(h *history.History) bool {
	return slices.ContainsFunc(h.Operations, func(release history.Operation) bool {
		return release.Kind == model.Release && slices.ContainsFunc(h.Operations, func(o history.Operation) bool {
			overlaps := o.Call < release.Return && release.Call < o.Return
			return completes(o.Kind) && o.Claim == release.Claim && overlaps
		})
	})
}

func assuming(c model.Contract, risks ...model.Risk) model.Contract {
	for _, risk := range risks {
		c.Accepted = append(slices.Clip(c.Accepted), model.Acceptance{Risk: risk, Reason: "assumed after an earlier finding"})
	}
	return c
}

// findRiskyCall looks for a release by key that removed another record, or a late completion that changed nothing. Both return nil,
// so only a later answer shows what they did.
func (j *Judge) findRiskyCall(rules *spec.Rules, found *violation) bool {
	at := slices.IndexFunc(j.groups, func(g keyGroup) bool { return g.key == found.key })
	if at < 0 || !rules.NoTimes || found.count != "" {
		return false
	}
	lenient := *rules
	lenient.Contract = assuming(rules.Contract, model.Risks()...)
	g := j.groups[at]
	g.events = eventsUntil(g.events, found.moment)
	for _, e := range slices.Backward(g.events) {
		isReleaseByKey := e.Kind == model.Release && rules.ReleasesByKey
		isRisky := isReleaseByKey || (completes(e.Kind) && e.Answer.Outcome == model.OK)
		if isRisky && e.ID != found.event.ID && j.fitsUnder(rules, &lenient, g, e) {
			found.cause = &j.events[e.ID-1]
			found.risky = true
			return true
		}
	}
	return false
}

// brokenByRelease returns the invariant that a release by key has violated. That depends on whether its worker removed its own DONE,
// or had lost its claim in a takeover.
func (j *Judge) brokenByRelease(release *spec.Event) model.InvariantID {
	since := j.events[release.Presented:release.ID]
	isOwnCompletion := func(e spec.Event) bool {
		return e.Key == release.Key && completes(e.Kind) && e.Handle == release.Handle
	}
	isTakeover := func(e spec.Event) bool { return e.Key == release.Key && e.Granted() }
	if slices.ContainsFunc(since, isOwnCompletion) && !slices.ContainsFunc(since, isTakeover) {
		return model.DoneStaysDone
	}
	return model.StaleClaimRefused
}

func whatRiskyCallDid(e *spec.Event) string {
	if e.Kind == model.Release {
		return "it takes no fencing token, and removed a record that was not its claim"
	}
	return "the message did not stay DONE"
}

// excused returns the messages of a passed history whose answers need an accepted risk, each with those risks.
func (j *Judge) excused(rules *spec.Rules) map[model.Key][]model.Risk {
	if len(rules.Accepted) == 0 {
		return nil
	}
	needed := map[model.Key][]model.Risk{}
	strict := *rules
	for _, g := range j.groups {
		strict.Accepted = nil
		if j.hasOrder(&strict, g) {
			continue
		}
		needed[g.key] = nil // the list stays empty if either of two risks is enough
		for i, a := range rules.Accepted {
			strict.Accepted = slices.Delete(slices.Clone(rules.Accepted), i, i+1)
			if !j.hasOrder(&strict, g) {
				needed[g.key] = append(needed[g.key], a.Risk)
			}
		}
	}
	return needed
}
