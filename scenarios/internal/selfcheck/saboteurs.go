package selfcheck

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// saboteurs lists every way in which a store is spoiled.
func saboteurs() []saboteur {
	claims := []model.Kind{model.Begin}
	messages := []model.Kind{model.Begin, model.ApplyOnce, model.Deliver}
	calls := []model.Kind{model.ApplyOnce, model.Deliver}
	byClaim := []model.Kind{model.CompleteClaim, model.CommitEffect, model.CompleteResult}
	effects := []model.Kind{model.CommitEffect, model.ApplyOnce, model.Deliver}
	prunes := []model.Kind{model.Prune}
	return []saboteur{
		{name: "processes a DONE message again", on: messages, needs: spec.RedeliveryFoundDone, spoil: startsAgain(isDone)},
		{name: "grants a live claim to a second worker", on: claims, needs: spec.LiveClaimRefused, spoil: startsAgain(isClaimed)},
		{name: "gives two claim attempts at the same moment one answer", tier: plan.Concurrent, on: claims, spoil: sharesAnswers},
		{name: "ends a lease too early", on: claims, needs: spec.TakenOver, excused: hasFixedLease, spoil: shiftsLeases(false)},
		{name: "ends a lease too late", on: claims, needs: spec.TakenOver, excused: hasFixedLease, spoil: shiftsLeases(true)},
		{name: "starts to count attempts again at a takeover", on: claims, needs: spec.TakenOver, excused: countsNoAttempts, spoil: firstAttempt},
		{name: "answers with the record of another message", on: claims, excused: returnsNoRecord, spoil: otherRecord},
		{name: "repeats a call that was applied, as a retrying driver does", on: []model.Kind{model.Begin, model.ApplyOnce}, spoil: repeatsCalls},
		{name: "accepts a stale claim", on: byClaim, needs: spec.StalePresented, spoil: acceptsRefused},
		{name: "completes for whoever asks, whatever claim is presented", on: byClaim, needs: spec.StalePresented, spoil: completesByKey},
		{name: "reports a failed call as done", on: messages, excused: neverFails, spoil: swallowsErrors},
		{name: "acknowledges a message without processing it", on: calls, spoil: skipsMessages},
		{name: "answers a duplicate as if it were none", on: calls, needs: spec.RedeliveryFoundDone, spoil: confusesDuplicates},
		{name: "writes a completion only with the next call, so that a crash loses it", on: claims, spoil: writesLater},
		{name: "ignores the consumer in the key", on: messages, excused: noKeysAlike(withoutConsumer), spoil: mergesKeys(withoutConsumer)},
		{name: "cuts the last character off the id", on: messages, excused: noKeysAlike(cut), spoil: mergesKeys(cut)},
		{name: "prunes a record that is too young", on: prunes, needs: spec.PruneKeptYoung, spoil: prunesYoung},
		{name: "never prunes", on: prunes, needs: spec.PruneRemoved, spoil: prunesNothing},
		{name: "loses an effect", on: effects, spoil: changesEffects(func(model.Applied) []model.Applied { return nil })},
		{name: "writes an effect twice", on: effects, spoil: changesEffects(func(a model.Applied) []model.Applied { return []model.Applied{a, a} })},
		{name: "writes an effect with a wrong amount", on: effects, spoil: changesEffects(func(a model.Applied) []model.Applied {
			a.Effect.Amount++
			return []model.Applied{a}
		})},
		{name: "loses the result of a message", on: []model.Kind{model.CompleteResult}, needs: spec.ResultReturned, spoil: losesResults},
		{name: "refuses an owner that repeats its nonce", on: []model.Kind{model.BeginAs}, needs: spec.NonceRepeated, spoil: forgetsNonces},
		{name: "ignores a release", on: []model.Kind{model.Release}, needs: spec.ReleasedTaken, spoil: ignoresReleases},
		{name: "ignores a heartbeat", on: []model.Kind{model.Extend}, needs: spec.Extended, excused: hasFixedLease, spoil: ignoresExtensions},
		{name: "delivers a dead letter again", on: []model.Kind{model.Bury}, needs: spec.RedeliveryFoundDead, spoil: startsAgain(isDead)},
	}
}
