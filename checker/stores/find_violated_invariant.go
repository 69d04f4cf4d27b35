package stores

import (
	"fmt"
	"math"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

func newReason(id model.InvariantID, found *violation) *checker.Reason {
	return &checker.Reason{
		Invariant: id, Statement: id.Statement(), Consumer: wording.Escaped(found.key.Consumer), MessageID: wording.Escaped(found.key.ID),
		WrongOperation: found.event.ID, Symptom: symptomOf(found.event),
	}
}

// reason returns the invariant whose violation explains the history, with the sentence for it. If no single invariant
// explains the whole history, the part up to the first violation decides. If that fails too, the unexplained operation
// decides.
func (j *Judge) reason(h *history.History, rules *spec.Rules, found *violation) *checker.Reason {
	j.budget.left = j.budget.key
	both := j.CheckTwice
	j.CheckTwice = false // the verdict is final, and the many trials from here on need no second check
	defer func() { j.CheckTwice = both }()
	found.wrong = rules.WrongFields(h, found.before, found.event)
	id, other := j.invariantAndCause(rules, found)
	r := newReason(id, found)
	if id == model.ForgottenAfterWindow && rules.Retention == model.ByItself {
		r.Statement = "a TTL removes a DONE record within one and a half dedup windows"
		if rules.ExpiresLate {
			r.Statement = "a TTL removes a DONE record within three dedup windows"
		}
	}
	if id == model.RememberedInWindow && rules.WindowFromClaim {
		r.Statement = "a DONE record is kept for the whole dedup window, counted from its claim"
	}
	if found.cause == found.event && id != model.KeysIndependent {
		for _, f := range found.wrong {
			r.Fields = append(r.Fields, f.Name)
		}
	}
	if found.cause != found.event {
		r.WrongOperation, r.ShownBy = found.cause.ID, found.event.ID
	}
	var together []model.Key
	if other != nil {
		together = []model.Key{*other}
	} else if slices.Contains(j.Together, found.key) {
		together = j.Together
	}
	r.Operations = relevantOperations(j.events, found, together)
	j.describe(r, h, rules, found, other)
	if found.cause == found.event {
		r.Right = rightAnswer(h, rules, found)
		if did := j.ignoredFault(found.event); did != "" && r.Wrong != missingErrorOfContext {
			r.Sentence += fmt.Sprintf(" %s %s (fault %d).", methodOf(found.event.Kind), did, found.event.Fault)
		}
	}
	if rules.Retention == model.UntilPruned && (checker.LeadsToTwoOwners(id) || id == model.AtMostOneEffect) {
		r.Effects = repeatedEffects(j.events, found.key)
	}
	if id != model.AtMostOneEffect && len(r.Effects) > 1 {
		r.Sentence += fmt.Sprintf(" The message had %d effects, from %s.", len(r.Effects), numbers(r.Effects))
		r.Named = append(r.Named, r.Effects...)
	} else if further := furtherCompletions(j.events, found.event); len(further) > 0 && checker.LeadsToTwoOwners(id) {
		r.Sentence += fmt.Sprintf(" After it, %s completed the message, too.", numbers(further))
		r.Named = append(r.Named, further...)
	}
	return r
}

// invariantAndCause finds the violated invariant and the call that violated it. It also returns the other key of
// KeysIndependent.
func (j *Judge) invariantAndCause(rules *spec.Rules, found *violation) (model.InvariantID, *model.Key) {
	if j.findInventedAnswer(rules, found) || j.findBlindReplay(rules, found) {
		return model.TypedAnswers, nil
	}
	if j.findKeptMark(rules, found) {
		return model.NoLostEffect, nil
	}
	if hidesFailure(found.event) {
		found.cause = found.event
		return model.NoLostEffect, nil
	}
	id, other := j.violatedInvariant(rules, found)
	if broken, _ := brokenDesign(rules, found); broken != "" && !explainsPayload(id) {
		found.cause, found.wrong = found.event, nil
		return broken, nil
	}
	if j.findCause(rules, id, found); j.findIdleCompletion(rules, id, found) {
		id = model.TypedAnswers
	}
	if other == nil && (found.cause == found.event || found.cause.Kind == model.Release) && j.findRiskyCall(rules, found) && found.cause.Kind == model.Release {
		id = j.brokenByRelease(found.cause)
	}
	if id == model.AtMostOneEffect {
		j.findKeptWrite(found)
	}
	if other == nil && (found.cause == found.event || found.cause.Fault != 0) {
		j.findIgnoredFault(rules, found)
	}
	return id, other
}

// violatedInvariant tries each invariant first on the history up to the violation, which is cheap. Only an invariant
// that explains this beginning can explain the whole history, so only then is the whole history tried.
func (j *Judge) violatedInvariant(rules *spec.Rules, found *violation) (model.InvariantID, *model.Key) {
	beginning, whole := j.trial(rules, found, found.moment), j.trial(rules, found, math.MaxInt64)
	var fit []model.InvariantID
	for _, id := range j.candidates(rules, found) {
		if _, ok := beginning.explainedWithout(id, found); !ok {
			continue
		}
		if by, ok := whole.explainedWithout(id, found); ok {
			return id, by
		}
		fit = append(fit, id)
	}
	if len(fit) == 0 {
		return invariantByAnswer(found), nil
	}
	id := j.bestFit(rules, found, fit)
	by, _ := beginning.explainedWithout(id, found)
	return id, by
}

// lostEffect reports whether the operation acknowledged an effect that is missing in the ledger.
func (f *violation) lostEffect() bool {
	e := f.event
	a := &e.Answer
	acknowledged := e.Kind == model.CommitEffect || e.Kind == model.ApplyOnce && a.Yes || e.Kind == model.Deliver && a.DeliveryResult == model.ResultApplied
	return acknowledged && a.Outcome == model.OK && e.Rows == 0
}

// maxLaterAnswers limits how many answers after the violation bestFit looks at.
const maxLaterAnswers = 32

// bestFit returns the invariant that explains the most answers after the violation. It is needed because a call that
// was still running at the violation could have done anything until its own answer came.
func (j *Judge) bestFit(rules *spec.Rules, found *violation, fit []model.InvariantID) model.InvariantID {
	var moments []int64
	for i := range j.events {
		if moment := answeredAt(&j.events[i]); moment > found.moment && moment != math.MaxInt64 {
			moments = append(moments, moment)
		}
	}
	slices.Sort(moments)
	for _, moment := range moments[:min(len(moments), maxLaterAnswers)] {
		t := j.trial(rules, found, moment)
		still := slices.DeleteFunc(slices.Clone(fit), func(id model.InvariantID) bool {
			_, ok := t.explainedWithout(id, found)
			return !ok
		})
		if len(still) == 0 {
			break
		}
		if fit = still; len(fit) == 1 {
			break
		}
	}
	return fit[0]
}

// explainedWithout reports whether the history has an explanation if the store may violate one invariant. For
// KeysIndependent it also returns the other key.
func (t *trial) explainedWithout(id model.InvariantID, found *violation) (*model.Key, bool) {
	if id != model.KeysIndependent {
		return nil, t.explained(t.rules.Excusing(id), nil)
	}
	other, ok := t.keyToMerge(found)
	return &other, ok
}

// trial judges a history, or its beginning, again under weaker rules.
type trial struct {
	judge  *Judge
	rules  *spec.Rules
	moment int64 // judge the history until this moment
	groups []keyGroup
	prunes []*spec.Event // the prunes whose count is checked
}

// maxKeysTriedAgain is the most keys that are judged again with each invariant. If a history has more keys, only the
// violated ones are judged again, and prune counts are skipped because they depend on all keys.
const maxKeysTriedAgain = 100

func (j *Judge) trial(rules *spec.Rules, found *violation, moment int64) *trial {
	t := &trial{judge: j, rules: rules, moment: moment}
	all := len(j.groups) <= maxKeysTriedAgain || found.count != ""
	if all {
		t.prunes = eventsUntil(j.prunes, t.moment)
	}
	for i := range j.groups {
		g := j.groups[i]
		if all || g.key == found.key || g.violated && moment > found.moment {
			g.events = eventsUntil(g.events, t.moment)
			t.groups = append(t.groups, g)
		}
	}
	return t
}

// explained reports whether every key has an explanation, and every count of a prune. joined replaces the two keys that it
// joins; nil: there is none.
func (t *trial) explained(rules *spec.Rules, joined *joinedKeys) bool {
	counts := newPruneCounts(t.judge.prunes)
	fits := func(g *keyGroup) bool {
		f, limit := t.judge.explainKey(rules, g, counts, &Judgement{})
		return f == nil && limit == ""
	}
	if joined != nil && !fits(&joined.keyGroup) {
		return false
	}
	for i := range t.groups {
		if g := &t.groups[i]; !joined.replaces(g) && !fits(g) {
			return false
		}
	}
	return counts.wrongCount(rules, t.prunes) == nil
}

// maxMerges limits how many pairs of keys are tried as one key.
const maxMerges = 512

// keyToMerge looks for a second key such that the history has an explanation if both keys share one record.
func (t *trial) keyToMerge(found *violation) (model.Key, bool) {
	tried := 0
	for i := range t.judge.groups {
		first := &t.judge.groups[i]
		if found.count == "" && first.key != found.key {
			continue
		}
		for k := range t.judge.groups {
			second := &t.judge.groups[k]
			if first == second {
				continue
			}
			if tried++; tried > maxMerges {
				return model.Key{}, false
			}
			if t.explained(t.rules, t.join(first, second)) {
				return second.key, true
			}
		}
	}
	return model.Key{}, false
}

// joinedKeys has the operations of two keys, as if both were one.
type joinedKeys struct {
	keyGroup
	second model.Key
}

func (j *joinedKeys) replaces(g *keyGroup) bool {
	return j != nil && (g.key == j.key || g.key == j.second)
}

func (t *trial) join(first, second *keyGroup) *joinedKeys {
	both := &joinedKeys{keyGroup{key: first.key}, second.key}
	events := slices.Concat(eventsUntil(first.events, t.moment), eventsUntil(second.events, t.moment))
	slices.SortFunc(events, func(a, b *spec.Event) int { return a.ID - b.ID })
	for i, e := range events {
		switch {
		case i > 0 && events[i-1].ID == e.ID: // a prune is in both groups
		case e.Kind.Keyed() && e.Key != first.key:
			o, renamed := *e.Operation, *e
			o.Key = first.key
			renamed.Operation = &o
			both.add(&renamed)
		default:
			both.add(e)
		}
	}
	return both
}

// invariantByAnswer picks an invariant from the unexplained answer alone.
func invariantByAnswer(found *violation) model.InvariantID {
	e, state := found.event, model.Absent
	if len(found.before) > 0 {
		state = found.before[0].State
	}
	switch {
	case e.Kind == model.Prune:
		return model.PruneOnlyOldDone
	case e.Kind.Claims() && e.Granted() && state == model.Processing:
		return model.ExclusiveClaim
	case e.Kind.Claims() && e.Granted() && state == model.Done:
		return model.DoneStaysDone
	case e.Kind.Fenced() && e.Answer.Outcome == model.OK:
		return model.StaleClaimRefused
	}
	return model.TypedAnswers
}
