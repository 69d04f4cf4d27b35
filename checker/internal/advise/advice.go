package advise

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file has what the rules share. A rule gives a remedy only if the log rules out every cause that the remedy
// would not fix. It names a line of code only if the cause lies there, because a wrong hint costs more than none.

// Advice is what the steps of a failure show, and the remedy that follows from that. Each may be empty.
type Advice struct {
	Facts, Remedy string
	Line          string // of the user's code that is at fault
	isGeneral     bool   // the remedy is only a link
	needsRecipe   bool
}

// Shows returns advice that has only facts.
func Shows(format string, args ...any) Advice { return Advice{Facts: fmt.Sprintf(format, args...)} }

// Remedy returns advice that has only a remedy.
func Remedy(text string) Advice { return Advice{Remedy: text} }

// So adds the remedy that follows from the facts.
func (a Advice) So(remedy string) Advice {
	a.Remedy = remedy
	a.needsRecipe = false
	return a
}

// withSafeClaim ends a remedy that introduces a claim. The report then adds the whole recipe, once.
func (a Advice) withSafeClaim() Advice {
	a.Remedy += " For work outside your database, use a safe claim."
	a.needsRecipe = true
	return a
}

// At blames the line of a step. The zero step has none. A request without an owner may be about another message, so advice that
// rests on it is void.
func (a Advice) At(guilty messagelog.Step) Advice {
	if guilty.IsUnowned {
		return Advice{}
	}
	a.Line = guilty.Source
	return a
}

// And adds a fact.
func (a Advice) And(fact string) Advice {
	a.Facts = strings.TrimSpace(a.Facts + " " + fact)
	return a
}

// trace adds the questions of the advice to a delivery's trace.
type trace struct{ messagelog.Trace }

// tracesOf lists the deliveries of a message in the order in which they began.
func tracesOf(m *messagelog.Message) (traces []trace) {
	for _, t := range m.Traces() {
		traces = append(traces, trace{t})
	}
	return traces
}

// traceOf returns the trace of a delivery, which must be in the list.
func traceOf(traces []trace, d *messagelog.Delivery) trace {
	return traces[slices.IndexFunc(traces, func(t trace) bool { return t.Delivery == d })]
}

func (t trace) message() int { return t.Events[0].Message }

func (t trace) changedData() bool { return t.Changes(0, messagelog.Never) != nil }

func (t trace) madeEffect() bool {
	return t.Has(deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten)
}

// failure returns the last fault that the delivery met as an error before it returned, unless a retry made up for it.
func (t trace) failure() (deliverylog.Event, bool) {
	for _, e := range slices.Backward(t.Events) {
		switch e.What {
		case deliverylog.Retried:
			return e, false
		case deliverylog.EffectFails, deliverylog.EffectPanics, deliverylog.ServerError, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply,
			deliverylog.NetworkBroken, deliverylog.ContextEnded:
			if e.At <= t.Returned {
				return e, true
			}
		}
	}
	return deliverylog.Event{}, false
}

// failedAt returns when the delivery failed or crashed, or never if it did neither.
func (t trace) failedAt() time.Duration {
	if e, failed := t.failure(); failed {
		return e.At
	}
	if e, crashed := t.Last(deliverylog.WorkerCrashed); crashed && e.At <= t.Returned && e.Detail != deliverylog.EndOfTest {
		return e.At
	}
	return messagelog.Never
}

// isClean reports whether the kit has broken nothing in the delivery. A pause does not count.
func (t trace) isClean() bool { return t.failedAt() == messagelog.Never && !t.Has(deliverylog.Retried) }

// triedAgain reports whether a request after this time repeats one from before it.
func (t trace) triedAgain(after time.Duration) bool {
	requests := t.Requests()
	for _, again := range requests {
		isOriginal := func(e messagelog.Step) bool { return e.At <= after && e.HasSameRequest(again) }
		if again.At > after && slices.ContainsFunc(requests, isOriginal) {
			return true
		}
	}
	return false
}

// strayWrite returns a write that another connection committed while the delivery's transaction did not commit.
func (t trace) strayWrite() (messagelog.Step, bool) {
	for _, e := range t.Steps {
		isCommit := func(end messagelog.Step) bool { return end.Transaction == e.Outside && end.Writes == deliverylog.Kept }
		if e.Outside > 0 && !slices.ContainsFunc(t.Steps, isCommit) {
			return e, true
		}
	}
	return messagelog.Step{}, false
}

// mentionsTableOf reports whether a request of the delivery names the table of a write.
func (t trace) mentionsTableOf(write messagelog.Step) bool {
	return slices.ContainsFunc(t.Requests(), func(e messagelog.Step) bool { return e.HasWord(write.Table()) })
}

func isOneOf[T comparable](value T, options ...T) bool { return slices.Contains(options, value) }

func strayAdvice(e messagelog.Step) Advice {
	return Shows("%s went over another connection than the transaction, so it was kept although the transaction did not commit.",
		e.QuotedRequest()).
		So("Send that statement through the transaction, and not through the pool.").At(e)
}

func groupBy[T any, K comparable](items []T, keyOf func(T) K) map[K][]T {
	groups := map[K][]T{}
	for _, item := range items {
		key := keyOf(item)
		groups[key] = append(groups[key], item)
	}
	return groups
}
