package checker

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// This file finds the statements that a verdict rests on.

// markEvidence sets IsEvidence in a story. It returns the line of code to look at first, or "" if the log has none.
func markEvidence(story []ToldEvent, l *model.DeliveryLog, reason *Reason) (source string) {
	f := newEvidenceFinder(story, reason)
	broken := brokenSteps(story)
	found := f.where(func(e *ToldEvent) bool { return strings.Contains(reason.Shows, e.quotedRequest()) })
	switch reason.Invariant {
	case model.AtMostOneEffect:
		found = slices.DeleteFunc(found, f.isLookup)
		effects := f.repeatedEffects(l)
		requests := slices.DeleteFunc(slices.Clone(broken), func(e *ToldEvent) bool { return !e.isRequest() })
		found = slices.Concat(found, requests, f.passedChecks(effects), effects)
	case model.NoLostEffect:
		found = append(found, f.causesOfLoss(broken)...)
	case model.EveryMessageEnds:
		found = append(found, f.causesOfRefusal()...)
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
			isSameStatement := e.Detail == marked.Detail && e.Source == marked.Source
			if e.Message == marked.Message && isSameStatement && e.fate == marked.fate {
				e.IsEvidence = true
			}
		}
	}
}

// evidenceFinder searches the story of one violation.
type evidenceFinder struct {
	story   []ToldEvent
	message string
	work    []*ToldEvent // the requests, without chatter and without those that only begin or end a transaction
}

func newEvidenceFinder(story []ToldEvent, reason *Reason) *evidenceFinder {
	f := &evidenceFinder{story: story, message: reason.MessageID}
	isChatter := findChatter(story, reason)
	for i := range story {
		e := &story[i]
		if e.isRequest() && !isChatter[i] && !controlsTransaction(e) {
			f.work = append(f.work, e)
		}
	}
	return f
}

func (f *evidenceFinder) where(holds func(*ToldEvent) bool) (found []*ToldEvent) {
	for _, e := range f.work {
		if holds(e) {
			found = append(found, e)
		}
	}
	return found
}

func (f *evidenceFinder) changes() []*ToldEvent {
	return f.where(func(e *ToldEvent) bool { return e.isChange() && nameOf(e.Message) == f.message })
}

// isLookup reports whether a request only reads data that the message does not change. The advice may quote it as a possible check.
func (f *evidenceFinder) isLookup(e *ToldEvent) bool {
	return !e.isChange() && e.table() == "" && !slices.ContainsFunc(f.changes(), e.touches)
}

func ofDelivery(events []*ToldEvent, id deliveryID) []*ToldEvent {
	return slices.DeleteFunc(slices.Clone(events), func(e *ToldEvent) bool { return deliveryOfEvent(e) != id })
}

// brokenSteps returns the effects that failed, and the statements that a fault has hit. The log has such a fault right after its
// statement.
func brokenSteps(story []ToldEvent) (broken []*ToldEvent) {
	before := map[int]*ToldEvent{} // by worker
	for i := range story {
		e := &story[i]
		switch e.What {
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
func (f *evidenceFinder) repeatedEffects(l *model.DeliveryLog) []*ToldEvent {
	changes := f.changes()
	beyond := slices.IndexFunc(l.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.ResultBeyond && nameOf(e.Message) == f.message
	})
	if beyond < 0 {
		return slices.DeleteFunc(changes, func(e *ToldEvent) bool {
			return !strings.Contains(e.request(), "effectonce.effects") && !e.hasWord("effectonce_effects") // of m.ApplyTx
		})
	}
	twice := f.where(func(e *ToldEvent) bool {
		isCopy := func(other *ToldEvent) bool { return other != e && other.hasSameRequest(*e) }
		return slices.Contains(changes, e) && slices.ContainsFunc(changes, isCopy)
	})
	watch, _, _ := strings.Cut(l.Events[beyond].Detail, ":")
	named := slices.DeleteFunc(slices.Clone(twice), func(e *ToldEvent) bool { return e.table() != watch })
	if len(named) > 0 {
		return named
	}
	return twice
}

// passedChecks returns, for each delivery with the effect, the request before it that could have shown the work of another one. The
// later deliveries come first.
func (f *evidenceFinder) passedChecks(effects []*ToldEvent) (checks []*ToldEvent) {
	changes := f.changes()
	for i := range slices.Backward(f.story) {
		effect := &f.story[i]
		if nameOf(effect.Message) != f.message {
			continue
		}
		if !effect.IsEffect && !slices.Contains(effects, effect) {
			continue
		}
		reads := f.where(func(e *ToldEvent) bool {
			if deliveryOfEvent(e) != deliveryOfEvent(effect) || e.At > effect.At {
				return false
			}
			mayCheck := !e.isChange() || e.isGuarded()
			return mayCheck && slices.ContainsFunc(changes, e.touches)
		})
		if len(reads) == 0 {
			continue
		}
		check := slices.IndexFunc(reads, func(e *ToldEvent) bool { return e.foundNothing() || e.isGuarded() })
		if check < 0 {
			check = 0 // no read clearly asks for the dedup record
		}
		checks = append(checks, reads[check])
	}
	return checks
}

// causesOfLoss returns the steps that lost the message. The responsible delivery has ignored an error, or has met the data of
// another one, or has left its writes uncommitted.
func (f *evidenceFinder) causesOfLoss(broken []*ToldEvent) []*ToldEvent {
	id, found := f.responsibleForLoss()
	if !found {
		return f.relayRequests()
	}
	if ignored := ofDelivery(broken, id); len(ignored) > 0 {
		return ignored
	}
	undone := f.where(func(e *ToldEvent) bool { return deliveryOfEvent(e) == id && e.fate == model.RolledBack })
	return append(undone, f.changesSeenBy(id)...)
}

// responsibleForLoss returns the message's last job, or else the first delivery that has acknowledged it.
func (f *evidenceFinder) responsibleForLoss() (id deliveryID, found bool) {
	isBrokenPoll := func(job deliveryID) bool {
		requests := ofDelivery(f.work, job)
		isWork := func(e *ToldEvent) bool { return !e.isBrokenWait() }
		return len(requests) > 0 && !slices.ContainsFunc(requests, isWork)
	}
	jobs := slices.DeleteFunc(f.deliveriesWith(model.JobBegins), isBrokenPoll)
	if len(jobs) > 0 {
		return jobs[len(jobs)-1], true
	}
	if acknowledged := f.deliveriesWith(model.Acknowledged); len(acknowledged) > 0 {
		return acknowledged[0], true
	}
	return deliveryID{}, false
}

// relayRequests returns the requests with which a relay works on the data that the event's writer has changed: its changes, the latest
// first, or else its reads. Such requests name no event, and the log has each of them only once.
func (f *evidenceFinder) relayRequests() []*ToldEvent {
	written := f.changes()
	isOfRelay := func(e *ToldEvent) bool { return e.Message == 0 && slices.ContainsFunc(written, e.touches) }
	changes := f.where(func(e *ToldEvent) bool { return isOfRelay(e) && e.isChange() })
	if len(changes) == 0 {
		return f.where(isOfRelay)
	}
	slices.Reverse(changes)
	return changes
}

// causesOfRefusal looks at the last delivery that has failed. If it has met no data of another one, its last request has decided.
func (f *evidenceFinder) causesOfRefusal() []*ToldEvent {
	failed := f.deliveriesWith(model.HandlerError)
	if len(failed) == 0 {
		return nil
	}
	last := failed[len(failed)-1]
	if met := f.changesSeenBy(last); len(met) > 0 {
		return met
	}
	own := ofDelivery(f.work, last)
	return own[max(0, len(own)-1):]
}

// deliveriesWith lists the message's deliveries that have such an event, in the order of those events.
func (f *evidenceFinder) deliveriesWith(what model.DeliveryStep) (ids []deliveryID) {
	for i := range f.story {
		e := &f.story[i]
		if e.What == what && nameOf(e.Message) == f.message {
			ids = append(ids, deliveryOfEvent(e))
		}
	}
	return ids
}

// changesSeenBy returns the earlier changes of other deliveries that this delivery has read, the latest first. The reads follow.
func (f *evidenceFinder) changesSeenBy(id deliveryID) []*ToldEvent {
	sees := func(read, change *ToldEvent) bool {
		isEarlierOfOther := deliveryOfEvent(change) != id && change.At <= read.At
		return isEarlierOfOther && change.isChange() && read.touches(change)
	}
	reads := slices.DeleteFunc(ofDelivery(f.work, id), (*ToldEvent).isChange)
	changes := f.where(func(change *ToldEvent) bool {
		return slices.ContainsFunc(reads, func(read *ToldEvent) bool { return sees(read, change) })
	})
	reads = slices.DeleteFunc(reads, func(read *ToldEvent) bool {
		return !slices.ContainsFunc(changes, func(change *ToldEvent) bool { return sees(read, change) })
	})
	slices.Reverse(changes)
	return append(changes, reads...)
}

// isGuarded reports whether a write depends on a record that may exist.
func (e *ToldEvent) isGuarded() bool {
	return e.hasAnyWord("CONFLICT", "IGNORE", "DUPLICATE", "NX", "SETNX", "HSETNX")
}

// touches reports whether a request names the table or a key of a change.
func (e *ToldEvent) touches(change *ToldEvent) bool {
	if change.isSQL() {
		return change.table() != "" && e.hasWord(change.table())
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
