package tell

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// This file finds the statements that a verdict rests on.

// markEvidence sets IsEvidence in a story. It returns the line of code to look at first, or "" if the log has none.
func markEvidence(story []messagelog.Step, l *model.DeliveryLog, reason *Violation) (source string) {
	f := newEvidenceFinder(story, reason)
	broken := brokenSteps(story)
	found := f.where(func(e *messagelog.Step) bool { return strings.Contains(reason.Shows, e.QuotedRequest()) })
	switch reason.Invariant {
	case model.AtMostOneEffect:
		found = slices.DeleteFunc(found, f.isLookup)
		effects := f.repeatedEffects(l)
		requests := slices.DeleteFunc(slices.Clone(broken), func(e *messagelog.Step) bool { return !e.IsRequest() })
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
func markAlike(story []messagelog.Step, found, broken []*messagelog.Step) {
	for _, marked := range found {
		if slices.Contains(broken, marked) {
			continue
		}
		for i := range story {
			e := &story[i]
			isSameStatement := e.Detail == marked.Detail && e.Source == marked.Source
			if e.Message == marked.Message && isSameStatement && e.Fate == marked.Fate {
				e.IsEvidence = true
			}
		}
	}
}

// evidenceFinder searches the story of one violation.
type evidenceFinder struct {
	story   []messagelog.Step
	message string
	work    []*messagelog.Step // the requests, without chatter and without those that only begin or end a transaction
}

func newEvidenceFinder(story []messagelog.Step, reason *Violation) *evidenceFinder {
	f := &evidenceFinder{story: story, message: reason.MessageID}
	isChatter := findChatter(story, reason)
	for i := range story {
		e := &story[i]
		if e.IsRequest() && !isChatter[i] && !controlsTransaction(e) {
			f.work = append(f.work, e)
		}
	}
	return f
}

func (f *evidenceFinder) where(holds func(*messagelog.Step) bool) (found []*messagelog.Step) {
	for _, e := range f.work {
		if holds(e) {
			found = append(found, e)
		}
	}
	return found
}

func (f *evidenceFinder) changes() []*messagelog.Step {
	return f.where(func(e *messagelog.Step) bool { return e.IsChange() && wording.MessageName(e.Message) == f.message })
}

// isLookup reports whether a request only reads data that the message does not change. The advice may quote it as a possible check.
func (f *evidenceFinder) isLookup(e *messagelog.Step) bool {
	return !e.IsChange() && e.Table() == "" && !touchesAny(e, f.changes())
}

func ofDelivery(events []*messagelog.Step, id messagelog.DeliveryID) []*messagelog.Step {
	return slices.DeleteFunc(slices.Clone(events), func(e *messagelog.Step) bool { return messagelog.DeliveryOfEvent(e) != id })
}

// brokenSteps returns the effects that failed, and the statements that a fault has hit. The log has such a fault right after its
// statement.
func brokenSteps(story []messagelog.Step) (broken []*messagelog.Step) {
	before := map[int]*messagelog.Step{} // by worker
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
func (f *evidenceFinder) repeatedEffects(l *model.DeliveryLog) []*messagelog.Step {
	changes := f.changes()
	beyond := slices.IndexFunc(l.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.ResultBeyond && wording.MessageName(e.Message) == f.message
	})
	if beyond < 0 {
		return slices.DeleteFunc(changes, func(e *messagelog.Step) bool {
			return !strings.Contains(e.Request(), "effectonce.effects") && !e.HasWord("effectonce_effects") // of m.ApplyTx
		})
	}
	twice := f.where(func(e *messagelog.Step) bool {
		isCopy := func(other *messagelog.Step) bool { return other != e && other.HasSameRequest(*e) }
		return slices.Contains(changes, e) && slices.ContainsFunc(changes, isCopy)
	})
	watch, _, _ := strings.Cut(l.Events[beyond].Detail, ":")
	named := slices.DeleteFunc(slices.Clone(twice), func(e *messagelog.Step) bool { return e.Table() != watch })
	if len(named) > 0 {
		return named
	}
	return twice
}

// passedChecks returns, for each delivery with the effect, the request before it that could have shown the work of another one. The
// later deliveries come first.
func (f *evidenceFinder) passedChecks(effects []*messagelog.Step) (checks []*messagelog.Step) {
	changes := f.changes()
	for i := range slices.Backward(f.story) {
		effect := &f.story[i]
		if wording.MessageName(effect.Message) != f.message {
			continue
		}
		if !effect.IsEffect && !slices.Contains(effects, effect) {
			continue
		}
		reads := f.where(func(e *messagelog.Step) bool {
			if messagelog.DeliveryOfEvent(e) != messagelog.DeliveryOfEvent(effect) || e.At > effect.At {
				return false
			}
			mayCheck := !e.IsChange() || isGuarded(e)
			return mayCheck && touchesAny(e, changes)
		})
		if len(reads) == 0 {
			continue
		}
		check := slices.IndexFunc(reads, func(e *messagelog.Step) bool { return e.FoundNothing() || isGuarded(e) })
		if check < 0 {
			check = 0 // no read clearly asks for the dedup record
		}
		checks = append(checks, reads[check])
	}
	return checks
}

// causesOfLoss returns the steps that lost the message. The responsible delivery has ignored an error, or has met the data of
// another one, or has left its writes uncommitted.
func (f *evidenceFinder) causesOfLoss(broken []*messagelog.Step) []*messagelog.Step {
	id, found := f.responsibleForLoss()
	if !found {
		return f.relayRequests()
	}
	if ignored := ofDelivery(broken, id); len(ignored) > 0 {
		return ignored
	}
	undone := f.where(func(e *messagelog.Step) bool {
		return messagelog.DeliveryOfEvent(e) == id && e.Fate == model.RolledBack
	})
	return append(undone, f.changesSeenBy(id)...)
}

// responsibleForLoss returns the message's last job, or else the first delivery that has acknowledged it.
func (f *evidenceFinder) responsibleForLoss() (id messagelog.DeliveryID, found bool) {
	isBrokenPoll := func(job messagelog.DeliveryID) bool {
		requests := ofDelivery(f.work, job)
		isWork := func(e *messagelog.Step) bool { return !IsBrokenWait(e) }
		return len(requests) > 0 && !slices.ContainsFunc(requests, isWork)
	}
	jobs := slices.DeleteFunc(f.deliveriesWith(model.JobBegins), isBrokenPoll)
	if len(jobs) > 0 {
		return jobs[len(jobs)-1], true
	}
	if acknowledged := f.deliveriesWith(model.Acknowledged); len(acknowledged) > 0 {
		return acknowledged[0], true
	}
	return messagelog.DeliveryID{}, false
}

// relayRequests returns the requests with which a relay works on the data that the event's writer has changed: its changes, the latest
// first, or else its reads. Such requests name no event, and the log has each of them only once.
func (f *evidenceFinder) relayRequests() []*messagelog.Step {
	written := f.changes()
	isOfRelay := func(e *messagelog.Step) bool { return e.Message == 0 && touchesAny(e, written) }
	changes := f.where(func(e *messagelog.Step) bool { return isOfRelay(e) && e.IsChange() })
	if len(changes) == 0 {
		return f.where(isOfRelay)
	}
	slices.Reverse(changes)
	return changes
}

// causesOfRefusal looks at the last delivery that has failed. If it has met no data of another one, its last request has decided.
func (f *evidenceFinder) causesOfRefusal() []*messagelog.Step {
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
func (f *evidenceFinder) deliveriesWith(what model.DeliveryStep) (ids []messagelog.DeliveryID) {
	for i := range f.story {
		e := &f.story[i]
		if e.What == what && wording.MessageName(e.Message) == f.message {
			ids = append(ids, messagelog.DeliveryOfEvent(e))
		}
	}
	return ids
}

// changesSeenBy returns the earlier changes of other deliveries that this delivery has read, the latest first. The reads follow.
func (f *evidenceFinder) changesSeenBy(id messagelog.DeliveryID) []*messagelog.Step {
	sees := func(read, change *messagelog.Step) bool {
		isEarlierOfOther := messagelog.DeliveryOfEvent(change) != id && change.At <= read.At
		return isEarlierOfOther && change.IsChange() && touches(read, change)
	}
	reads := slices.DeleteFunc(ofDelivery(f.work, id), (*messagelog.Step).IsChange)
	changes := f.where(func(change *messagelog.Step) bool {
		return slices.ContainsFunc(reads, func(read *messagelog.Step) bool { return sees(read, change) })
	})
	reads = slices.DeleteFunc(reads, func(read *messagelog.Step) bool {
		return !slices.ContainsFunc(changes, func(change *messagelog.Step) bool { return sees(read, change) })
	})
	slices.Reverse(changes)
	return append(changes, reads...)
}

// isGuarded reports whether a write depends on a record that may exist.
func isGuarded(e *messagelog.Step) bool {
	return e.HasAnyWord("CONFLICT", "IGNORE", "DUPLICATE", "NX", "SETNX", "HSETNX")
}

func touchesAny(e *messagelog.Step, changes []*messagelog.Step) bool {
	return slices.ContainsFunc(changes, func(change *messagelog.Step) bool { return touches(e, change) })
}

// touches reports whether a request names the table or a key of a change.
func touches(e *messagelog.Step, change *messagelog.Step) bool {
	if change.IsSQL() {
		return change.Table() != "" && e.HasWord(change.Table())
	}
	theirs := redisKeys(change)
	return slices.ContainsFunc(redisKeys(e), func(key string) bool { return slices.Contains(theirs, key) })
}

func redisKeys(e *messagelog.Step) (keys []string) {
	for command := range strings.SplitSeq(e.Request(), "; ") {
		_, words := messagelog.RedisCommand(command)
		keys = append(keys, slices.DeleteFunc(words, isOptionOrValue)...)
	}
	return keys
}

// IsBrokenWait reports whether a blocking command of Redis has ended without an answer.
func IsBrokenWait(e *messagelog.Step) bool {
	return e.Reply() == "no reply" && blocksRedis.MatchString(e.Request())
}

var blocksRedis = regexp.MustCompile(`^(B[LRZ]M?(POP|MOVE)|XREAD.* BLOCK )`)

func isOneOf[T comparable](value T, options ...T) bool { return slices.Contains(options, value) }
