// Package note has the kinds of a test's sentences, and their remedies. Each doubt has a kind, so that code and tests can tell
// doubts apart whatever their words are.
package note

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
)

// Kind is given where a sentence is made.
type Kind = checker.NoteKind

// These kinds say where the result of a test shows a sentence.
const (
	Cause       Kind = "cause"        // why work is missing; the result begins with it
	Probed      Kind = "probed"       // what a probe has seen, if that makes the pass partial; the result begins with it
	Demanded    Kind = "demanded"     // the run is inconclusive only because its pass is partial
	OneProcess  Kind = "one process"  // a violation does not happen if all workers share one process
	PanicEnds   Kind = "panic ends"   // a violation does not happen if a panic ends the process
	Untested    Kind = "untested"     // a gap that narrows what a pass seems to prove
	Caveat      Kind = "caveat"       // an observation that does so
	Choice      Kind = "choice"       // what the code does on purpose; a failure shows it, too
	Measured    Kind = "measured"     // a lease or a dedup window
	Warning     Kind = "warning"      // harm that the kit has measured
	OptionUnset Kind = "option unset" // what an option would check
)

// OwnRemedy is the kind of a reason that says what to do, and is no doubt.
const OwnRemedy Kind = ""

// These kinds make a pass partial, and their sentences say what to do. A doubt of the judge has the fact in its log as its kind.
const (
	AlikeEffects      Kind = "alike effects"
	AlikeMessages     Kind = "alike messages"
	ClientWaits       Kind = "client waits"
	DroppedEffect     Kind = "dropped effect"
	FirstOnlyEffect   Kind = "first-only effect"
	HiddenRefusal     Kind = "hidden refusal"
	HiddenTotal       Kind = "hidden total"
	IncompleteSetUp   Kind = "incomplete set-up"
	Login             Kind = "login"
	LongLease         Kind = "long lease"
	MaskedChange      Kind = "masked change"
	MissingKey        Kind = "missing key"
	NotDurable        Kind = "not durable"
	OmittedPause      Kind = "omitted pause"
	OrderMatters      Kind = "order matters"
	OtherDriver       Kind = "other driver"
	RepeatsCancelOut  Kind = "repeats cancel out"
	SharedClient      Kind = "shared client"
	SharedConnections Kind = "shared connections"
	SharedKey         Kind = "shared key"
	ShortWindow       Kind = "short window"
	SlowSweeper       Kind = "slow sweeper"
	TimeInKey         Kind = "time in a key"
	TimeNotAged       Kind = "time not aged"
	UnnamedRequest    Kind = "unnamed request"
	UnwatchedRow      Kind = "unwatched row"
	UsersAlike        Kind = "users alike"
	WatchedTimePassed Kind = "watched time passed"
)

// These kinds make a pass partial. [Remedy] says what to do about each.
const (
	Deadline          Kind = "deadline"
	ShortBudget       Kind = "short budget"
	ShortWait         Kind = "short wait"
	BusyMachine       Kind = "busy machine"
	OnePlan           Kind = "one plan"
	UnsteadyRequests  Kind = "unsteady requests"
	LockInProcess     Kind = "lock in the process"
	BackgroundWork    Kind = "background work"
	OtherClient       Kind = "other client"
	Unconfirmed       Kind = "unconfirmed"
	OnlyOnAgedData    Kind = "only on aged data"
	NoAgeing          Kind = "no ageing"
	WatchDrifts       Kind = "watch drifts"
	WatchWithoutOrder Kind = "watch without order"
	SceneNotReached   Kind = "scene not reached"
	ReuseNotTried     Kind = "reuse not tried"
	SharedExpiry      Kind = "shared expiry"
	DeadLetterExpires Kind = "dead letter expires"
	LoopNotSearched   Kind = "loop not searched"
)

// Remedy is empty for any other kind. The remedy of [checker.WorkMissing] depends on the test's settings, so package report has it.
func Remedy(kind Kind) string {
	return map[Kind]string{
		Deadline:         "Raise go test -timeout.",
		ShortBudget:      "Raise Budget.",
		ShortWait:        "Set DeferredWork to the longest time that a job needs.",
		BusyMachine:      "Run fewer tests at once, for example with go test -p 1.",
		OnePlan:          "Unset EFFECTONCE_PLAN to run the whole test.",
		UnsteadyRequests: "Turn off caches and random choices in the test, so that equal deliveries send equal requests.",
		LockInProcess:    "Give each worker its own locks, as separate processes would have.",
		BackgroundWork:   "Let the background work run less often in the test. If it is a sweeper, pass it to Cleanup or Prune instead.",
		OtherClient:      "Let each worker, loop and job use the client that the kit passes to it.",
		Unconfirmed: "Read the steps in report.html, because this may be a rare bug. Then take random choices out of the test, " +
			"and state that outlives a message, such as a global cache or lock.",
		OnlyOnAgedData:    "Use scenarios.Lease as your lease, so that it passes in real time.",
		NoAgeing:          `report.html says why the data cannot be aged, after "leases ended in real time".`,
		WatchDrifts:       "Watch something that does not change with time, such as a count of rows.",
		WatchWithoutOrder: "Announce the effect with Apply or ApplyTx, and move the watches to a second test without InOrder.",
		SceneNotReached:   "Remove the option if your code cannot get into that situation.",
		ReuseNotTried:     "Let both requests reach the endpoint, and keep their difference when you edit them.",
		SharedExpiry:      "Give each record its own TTL.",
		DeadLetterExpires: "Remove the Expiration of a retry from the copy that you park, and keep dead letters for at least a minute.",
		LoopNotSearched:   "Let the loop commit each message at once in the test, or test its handler, too.",
	}[kind]
}

// IsMissingWork reports whether a shortfall only says that the run has done too little. Any other shortfall is an open question.
func IsMissingWork(kind Kind) bool {
	return slices.Contains([]Kind{checker.WorkMissing, ShortBudget, OnePlan, OmittedPause, LoopNotSearched}, kind)
}

// NamesLine reports whether a question ends with the line of the test that answers it.
func NamesLine(kind Kind) bool {
	return slices.Contains([]Kind{AlikeMessages, HiddenRefusal, OtherDriver, SharedClient, SharedConnections, ShortWindow, UnwatchedRow, UsersAlike}, kind)
}

// New returns a sentence with its kind.
func New(kind Kind, text string) checker.Note { return checker.Note{Kind: kind, Text: text} }

// Add gives a sentence of a report its kind, and returns the sentence.
func Add(r *checker.Report, kind Kind, text string) string {
	if n := New(kind, text); !slices.Contains(r.Notes, n) {
		r.Notes = append(slices.Clip(r.Notes), n) // copies of the report share the array
	}
	return text
}

// Doubt adds a doubt to a report, unless the report has it already.
func Doubt(r *checker.Report, kind Kind, text string) {
	Add(r, kind, text)
	if !slices.Contains(r.Doubts, text) {
		r.Doubts = append(slices.Clip(r.Doubts), text)
	}
}

// KindOf returns the kind of a report's sentence. It is empty if the sentence has none.
func KindOf(r *checker.Report, text string) Kind { return r.KindOf(checker.Shortfall{What: text}) }

// Texts returns the sentences of one kind.
func Texts(r *checker.Report, kind Kind) (texts []string) {
	for _, n := range r.Notes {
		if n.Kind == kind {
			texts = append(texts, n.Text)
		}
	}
	return texts
}
