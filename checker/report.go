package checker

import (
	"math"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Verdict is the result of judging. Only Pass counts as passed.
type Verdict string

// The verdicts.
const (
	Pass         Verdict = "pass"
	Violated     Verdict = "violated"
	Undecided    Verdict = "undecided"    // the checker reached a time limit
	Inconclusive Verdict = "inconclusive" // the run did too little to show anything
)

// Schema is the version of the JSON format of [Report].
const Schema = 1

// Report is the result for one history or for a whole run. The command ci/gate reads it as JSON.
type Report struct {
	Schema int    `json:"schema"`
	Store  string `json:"store"`
	// Test is the name of the Go test. It is empty if no test ran.
	Test string `json:"test,omitempty"`
	// Package is the import path of the test or program.
	Package  string  `json:"package,omitempty"`
	Scenario string  `json:"scenario,omitempty"`
	Verdict  Verdict `json:"verdict"`
	// Limit says why the verdict is undecided or inconclusive, and what to change.
	Limit   string   `json:"limit,omitempty"`
	Reasons []Reason `json:"reasons,omitempty"`
	// Findings lists the failures of a run that went on past its first one. Those that nothing explains come first. AfterFindings
	// says what the rest of that run showed, and what it left out.
	Findings      []Finding `json:"findings,omitempty"`
	AfterFindings string    `json:"after_findings,omitempty"`
	// Table says what became of the effect after each cause. The report of a single history has none.
	Table Table `json:"table,omitempty"`
	// Accepted lists the risks that the test accepts.
	Accepted []AcceptedRisk `json:"accepted,omitempty"`
	// Stated lists the lines of the test that turn off a default check.
	Stated []StatedFact `json:"stated,omitempty"`
	// Completeness and Shortfalls are what [Report.Assess] makes of Scope and of the counts below.
	Completeness Completeness `json:"completeness,omitempty"`
	Shortfalls   []Shortfall  `json:"shortfalls,omitempty"`
	Scope        *Scope       `json:"scope,omitempty"`

	// Seconds is how long the run took.
	Seconds float64 `json:"seconds,omitempty"`
	Counts  Counts  `json:"counts"`
	Effects Effects `json:"effects"`
	Bounds  []Bound `json:"bounds,omitempty"`
	// Search says which schedules were enumerated. It is nil if no search ran.
	Search *Search `json:"search,omitempty"`
	// Lockstep stands for the search if the store is in the test's process.
	Lockstep *Lockstep `json:"lockstep,omitempty"`
	// Overtakings follow the search or the lockstep of a store.
	Overtakings *Overtakings `json:"overtakings,omitempty"`
	// RandomPlans counts the distinct ones, by tier.
	RandomPlans map[string]int `json:"random_plans,omitempty"`
	// Reading says how the kit has understood a store: whose clock decides, how a record ends, and who owns a claim.
	Reading string `json:"reading,omitempty"`
	// Observed says what the kit has watched and measured of a handler or a loop, such as its lease.
	Observed []string `json:"observed,omitempty"`
	// HasUnstatedCap says that the store has forgotten a message because of later ones, and that the test states no Cap.
	HasUnstatedCap bool `json:"unstated_cap,omitempty"`
	// HandWritten lists the hand-written plans that passed.
	HandWritten []string `json:"named,omitempty"`
	// NotReached lists the scenes that ran without a violation, but whose log does not show their situation.
	NotReached []string `json:"not_reached,omitempty"`
	// RuledOut names those of them that this code cannot have, each with its reason.
	RuledOut []string `json:"ruled_out,omitempty"`
	// Doubts make a pass partial: a demand of the test that could not be checked, or a violation
	// that something else than the code may have caused.
	Doubts []string `json:"doubts,omitempty"`
	// Notes gives some sentences of a running test their kind.
	Notes []Note `json:"-"`
	// Withdrawn has the steps of violations that were seen and do not count. Doubts, Gaps, Observed or Limit say why.
	Withdrawn []Withdrawn `json:"withdrawn,omitempty"`
	// Reached counts the plans that reached each situation. MissedSituations lists the required situations that no plan reached.
	Reached          map[string]int `json:"reached,omitempty"`
	MissedSituations []string       `json:"missed,omitempty"`
	// Matrix is the guarantee matrix: lost and repeated effects by the way they are written and by class of faults.
	Matrix Matrix `json:"matrix,omitempty"`
	// Toxics counts, for each network fault, the requests that it hit on their way or in their reply. For "down" it also
	// counts the refused connections.
	Toxics map[string]int `json:"toxics,omitempty"`
	// Coverage says which operations the faults hit. It is nil for a store that no fault can hit, and if only
	// the concurrent and the chaos tier ran.
	Coverage *Coverage `json:"coverage,omitempty"`
	// Unchecked lists the invariants that were not checked, because the store lacks an interface or has a waiver.
	Unchecked []UncheckedInvariant `json:"not_promised,omitempty"`
	// Gaps says what else was not checked, and which field of the harness or of the contract is the reason.
	Gaps []string `json:"gaps,omitempty"`
	// Waivers lists the waivers of the contract. Unchecked has them, too.
	Waivers      []Waiver `json:"waivers,omitempty"`
	Facts        []string `json:"facts,omitempty"`
	Capabilities []string `json:"capabilities,omitempty"`
	Missing      []string `json:"missing,omitempty"`

	Seed uint64 `json:"seed"`
	// Shard says which part of a campaign over several machines this is, such as "2/8". Commit is the commit under test.
	Shard  string `json:"shard,omitempty"`
	Commit string `json:"commit,omitempty"`
	// Kit is the version of this module, and Conditions has the build flags and the settings that size a run. Counts are comparable
	// only for the same kit, and speeds only under the same conditions.
	Kit        string `json:"kit,omitempty"`
	Conditions string `json:"conditions,omitempty"`
	// OnlyMissed says that the run is inconclusive only because of MissedSituations. Another shard may have reached them.
	OnlyMissed bool `json:"only_missed,omitempty"`
	// PlanHashes tells the distinct plans of a shard apart from those of other shards. A long run has millions of them, so
	// they are in a file of their own.
	PlanHashes []uint64 `json:"-"`
	// Plan and History are the failing plan and its history as text.
	Plan    string `json:"plan,omitempty"`
	History string `json:"history,omitempty"`
	// Output is the end of what the real processes of the failing plan have printed.
	Output string `json:"output,omitempty"`
	// Also lists further situations in which a handler failed. Only a report without a Table has it.
	Also []string `json:"also,omitempty"`
	// RunAgain is the shell command that runs the plan again.
	RunAgain string `json:"run_again,omitempty"`
	// Replay says how often the plan failed when it ran again, such as "5 of 5".
	Replay string `json:"replay,omitempty"`
	// Kept is the file in the package's testdata that holds the plan, so that each run of the test begins with it.
	Kept  string   `json:"kept,omitempty"`
	Files []string `json:"files,omitempty"`
}

// Reason is one violated invariant, with the message and the operations that show it.
type Reason struct {
	Invariant model.InvariantID `json:"invariant"`
	Statement string            `json:"statement"`
	// Headline begins the failure of a store's test with the harm and its cause, as in "LOST: When a worker crashes, …".
	Headline string `json:"headline,omitempty"`
	// Consumer and MessageID are escaped as in the history, but without quotes, because a key can hold any bytes. Both
	// are empty for a wrong prune count, which concerns all keys.
	Consumer  string `json:"consumer"`
	MessageID string `json:"message_id"`
	// Sentence says what the store answered and why that is wrong. Wrong says it in a few words, for the arrow.
	Sentence string `json:"sentence"`
	Wrong    string `json:"wrong"`
	// Drawn are the parts of Sentence that a picture of the steps says, too. Named lists operations that Sentence refers to, so that
	// the picture has them even if Operations does not.
	Drawn []string `json:"drawn,omitempty"`
	Named []int    `json:"named,omitempty"`
	// Right is an answer that the store could have given instead, as a history prints it. It is empty if none is known.
	Right string `json:"right,omitempty"`
	// WrongOperation is the number of the operation that violated the invariant. If only a later answer shows that, ShownBy
	// is the number of that operation. Operations lists the relevant ones, in order. For a handler or a consume loop,
	// operations are deliveries, in the order in which they began.
	WrongOperation int   `json:"guilty"`
	ShownBy        int   `json:"shown_by,omitempty"`
	Operations     []int `json:"operations"`
	// Effects lists the operations that wrote the message's effect, if it was written more than once.
	Effects []int `json:"effects,omitempty"`
	// Fields names the fields that the wrong answer reported wrongly. It is empty if the store did something wrong, too.
	Fields  []string `json:"fields,omitempty"`
	Symptom Symptom  `json:"symptom,omitempty"`
	// Statements are the requests of the relevant operations of a store, if it has a server and the plan is a stepped one.
	Statements []Statement `json:"statements,omitempty"`
	// Shows states facts of a delivery log that point to the cause, and the limits of the verdict. It may be empty.
	Shows string `json:"shows,omitempty"`
	// Advice is a remedy. It is empty for stores. AdviceIsGeneral says that the log leaves the cause open.
	Advice          string `json:"advice,omitempty"`
	AdviceIsGeneral bool   `json:"advice_is_general,omitempty"`
	// NeedsRecipe says that Advice introduces a claim; see [Report.Recipe].
	NeedsRecipe bool `json:"needs_recipe,omitempty"`
	// Source is the line of the user's code to look at first, such as "billing/charge.go:17". It has sent a statement that the
	// verdict rests on. The path begins at the root of the repository. It may be empty.
	Source string `json:"source,omitempty"`
	// SourceIsGeneral says that the outcome was decided at that line, and that the bug may lie elsewhere.
	SourceIsGeneral bool `json:"source_is_general,omitempty"`
	// Caller is the line of the user's code that has called Source. It is empty if there are several, or if it only plugs the code in.
	Caller string `json:"caller,omitempty"`
	// SourceCode and CallerCode are the texts of those two lines, with secrets masked. They may be empty.
	SourceCode string `json:"source_code,omitempty"`
	CallerCode string `json:"caller_code,omitempty"`
}

// UncheckedInvariant is one invariant that was not checked.
type UncheckedInvariant struct {
	Invariant model.InvariantID `json:"invariant"`
	Why       string            `json:"why"`
	// Broken and Of say that Broken of Of cases went wrong, if this was measured anyway.
	Broken int `json:"broken,omitempty"`
	Of     int `json:"of,omitempty"`
}

// Waiver is an invariant that the store is allowed to violate. The command ci/gate fails unless it allows the waiver
// too.
type Waiver struct {
	Invariant model.InvariantID `json:"invariant"`
	Reason    string            `json:"reason"`
	Until     time.Time         `json:"until,omitzero"`
}

// WaiversOf returns the waivers of a contract in the form of a report.
func WaiversOf(c model.Contract) []Waiver {
	var all []Waiver
	for _, w := range c.Waivers {
		all = append(all, Waiver{Invariant: w.Invariant, Reason: w.Reason, Until: w.Until})
	}
	return all
}

// Counts says how much a run did.
type Counts struct {
	Plans          int `json:"plans"`
	Distinct       int `json:"distinct_plans"`
	Operations     int `json:"operations"`
	Keys           int `json:"keys"`
	Claims         int `json:"claims"`
	Takeovers      int `json:"takeovers"`
	Stale          int `json:"stale_calls"`
	Unknown        int `json:"unknown_outcomes"`
	Unseen         int `json:"unseen_replies"`
	Faults         int `json:"faults"`
	ConcurrentKeys int `json:"keys_by_porcupine"`
	// Overlaps counts the pairs of calls on one key that were open at the same time. See also [Lockstep].
	Overlaps int `json:"overlapped_pairs"`
	// CompletedByOthers counts the calls of Complete by a worker that did not own the claim. The store accepted
	// AcceptedFromOthers of them.
	CompletedByOthers  int `json:"completions_by_key_of_others"`
	AcceptedFromOthers int `json:"completions_by_key_of_others_accepted"`
	// LateRedeliveries counts the redeliveries of handled messages after their dedup window. LateRepeated of them repeated
	// the effect, which is no violation. A handler has only LateRepeated, as a part of Unavoidable.
	LateRedeliveries int `json:"redeliveries_after_window"`
	LateRepeated     int `json:"redeliveries_after_window_repeated"`
	// Unavoidable counts the repeated effects of handlers that no handler could have prevented.
	Unavoidable int `json:"unavoidable_repeats,omitempty"`
	// Dropped counts the messages that a loop has skipped without an effect or a dead letter, as SkipsPoison allows.
	Dropped int `json:"dropped_messages,omitempty"`
	// ChaosFaults counts the faults that fired in a store's chaos tier. Unlike Faults, it includes those between two calls, such
	// as a lost acknowledgement.
	ChaosFaults int `json:"chaos_faults,omitempty"`
}

// Add adds the counts of another run.
func (c *Counts) Add(d Counts) {
	c.Plans += d.Plans
	c.Distinct += d.Distinct
	c.Operations += d.Operations
	c.Keys += d.Keys
	c.Claims += d.Claims
	c.Takeovers += d.Takeovers
	c.Stale += d.Stale
	c.Unknown += d.Unknown
	c.Unseen += d.Unseen
	c.Faults += d.Faults
	c.ConcurrentKeys += d.ConcurrentKeys
	c.Overlaps += d.Overlaps
	c.CompletedByOthers += d.CompletedByOthers
	c.AcceptedFromOthers += d.AcceptedFromOthers
	c.LateRedeliveries += d.LateRedeliveries
	c.LateRepeated += d.LateRepeated
	c.Unavoidable += d.Unavoidable
	c.Dropped += d.Dropped
	c.ChaosFaults += d.ChaosFaults
}

// Effects counts messages by how often their effect was written: never, once, or more than once.
type Effects struct {
	None int `json:"none"`
	Once int `json:"once"`
	More int `json:"more"`
	// Amount is the sum of all effects. Expected is the sum if each message counts once.
	Amount   int64 `json:"amount"`
	Expected int64 `json:"expected"`
	// Extra counts the effects beyond the first of each message.
	Extra int `json:"extra"`
}

// Add adds the effects of another run.
func (e *Effects) Add(f Effects) {
	e.None += f.None
	e.Once += f.Once
	e.More += f.More
	e.Amount += f.Amount
	e.Expected += f.Expected
	e.Extra += f.Extra
}

// Bound limits how frequent violations can be. Plans distinct plans reached the situation What, and none violated an
// invariant. So with 95 % confidence, fewer than the share Below of such random plans violate one.
type Bound struct {
	What  string  `json:"what"`
	Plans int     `json:"plans"`
	Below float64 `json:"below"`
}

// BoundOf computes the bound for n plans without a violation.
func BoundOf(what string, n int) Bound {
	return Bound{What: what, Plans: n, Below: 1 - math.Pow(0.05, 1/float64(n))}
}
