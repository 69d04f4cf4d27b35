package checker

import (
	"github.com/effectonce/effectonce/checker/report"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Report is the result for one history or for a whole run. See [report.Report].
type Report = report.Report

// Evidence has a violation other than a report's own. See [report.Evidence].
type Evidence = report.Evidence

// Verdict is the result of judging. See [report.Verdict].
type Verdict = report.Verdict

// Reason is one violated invariant, with the message and the operations that show it. See [report.Reason].
type Reason = report.Reason

// UncheckedInvariant is one invariant that was not checked. See [report.UncheckedInvariant].
type UncheckedInvariant = report.UncheckedInvariant

// Waiver is an invariant that the store is allowed to violate. See [report.Waiver].
type Waiver = report.Waiver

// Counts says how much a run did. See [report.Counts].
type Counts = report.Counts

// Effects counts messages by how often their effect was written: never, once, or more than once. See [report.Effects].
type Effects = report.Effects

// Bound limits how frequent violations can be. See [report.Bound].
type Bound = report.Bound

// Statement is one request of a store's call with its reply, or something that happened to the request. See [report.Statement].
type Statement = report.Statement

// FaultPlace is one combination that a fault can hit: an operation, the state of its record, the fault, and the request that it
// breaks. See [report.FaultPlace].
type FaultPlace = report.FaultPlace

// Coverage says how many of the possible places for this store a run has reached. See [report.Coverage].
type Coverage = report.Coverage

// CoverageRow says how many faults have hit one operation on a record in one state. See [report.CoverageRow].
type CoverageRow = report.CoverageRow

// Symptom is the kind of answer that showed a violation. See [report.Symptom].
type Symptom = report.Symptom

// MatrixCell is one cell of the guarantee matrix. See [report.MatrixCell].
type MatrixCell = report.MatrixCell

// Matrix is the guarantee matrix of one store. See [report.Matrix].
type Matrix = report.Matrix

// Completeness says whether a pass has done the least work: the minimum coverage that its kind of test requires. See
// [report.Completeness].
type Completeness = report.Completeness

// Scope describes the tested code and its server. See [report.Scope].
type Scope = report.Scope

// Shortfall is a part of the least work that a run has not done. See [report.Shortfall].
type Shortfall = report.Shortfall

// Finding is one failure of a run that goes on past its failures. See [report.Finding].
type Finding = report.Finding

// AcceptedRisk is a risk that the test accepts, with what the run saw of it. See [report.AcceptedRisk].
type AcceptedRisk = report.AcceptedRisk

// Lockstep says how often two workers were inside a store in the test's process at the same moment, for the same record. See
// [report.Lockstep].
type Lockstep = report.Lockstep

// Note is a sentence of a running test with its kind. See [report.Note].
type Note = report.Note

// NoteKind tells sentences apart, whatever their words are. See [report.NoteKind].
type NoteKind = report.NoteKind

// Overtakings counts the races between one call of a store and a rival that makes up to four whole calls meanwhile. See
// [report.Overtakings].
type Overtakings = report.Overtakings

// Search says which orders of two workers' requests a run has enumerated. See [report.Search].
type Search = report.Search

// SearchBound limits a schedule. See [report.SearchBound].
type SearchBound = report.SearchBound

// Table says for each cause what became of the effect. See [report.Table].
type Table = report.Table

// Row is one line of a [Table]. See [report.Row].
type Row = report.Row

// Withdrawn is a violation that a delivery log shows, but that may have a cause outside the code under test. See [report.Withdrawn].
type Withdrawn = report.Withdrawn

// ToldEvent is an event of a log, in a few words. See [report.ToldEvent].
type ToldEvent = report.ToldEvent

// The verdicts.
const (
	Pass         = report.Pass
	Violated     = report.Violated
	Undecided    = report.Undecided
	Inconclusive = report.Inconclusive
)

// Schema is the version of the JSON format of [Report].
const Schema = report.Schema

// The symptoms.
const (
	AcceptedCompletion = report.AcceptedCompletion
	GrantedClaim       = report.GrantedClaim
	ReadRecord         = report.ReadRecord
)

// EnoughMessages is how many messages a cell needs to say "exactly once".
const EnoughMessages = report.EnoughMessages

// RepeatsAccepted is in [report.Report.Facts] if the effects of a consume loop may happen twice.
const RepeatsAccepted = report.RepeatsAccepted

// OrderPerKey is in [report.Report.Facts] if the test of a relay has checked the order of the events.
const OrderPerKey = report.OrderPerKey

// The values of Completeness. In a report of an older release it is empty.
const (
	Complete = report.Complete
	Partial  = report.Partial
)

// EnoughOverlaps is how often each pair of calls has to overlap for a complete pass.
const EnoughOverlaps = report.EnoughOverlaps

// WorkMissing is the kind of a shortfall that more time, or more tiers, would remove.
const WorkMissing = report.WorkMissing

// ResultsWatched is in [report.Report.Facts] if the effects were read from the team's own data.
const ResultsWatched = report.ResultsWatched

// The results of a [Row] without a harm.
const (
	RowOnce        = report.RowOnce
	RowAtLeastOnce = report.RowAtLeastOnce
	RowPartial     = report.RowPartial
	RowNotTried    = report.RowNotTried
)

// WaiversOf returns the waivers of a contract in the form of a report.
func WaiversOf(c model.Contract) []Waiver {
	return report.WaiversOf(c)
}

// BoundOf computes the bound for n plans without a violation.
func BoundOf(what string, n int) Bound {
	return report.BoundOf(what, n)
}

// LeadsToTwoOwners reports whether a violation can make two workers process the same message.
func LeadsToTwoOwners(id model.InvariantID) bool {
	return report.LeadsToTwoOwners(id)
}

// PrintHashes writes [report.Report.PlanHashes] as the content of a file.
func PrintHashes(hashes []uint64) string {
	return report.PrintHashes(hashes)
}

// ParseHashes reads what PrintHashes has written.
func ParseHashes(text []byte) ([]uint64, error) {
	return report.ParseHashes(text)
}

// TellDeliveries says in a few words what each event of a log is. An event without a text says nothing that a reader needs.
func TellDeliveries(l *deliverylog.Log) []ToldEvent {
	return report.TellDeliveries(l)
}

// TellStory returns the events that show why a message has a violation, each with a text. Equal retries are folded into one event,
// which has Folds.
func TellStory(l *deliverylog.Log, reason *Reason) []ToldEvent {
	return report.TellStory(l, reason)
}
