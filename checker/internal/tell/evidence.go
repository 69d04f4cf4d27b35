package tell

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// markEvidence marks the steps that a verdict rests on: those that its text quotes or blames, those that made an effect twice, and
// those that a fault has hit.
func markEvidence(story []messagelog.Step, l *deliverylog.Log, reason *Violation) {
	var repeated []messagelog.Step
	if reason.Invariant == model.AtMostOneEffect {
		repeated = repeatedWrites(story, l, reason.MessageID)
	}
	for i := range story {
		e := &story[i]
		isQuoted := e.IsRequest() && strings.Contains(reason.Shows, e.QuotedRequest())
		isRepeated := isChangeFor(e, reason.MessageID) && slices.ContainsFunc(repeated, e.HasSameRequest)
		isBlamed := e.IsWrong || reason.pointsAt(e)
		e.IsEvidence = isQuoted || isRepeated || isBlamed
	}
	for _, e := range brokenSteps(story) {
		e.IsEvidence = true
	}
}

func isChangeFor(e *messagelog.Step, message string) bool {
	return e.IsChange() && wording.MessageName(e.Message) == message
}

// brokenSteps returns the effects that failed, and the statements that a fault has hit. The log has such a fault right after its
// statement.
func brokenSteps(story []messagelog.Step) (broken []*messagelog.Step) {
	before := map[int]*messagelog.Step{} // by worker
	for i := range story {
		e := &story[i]
		switch e.What {
		case deliverylog.Statement:
			before[e.Worker] = e
		case deliverylog.EffectFails, deliverylog.EffectPanics:
			if e.Source != "" {
				broken = append(broken, e)
			}
		case deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.ServerError:
			if hit := before[e.Worker]; hit != nil && e.Detail != deliverylog.ProviderUnavailable {
				broken = append(broken, hit)
			}
			delete(before, e.Worker)
		}
	}
	return broken
}

// repeatedWrites returns the statements that have made the effect; none if it lies outside the database.
//
// The log does not tell which statements change watched data. So each change counts that was kept twice, unless some of those
// write the table after which the watch is named.
func repeatedWrites(story []messagelog.Step, l *deliverylog.Log, message string) []messagelog.Step {
	changes := slices.DeleteFunc(slices.Clone(story), func(e messagelog.Step) bool { return !isChangeFor(&e, message) })
	beyond := slices.IndexFunc(l.Events, func(e deliverylog.Event) bool {
		return e.What == deliverylog.ResultBeyond && wording.MessageName(e.Message) == message
	})
	if beyond < 0 {
		return slices.DeleteFunc(changes, func(e messagelog.Step) bool { return !writesKitsEffect(e.Request()) })
	}
	var twice []messagelog.Step
	for i, e := range changes {
		if slices.ContainsFunc(changes[:i], e.HasSameRequest) {
			twice = append(twice, e)
		}
	}
	watch, _, _ := strings.Cut(l.Events[beyond].Detail, ":")
	named := slices.DeleteFunc(slices.Clone(twice), func(e messagelog.Step) bool { return e.Table() != watch })
	if len(named) > 0 {
		return named
	}
	return twice
}

func isOneOf[T comparable](value T, options ...T) bool { return slices.Contains(options, value) }
