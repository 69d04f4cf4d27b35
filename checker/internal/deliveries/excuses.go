package deliveries

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// excuse says when a fact in a delivery log keeps a violation from counting.
type excuse struct {
	fact      deliverylog.Step
	condition func(*messagelog.Facts) bool // must hold, too; nil if the fact is enough
	covers    violations
	result    excused
	// In text, {seen} is the violation's sentence, {detail} is that of the fact, and {entry} is "handler" or "loop".
	text string
}

// violations is the kind of violation that an excuse covers.
type violations int

const (
	ofEffect    violations = iota // lost or doubled
	notOfEffect                   // such as stuck
	notDoubled                    // all but a doubled effect
	proved                        // see [deliverylog.Log.CanProve]
	restsOnWait                   // all that are not proved
	anyViolation
)

// excused is what a report says in place of a violation.
type excused int

const (
	notChecked excused = iota // the pass may be complete
	partialPass
	inconclusive
)

// excusesOfMessage cover the violation of one message. Its other guarantees and the other messages are still judged.
func excusesOfMessage() []excuse {
	lostRows := func(f *messagelog.Facts) bool { return f.Details[deliverylog.ServerLostData] != "" }
	return []excuse{
		{deliverylog.ServerLostData, lostRows, ofEffect, partialPass,
			"{seen} The server lost committed rows in its crash: is a table UNLOGGED or in memory, or synchronous_commit off?"},
		{deliverylog.ServerLostData, nil, ofEffect, notChecked,
			"exactly once across a server crash: the server lost data that it had confirmed, so an effect was {WRONG}; " +
				"that is its persistence setting, and no bug of the {entry}"},
		{deliverylog.ServerDataUnseen, nil, ofEffect, partialPass,
			"{seen} That did not happen when only the connections ended, and the kit cannot read this server's data: " +
				"is its persistence on?"},
		{deliverylog.SharesMemory, logHas(deliverylog.EffectPanics), notOfEffect, notChecked,
			"that a message ends after a panic, because the workers share memory that would end with their process"},
		{deliverylog.ManyRefusals, nil, notOfEffect, notChecked, "that a message ends after many refusals, because the code has given it up"},
	}
}

// excusesOfRun cover the worst violation of a log. The others may follow from that one.
func excusesOfRun() []excuse {
	return []excuse{
		{deliverylog.CommitUnknown, nil, anyViolation, notChecked,
			"a plan in which a slow writer gave up its commit, because the kit cannot tell whether that event exists"},
		{deliverylog.BeyondDeclared, nil, notDoubled, partialPass, "{seen} {detail}"},
		{deliverylog.TimeUnmoved, logHas(deliverylog.DataAged), proved, partialPass,
			"an effect was {wrong} on aged data. That proves nothing, because your code reads a time that stayed: {detail}"},
		{deliverylog.LeaseAged, nil, restsOnWait, inconclusive,
			"{seen} But the kit aged the data instead of waiting for {detail}, which proves no stuck message; " +
				"use scenarios.Lease in the test"},
		{deliverylog.LeaseUnknown, logHas(deliverylog.JobOverdue), restsOnWait, partialPass,
			"a job was not done after a fault. That proves nothing, because its lease may be longer, and {detail}"},
		{deliverylog.LeaseUnknown, nil, restsOnWait, inconclusive,
			"{seen} But the lease may be longer than the kit has waited, and {detail}, or declare it with HandlerLease"},
		{deliverylog.LeaseLonger, logHas(deliverylog.LoopStarted), restsOnWait, inconclusive,
			"{seen} But the message ended once the data was {detail} older, so a claim outlasts the recovery time; " +
				"use scenarios.Lease in the test, or raise RecoversWithin"},
		{deliverylog.LeaseLonger, nil, restsOnWait, inconclusive,
			"{seen} But it handled the message after {detail}, so its lease is longer than the test assumes; " +
				"use scenarios.Lease for it in the test, or tell the kit with the option scenarios.HandlerLease"},
		{deliverylog.EndedInRerun, nil, restsOnWait, inconclusive,
			"{seen} But the same plan passed after that, so this machine may be too busy for a deadline in the handler; " +
				"run fewer tests at once, for example with go test -p 1"},
	}
}

func logHas(step deliverylog.Step) func(*messagelog.Facts) bool {
	return func(f *messagelog.Facts) bool { return f.Has(step) }
}

func (v violations) include(f *Violation) bool {
	isOfEffect := f.Invariant == model.NoLostEffect || f.Invariant == model.AtMostOneEffect
	switch v {
	case ofEffect:
		return isOfEffect
	case notOfEffect:
		return !isOfEffect
	case notDoubled:
		return f.Invariant != model.AtMostOneEffect
	case proved:
		return f.Log.CanProve(f.Invariant)
	case restsOnWait:
		return !f.Log.CanProve(f.Invariant)
	}
	return true
}

// excuses reports whether a row of the table covers a finding. The report then says what is left open, and keeps the log.
func (r *judgement) excuses(table []excuse, facts *messagelog.Facts, found *Violation) bool {
	for _, e := range table {
		if !e.applies(facts, found) {
			continue
		}
		text := func() string { return e.tell(r.reasonOf(found), facts.Details[e.fact], r.Scenario) }
		switch {
		case e.result == notChecked && r.Gaps == nil:
			r.Gaps = []string{text()}
		case e.result == partialPass && r.Doubts == nil:
			r.setDoubt(checker.NoteKind(e.fact), text())
		case e.result == inconclusive:
			r.Verdict = checker.Inconclusive
			r.Limit = text()
		}
		if r.Withdrawn == nil {
			r.Withdrawn = []checker.Withdrawn{{Reason: r.reasonOf(found), History: found.Log.Print(), IsSettled: e.result == notChecked}}
		}
		return true
	}
	return false
}

func (e excuse) applies(facts *messagelog.Facts, found *Violation) bool {
	if !facts.Has(e.fact) {
		return false
	}
	if e.condition != nil && !e.condition(facts) {
		return false
	}
	return e.covers.include(found)
}

// tell fills in the placeholders of the excuse's text.
func (e excuse) tell(seen checker.Reason, detail, entry string) string {
	wrong := "wrong"
	switch seen.Invariant {
	case model.AtMostOneEffect:
		wrong = "doubled"
	case model.NoLostEffect:
		wrong = "lost"
	}
	return strings.NewReplacer(
		"{seen}", seen.Sentence, "{detail}", wording.Printable(detail), "{entry}", entry,
		"{WRONG}", seen.Wrong, "{wrong}", wrong,
	).Replace(e.text)
}

// setDoubt is for the report of one log, which has at most one doubt.
func (r *judgement) setDoubt(kind checker.NoteKind, doubt string) {
	r.Doubts = []string{doubt}
	r.Notes = append(slices.Clip(r.Notes), checker.Note{Kind: kind, Text: doubt})
}
