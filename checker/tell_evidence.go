package checker

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// This file finds the statements that a verdict rests on.

// markEvidence sets IsEvidence in a story. It returns the line of code to look at first; empty: the log has none.
func markEvidence(story []ToldEvent, l *model.DeliveryLog, reason *Reason) (source string) {
	w := newWitness(story, reason)
	broken := brokenSteps(story)
	found := w.where(func(e *ToldEvent) bool { return strings.Contains(reason.Shows, e.quotedRequest()) })
	switch reason.Invariant {
	case model.AtMostOneEffect:
		found = slices.DeleteFunc(found, w.isLookup)
		effects := w.repeatedEffects(l)
		requests := slices.DeleteFunc(slices.Clone(broken), func(e *ToldEvent) bool { return !e.isRequest() })
		found = slices.Concat(found, requests, w.passedChecks(effects), effects)
	case model.NoLostEffect:
		found = append(found, w.causesOfLoss(broken)...)
	case model.EveryMessageEnds:
		found = append(found, w.causesOfRefusal()...)
	}
	found = append(found, broken...)
	for _, e := range found {
		e.IsEvidence = true
		if source == "" {
			source = e.Source
		}
	}
	markAlike(story, found, broken)
	return source
}

// markAlike marks a statement in each delivery that has sent it and got the same reply, so that equal retries stay equal.
func markAlike(story []ToldEvent, found, broken []*ToldEvent) {
	for _, marked := range found {
		if slices.Contains(broken, marked) {
			continue
		}
		for i := range story {
			e := &story[i]
			if e.Message == marked.Message && e.Detail == marked.Detail && e.Source == marked.Source && e.fate == marked.fate {
				e.IsEvidence = true
			}
		}
	}
}

// witness looks at the story of one violation.
type witness struct {
	story   []ToldEvent
	message string
	work    []*ToldEvent // the requests, without chatter and without those that only begin or end a transaction
}

func newWitness(story []ToldEvent, reason *Reason) *witness {
	w := &witness{story: story, message: reason.MessageID}
	isChatter := findChatter(story, reason)
	for i := range story {
		if e := &story[i]; e.isRequest() && !isChatter[i] && !controlsTransaction(e) {
			w.work = append(w.work, e)
		}
	}
	return w
}

func (w *witness) where(holds func(*ToldEvent) bool) (found []*ToldEvent) {
	for _, e := range w.work {
		if holds(e) {
			found = append(found, e)
		}
	}
	return found
}

func (w *witness) changes() []*ToldEvent {
	return w.where(func(e *ToldEvent) bool { return e.isChange() && nameOf(e.Message) == w.message })
}

// isLookup reports whether a request only reads data that the message does not change. The advice may quote it as a possible check.
func (w *witness) isLookup(e *ToldEvent) bool {
	return !e.isChange() && e.table() == "" && !slices.ContainsFunc(w.changes(), e.touches)
}

func ofDelivery(all []*ToldEvent, id deliveryID) []*ToldEvent {
	return slices.DeleteFunc(slices.Clone(all), func(e *ToldEvent) bool { return deliveryOfEvent(e) != id })
}

// brokenSteps returns the effects that failed, and the statements that a fault has hit. The log has such a fault right after its
// statement.
func brokenSteps(story []ToldEvent) (broken []*ToldEvent) {
	before := map[int]*ToldEvent{} // by worker
	for i := range story {
		switch e := &story[i]; e.What {
		case model.Statement:
			before[e.Worker] = e
		case model.EffectFails, model.EffectPanics:
			if e.Source != "" {
				broken = append(broken, e)
			}
		case model.LostRequest, model.LostReply, model.LostLastReply, model.ServerError:
			if hit := before[e.Worker]; hit != nil && e.Detail != model.ProviderUnavailable {
				broken = append(broken, hit)
			}
			delete(before, e.Worker)
		}
	}
	return broken
}

// repeatedEffects returns the statements that have made the effect; none if it lies outside the database.
//
// The log does not tell which statements change watched data. So each change counts that was kept twice, unless some of those
// write the table after which the watch is named.
func (w *witness) repeatedEffects(l *model.DeliveryLog) []*ToldEvent {
	changes := w.changes()
	beyond := slices.IndexFunc(l.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.ResultBeyond && nameOf(e.Message) == w.message
	})
	if beyond < 0 {
		return slices.DeleteFunc(changes, func(e *ToldEvent) bool {
			return !strings.Contains(e.request(), "effectonce.effects") && !e.names("effectonce_effects") // of m.ApplyTx
		})
	}
	twice := w.where(func(e *ToldEvent) bool {
		isCopy := func(other *ToldEvent) bool { return other != e && other.isLike(*e) }
		return slices.Contains(changes, e) && slices.ContainsFunc(changes, isCopy)
	})
	watch, _, _ := strings.Cut(l.Events[beyond].Detail, ":")
	if named := slices.DeleteFunc(slices.Clone(twice), func(e *ToldEvent) bool { return e.table() != watch }); len(named) > 0 {
		return named
	}
	return twice
}

// passedChecks returns, for each delivery with the effect, the request before it that could have shown the work of another one. The
// later deliveries come first.
func (w *witness) passedChecks(effects []*ToldEvent) (checks []*ToldEvent) {
	changes := w.changes()
	for i := range slices.Backward(w.story) {
		effect := &w.story[i]
		if nameOf(effect.Message) != w.message || !effect.IsEffect && !slices.Contains(effects, effect) {
			continue
		}
		looks := w.where(func(e *ToldEvent) bool {
			isBefore := deliveryOfEvent(e) == deliveryOfEvent(effect) && e.At <= effect.At
			return isBefore && (!e.isChange() || e.isGuarded()) && slices.ContainsFunc(changes, e.touches)
		})
		asksForRecord := func(e *ToldEvent) bool { return e.foundNothing() || e.isGuarded() }
		if len(looks) > 0 {
			checks = append(checks, looks[max(0, slices.IndexFunc(looks, asksForRecord))])
		}
	}
	return checks
}

// causesOfLoss looks at the message's last job, or else at the delivery that has acknowledged it. That has ignored an error, or has
// met the data of another one, or has left its writes uncommitted.
func (w *witness) causesOfLoss(broken []*ToldEvent) []*ToldEvent {
	var of deliveryID
	isBrokenPoll := func(job deliveryID) bool {
		all := ofDelivery(w.work, job)
		return len(all) > 0 && len(slices.DeleteFunc(all, (*ToldEvent).isBrokenWait)) == 0
	}
	if jobs := slices.DeleteFunc(w.deliveriesWith(model.JobBegins), isBrokenPoll); len(jobs) > 0 {
		of = jobs[len(jobs)-1]
	} else if acknowledged := w.deliveriesWith(model.Acknowledged); len(acknowledged) > 0 {
		of = acknowledged[0]
	} else {
		return w.takers()
	}
	if ignored := ofDelivery(broken, of); len(ignored) > 0 {
		return ignored
	}
	undone := w.where(func(e *ToldEvent) bool { return deliveryOfEvent(e) == of && e.fate == model.RolledBack })
	return append(undone, w.meetings(of)...)
}

// takers returns the requests with which a relay works on the data that the event's writer has changed: its changes, the latest
// first, or else its reads. Such requests name no event, and the log has each of them only once.
func (w *witness) takers() []*ToldEvent {
	written := w.changes()
	takes := func(e *ToldEvent) bool { return e.Message == 0 && slices.ContainsFunc(written, e.touches) }
	changes := w.where(func(e *ToldEvent) bool { return takes(e) && e.isChange() })
	if len(changes) == 0 {
		return w.where(takes)
	}
	slices.Reverse(changes)
	return changes
}

// causesOfRefusal looks at the last delivery that has failed. If it has met no data of another one, its last request has decided.
func (w *witness) causesOfRefusal() []*ToldEvent {
	failed := w.deliveriesWith(model.HandlerError)
	if len(failed) == 0 {
		return nil
	}
	last := failed[len(failed)-1]
	if met := w.meetings(last); len(met) > 0 {
		return met
	}
	own := ofDelivery(w.work, last)
	return own[max(0, len(own)-1):]
}

// deliveriesWith lists those of the message that have such an event, in its order.
func (w *witness) deliveriesWith(what model.DeliveryStep) (all []deliveryID) {
	for i := range w.story {
		if e := &w.story[i]; e.What == what && nameOf(e.Message) == w.message {
			all = append(all, deliveryOfEvent(e))
		}
	}
	return all
}

// meetings returns the earlier changes of others that a delivery has asked about, the latest first, and then its questions.
func (w *witness) meetings(of deliveryID) []*ToldEvent {
	meets := func(question, change *ToldEvent) bool {
		return deliveryOfEvent(change) != of && change.At <= question.At && change.isChange() && question.touches(change)
	}
	questions := slices.DeleteFunc(ofDelivery(w.work, of), (*ToldEvent).isChange)
	changes := w.where(func(change *ToldEvent) bool {
		return slices.ContainsFunc(questions, func(question *ToldEvent) bool { return meets(question, change) })
	})
	questions = slices.DeleteFunc(questions, func(question *ToldEvent) bool {
		return !slices.ContainsFunc(changes, func(change *ToldEvent) bool { return meets(question, change) })
	})
	slices.Reverse(changes)
	return append(changes, questions...)
}

// isGuarded reports whether a write depends on a record that may exist.
func (e *ToldEvent) isGuarded() bool {
	return slices.ContainsFunc([]string{"CONFLICT", "IGNORE", "DUPLICATE", "NX", "SETNX", "HSETNX"}, e.names)
}

// touches reports whether a request names the table or a key of a change.
func (e *ToldEvent) touches(change *ToldEvent) bool {
	if change.isSQL() {
		return change.table() != "" && e.names(change.table())
	}
	theirs := change.redisKeys()
	return slices.ContainsFunc(e.redisKeys(), func(key string) bool { return slices.Contains(theirs, key) })
}

func (e *ToldEvent) redisKeys() (keys []string) {
	for command := range strings.SplitSeq(e.request(), "; ") {
		_, words := redisCommand(command)
		keys = append(keys, slices.DeleteFunc(words, isOptionOrValue)...)
	}
	return keys
}
