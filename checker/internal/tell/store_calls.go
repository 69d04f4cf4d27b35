package tell

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// callWords says what a store's call was asked, and what it answered. It leaves out each argument that makes no difference to the
// shown calls. The history and the page have them all.
type callWords struct {
	h           *history.History
	contract    model.Contract // with its defaults
	calls       []*history.Operation
	wrongFields []string
}

func newCallWords(h *history.History, calls []*history.Operation, wrongFields []string) callWords {
	return callWords{h: h, contract: h.Contract.WithDefaults(), calls: calls, wrongFields: wrongFields}
}

// method names the function of the store that a call of this kind runs.
func (w callWords) method(kind model.Kind) string {
	switch kind {
	case model.Begin, model.BeginAs:
		if w.contract.ClaimIsMark {
			return "Mark"
		}
		return "Begin"
	case model.CompleteClaim, model.CommitEffect, model.CompleteResult:
		return "Complete"
	case model.ApplyOnce:
		return "ApplyOnce"
	case model.External:
		return "Effect"
	}
	return strings.ToUpper(string(kind[:1])) + string(kind[1:])
}

func (w callWords) name(o *history.Operation) string {
	return fmt.Sprintf("#%d %s", o.ID, w.method(o.Kind))
}

// withMethodNames turns the history's "complete-claim #3 by w1" into "Complete #3".
func (w callWords) withMethodNames(sentence string) string {
	var pairs []string
	for _, o := range slices.Backward(w.calls) { // #12 has to come before #1
		name := fmt.Sprintf("%s #%d", w.method(o.Kind), o.ID)
		inHistory := fmt.Sprintf("%s #%d", o.Kind, o.ID)
		pairs = append(pairs, fmt.Sprintf("%s by w%d", inHistory, o.Worker), name, inHistory, name)
	}
	return strings.NewReplacer(pairs...).Replace(sentence)
}

func plain(text string) string { return wording.Plain(wording.Quote(text)) }

func (w callWords) call(o *history.Operation) string {
	if o.Kind == model.ServerCrash {
		return fmt.Sprintf("#%d the server crashes", o.ID)
	}
	words := slices.Concat([]string{w.name(o)}, w.subject(o), w.arguments(o))
	text := strings.Join(words, " ") + ": " + w.answer(o)
	if o.Applied {
		text += ", but the server has executed it"
	}
	if o.Unseen {
		text += ", but the worker misses this answer"
	}
	return text
}

// subject names the message and the claim of a call, if there is a choice.
func (w callWords) subject(o *history.Operation) (words []string) {
	hasOtherKey := func(other *history.Operation) bool { return other.Kind.Keyed() && other.Key != o.Key }
	if o.Kind.Keyed() && slices.ContainsFunc(w.calls, hasOtherKey) {
		words = append(words, "of "+wording.ShortKey(o.Key))
	}
	isOtherClaim := func(other *history.Operation) bool { return other.Granted() && other.ID != o.Claim }
	if o.Claim > 0 && slices.ContainsFunc(w.calls, isOtherClaim) {
		words = append(words, fmt.Sprintf("with the claim of #%d", o.Claim))
	}
	return words
}

const (
	longestUsualResult = 1 << 10
	shownOfResult      = 16 // bytes of each end of a long one
)

func (w callWords) arguments(o *history.Operation) (words []string) {
	switch {
	case o.Kind == model.Prune:
		words = append(words, fmt.Sprintf("of what was DONE before %v", w.offset(o.Before)))
	case o.Kind == model.Extend:
		words = append(words, "by "+shortDuration(o.Lease))
	case o.Kind == model.Release && !w.contract.ReleasesAtOnce:
		words = append(words, fmt.Sprintf("from %v on", w.offset(o.VisibleAt)))
	}
	if o.Nonce != "" {
		words = append(words, "as "+plain(o.Nonce))
	}
	if o.Guard != "" {
		words = append(words, "with the guard "+plain(string(o.Guard)))
	}
	if o.Effect.ID != "" && o.Effect.Amount <= 0 { // some stores take it for no effect
		words = append(words, fmt.Sprint("with the amount ", o.Effect.Amount))
	}
	if o.Kind == model.Bury || (o.Kind == model.Release && slices.Contains(w.wrongFields, "reason")) {
		words = append(words, "with the reason "+plain(o.Reason))
	}
	if o.Payload > 1 {
		words = append(words, "with another payload")
	}
	isUnusual := o.Result == "" || len(o.Result) > longestUsualResult // such a result may be why the plan fails
	hasResult := o.HasResult || o.Kind == model.CompleteResult
	if hasResult && (isUnusual || slices.Contains(w.wrongFields, "result")) {
		words = append(words, "with the result "+plain(wording.ShortTo(o.Result, shownOfResult)))
	}
	return words
}

func (w callWords) answer(o *history.Operation) string {
	a := &o.Answer
	switch {
	case o.Return == 0:
		return "does not return"
	case a.Outcome != model.OK:
		return errorInWords(a)
	case o.Granted() && (w.contract.ClaimIsMark || w.contract.NoLease):
		return "granted"
	case o.Granted():
		return "granted for " + shortDuration(o.Lease)
	case o.Kind.Claims():
		return refusalInWords(a.State)
	case o.Kind == model.Deliver:
		return a.DeliveryResult.String()
	case o.Kind == model.ApplyOnce && a.Yes:
		return "applied"
	case o.Kind == model.ApplyOnce:
		return "duplicate"
	case o.Kind == model.Prune && !w.contract.NoCount:
		return fmt.Sprint("removed ", a.Count)
	case o.Kind == model.Lookup && a.Yes:
		return "found " + plain(cmp.Or(string(a.State), "it"))
	case o.Kind == model.Lookup:
		return "found nothing"
	}
	return "ok"
}

func errorInWords(a *history.Answer) string {
	switch {
	case a.Refusal == history.Fenced:
		return "refused as stale"
	case a.Error != "":
		return `error "` + wording.Short(wording.Escaped(a.Error)) + `"`
	}
	return "error: " + strings.ReplaceAll(string(a.Refusal), "-", " ")
}

func refusalInWords(state model.State) string {
	switch state {
	case model.Absent:
		return "refused"
	case model.Processing:
		return "refused as busy"
	}
	return "refused as " + plain(string(state))
}

// overlaps names the later calls that began while this one could still take effect.
func overlaps(o *history.Operation, later []*history.Operation) string {
	end := cmp.Or(o.End(), math.MaxInt64) // an operation without an end may take effect at any time
	count := 0
	for count < len(later) && later[count].Call <= end {
		count++
	}
	if count == 0 {
		return ""
	}
	verb := "overlaps"
	if !o.Known() {
		verb = "may still take effect during"
	}
	first, last := later[0].ID, later[count-1].ID
	switch count {
	case 1:
		return fmt.Sprintf(" (%s #%d)", verb, first)
	case 2:
		return fmt.Sprintf(" (%s #%d and #%d)", verb, first, last)
	}
	return fmt.Sprintf(" (%s #%d to #%d)", verb, first, last)
}

// faultInWords relies on the names of faults being plain, as "reply-lost" is.
func faultInWords(f *history.Fault) string {
	name := strings.ReplaceAll(plain(f.Name), "-", " ")
	if when, isCrash := strings.CutPrefix(name, "crash "); isCrash {
		name = "crashes " + when + " its next call"
	}
	text := fmt.Sprintf("fault %d: %s", f.ID, name)
	if f.Detail != "" {
		text += " (" + wording.Short(wording.Escaped(f.Detail)) + ")"
	}
	return text
}

// time returns when a call began, by the clock that decides about leases.
func (w callWords) time(o *history.Operation) string {
	called := cmp.Or(o.CalledAt, o.Now)
	if called == model.NoInstant {
		return ""
	}
	return shortDuration(w.offset(called))
}

// shortDuration writes 1m0s as 1m.
func shortDuration(d time.Duration) string {
	text := strings.Replace(d.String(), "m0s", "m", 1)
	return strings.Replace(text, "h0m", "h", 1)
}

// offset drops the digits that are chance on the server's clock. On the caller's clock the plan has chosen each instant, and
// one nanosecond can be the point of it.
func (w callWords) offset(i model.Instant) time.Duration {
	offset := w.h.Offset(i)
	switch {
	case w.contract.Clock != model.ServerClock:
		return offset
	case offset.Abs() < 10*time.Second:
		return offset.Round(time.Millisecond)
	}
	return offset.Round(100 * time.Millisecond)
}
