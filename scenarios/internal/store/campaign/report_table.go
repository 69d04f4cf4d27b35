package campaign

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/harm"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// This file makes the table of harm by cause. The hand-written plans have each cause, and the chaos tier counts the effects under its
// faults. A row says "once" only after both.

// causeRow is a row of the table, with the classes of its faults.
type causeRow struct {
	cause   model.Cause
	classes []plan.FaultClass
}

func causeRows() []causeRow {
	return []causeRow{
		{rows.Redelivery, []plan.FaultClass{plan.ClassBroker}},
		{model.Race, nil},
		{model.FailedWork, []plan.FaultClass{plan.ClassHandler}},
		{model.Shutdown, nil},
		{model.CrashedWorker, []plan.FaultClass{plan.ClassWorkerCrash}},
		{model.StoreError, []plan.FaultClass{
			plan.ClassRequest, plan.ClassNetwork, plan.ClassServerCrash, plan.ClassServerPause, plan.ClassServerRestart,
			plan.ClassConnections, plan.ClassFailover,
		}},
		{model.ExpiredLease, []plan.FaultClass{plan.ClassStalledWorker, plan.ClassClock}},
		{rows.UnusualKey, nil},
	}
}

// table says what a run has tried, and what it has excused. The rows of the findings come on top of it.
func (g *Campaign) table(t *Totals) (table checker.Table) {
	if g.Config.Shard.IsFirst() { // the others lack the hand-written plans
		r := g.report(t)
		for _, row := range causeRows() {
			table = append(table, g.resultOf(row, t, &r))
		}
		if t.untriedCap != "" {
			table = append(table, checker.Row{When: rows.When(rows.OtherMessage), Result: checker.RowNotTried, Why: t.untriedCap})
		}
		if len(r.Doubts) > len(g.questions()) { // a question concerns only one row
			table = table.InDoubt()
		}
	}
	return table.Add(g.excusedRows(t)...)
}

func (g *Campaign) resultOf(row causeRow, t *Totals, r *checker.Report) checker.Row {
	result := checker.Row{When: rows.When(row.cause), Result: checker.RowNotTried, Why: g.whyNotTried(row.cause, t, r)}
	if result.Why != "" {
		return result
	}
	result.Result = checker.RowOnce
	result.Why = cmp.Or(g.missingWork(row, t, r), limitOfPromise(row.cause, g.Target.Contract, r), g.doubtOf(row.cause))
	if result.Why != "" {
		result.Result = checker.RowPartial
	}
	if result.Why == "" {
		result.Places = countPlaces(t.sweptFaults, row.cause)
		result.Why = g.conditionOf(row.cause, t)
		result.Again = g.whenWorkRunsAgain(row.cause)
	}
	if t.failure != nil || t.hidden[row.cause] { // any of its faults may have done harm
		return result
	}
	for _, class := range row.classes {
		if len(row.classes) > 1 && addUpClass(r.Matrix, class).Faults > 0 {
			result.Faults = append(result.Faults, nameOfClass(class, r.Scope))
		}
	}
	return result
}

// countPlaces counts the calls that the faults of a cause have hit, by the state of the record and by request. It is zero for a
// cause that the sweep of faults does not bring to each call.
func countPlaces(hit []checker.FaultPlace, cause model.Cause) int {
	places := map[checker.FaultPlace]bool{}
	for _, place := range hit {
		if cause != model.FailedWork && harm.CauseOf(plan.Fault(place.Fault)) == cause {
			places[checker.FaultPlace{Operation: place.Operation, State: place.State, Request: max(place.Request, 1)}] = true
		}
	}
	return len(places)
}

// conditionOf says what the "once" of a row rests on, or nothing.
func (g *Campaign) conditionOf(cause model.Cause, t *Totals) string {
	p := g.Planner.Profile
	switch {
	case cause == model.Race:
		return t.soFar.Search.Remark()
	case cause == model.CrashedWorker && g.hidesReasonOfRefusal():
		return "only if the caller retries a refusal"
	case cause == model.Shutdown && p.OnFile:
		return "not tried inside a call"
	case cause == model.StoreError && p.HasServer && !t.requestTimedOut:
		return "the kit cannot time out this client"
	}
	return ""
}

// whenWorkRunsAgain names the repeat that a store cannot prevent unless it commits the effect. The message has to come free before it
// is DONE, by a release or at the end of its lease.
func (g *Campaign) whenWorkRunsAgain(cause model.Cause) string {
	p := g.Planner.Profile
	isReleased := cause == model.FailedWork && p.Releases
	if g.commitsEffect() || (p.Contract.NoLease && !isReleased) {
		return ""
	}
	return map[model.Cause]string{
		model.FailedWork:    "if it failed after its effect",
		model.Shutdown:      "if that stopped Complete",
		model.CrashedWorker: "if it crashed before Complete",
		model.StoreError:    "if Complete failed",
		model.ExpiredLease:  "in its successor",
	}[cause]
}

func (g *Campaign) commitsEffect() bool {
	return g.Planner.Profile.MakesEffects() || g.Planner.Profile.CommitsByKey
}

// hidesReasonOfRefusal reports whether a caller may take the claim of a crashed worker for DONE, and so lose its message.
func (g *Campaign) hidesReasonOfRefusal() bool {
	c := g.Target.Contract
	hasLease := !c.NoLease && !c.ClaimIsMark
	return c.NoRecord && hasLease && g.Planner.Profile.OneCall == ""
}

func (g *Campaign) whyNotTried(cause model.Cause, t *Totals, r *checker.Report) string {
	p := g.Planner.Profile
	switch {
	case r.Counts.Plans == 0:
		return "no plan ran"
	case cause == model.ExpiredLease && p.Contract.NoLease:
		return "the store has no lease"
	case cause == model.FailedWork && p.OneCall != "" && !t.effectFailed:
		return "no effect has failed"
	case cause == model.Shutdown && !t.contextEnded:
		return "no call had a context that had ended"
	case cause == rows.UnusualKey && !slices.Contains(r.Scope.HandWritten, handwritten.ConfusableIDs):
		return "the store refuses such keys"
	}
	return ""
}

// missingWork is empty if all plans of a row have run and passed.
func (g *Campaign) missingWork(row causeRow, t *Totals, r *checker.Report) string {
	isOpen := func(name string) bool { return !slices.Contains(r.HandWritten, name) }
	switch {
	case t.failure != nil:
		return "the run ended early"
	case t.hidden[row.cause], row.cause == rows.UnusualKey && slices.ContainsFunc(g.Target.LeftOut, isOfUnusualKeys):
		return "some of its cases failed, which the bug of a red row may explain"
	case slices.ContainsFunc(r.Scope.HandWritten, isOpen):
		return "some of its cases did not run"
	case row.cause == model.Race && !hasRacedAll(r):
		return "the search of races did not finish"
	}
	for _, class := range row.classes {
		if g.Planner.Profile.WhyNotTried(class) == "" && addUpClass(r.Matrix, class).Faults == 0 {
			return "no harm so far, but not tried with " + nameOfClass(class, r.Scope)
		}
	}
	return ""
}

func hasRacedAll(r *checker.Report) bool {
	if r.Overtakings != nil && r.Overtakings.Why != "" {
		return false
	}
	if r.Scope.InProcess {
		return r.Lockstep != nil && r.Lockstep.Least >= checker.EnoughOverlaps
	}
	return r.Search != nil && r.Search.Completed != nil && r.Search.Completed.Preemptions > 0
}

// limitOfPromise says why the plans of a row may have passed although a message came to harm.
func limitOfPromise(cause model.Cause, c model.Contract, r *checker.Report) string {
	var waived []string
	for _, w := range c.Waivers {
		waived = append(waived, string(w.Invariant))
	}
	switch {
	case waived != nil:
		return "the test waives " + strings.Join(waived, ", ")
	case cause == rows.Redelivery && r.HasUnstatedCap:
		return "a full store forgets it, and the test states no Cap"
	case cause == rows.Redelivery && r.Scope.TTLAbove != "":
		return "not tried at the end of the TTL"
	case cause == model.StoreError && c.LosesOnCrash:
		return "LosesOnCrash lets a crash of the server undo calls"
	}
	return ""
}

func addUpClass(m checker.Matrix, class plan.FaultClass) (sum checker.MatrixCell) {
	for _, cell := range m {
		if cell.FaultClass == string(class) {
			sum.Add(cell)
		}
	}
	return sum
}

func nameOfClass(class plan.FaultClass, s *checker.Scope) string {
	switch {
	case class == plan.ClassRequest && s.OnFile:
		return "failed statements, answers that a worker missed"
	case class == plan.ClassRequest && s.InProcess:
		return "answers that a worker missed"
	}
	return class.Faults()
}

// excusedRows has the harms that plans have shown under a risk.
func (g *Campaign) excusedRows(t *Totals) (excused []checker.Row) {
	add := func(risk model.Risk, h model.Harm, causes ...model.Cause) {
		row := checker.Row{When: rows.When(causes...), Result: string(h)}
		at := slices.IndexFunc(g.stated, func(a model.Acceptance) bool { return a.Risk == risk })
		switch {
		case at >= 0:
			row.Accepted = g.stated[at]
			row.Cell = rows.Cell(h, causes)
		case !g.Target.Contract.Accepts(risk): // nor has the run assumed it after a finding
			row.Why = "not accepted, so a pass is partial"
		}
		if h == model.Doubled && row.Why == "" && g.commitsEffect() {
			row.Why = "only work outside the store"
		}
		excused = append(excused, row)
	}
	if t.witnesses[model.LateWorker] != nil {
		add(model.LateWorker, model.Doubled, model.ExpiredLease)
	}
	if t.witnesses[model.SilentLateComplete] != nil {
		add(model.SilentLateComplete, model.Doubled, model.ExpiredLease)
	}
	if t.witnesses[model.ReleaseAfterComplete] != nil {
		add(model.ReleaseAfterComplete, model.Doubled, rows.DeferredRelease)
	}
	for _, causes := range t.blockedAfter {
		add(model.CrashBlocksMessage, g.harmOfBlocking(), causes...)
	}
	for _, cause := range causesOfFallback() {
		if witness, isSeen := t.fallbacks[cause]; isSeen {
			add(target.FailingOpen, witness.harm, cause)
		}
	}
	return excused
}

// rowOf returns the row of one reason of a failure.
func rowOf(f *diagnose.Failure, reason *checker.Reason) checker.Row {
	h := f.Result.History
	return checker.Row{When: rows.When(harm.Row(h, reason, f.Plan)...), Result: string(harm.Of(h, reason)), Source: reason.Source}
}

func headline(row checker.Row) string {
	return fmt.Sprintf("%s: When %s, %s.", row.Result, row.When, harm.Outcome(model.Harm(row.Result)))
}

// rows is empty for a finding that is no violation.
func (f finding) rows() (table checker.Table) {
	for i := range f.report.Reasons {
		table = append(table, rowOf(f.failure, &f.report.Reasons[i]))
	}
	return table
}

// row returns that of the finding's first reason. It is zero for a finding that is no violation.
func (f finding) row() checker.Row {
	all := f.rows()
	if len(all) == 0 {
		return checker.Row{}
	}
	return all[0]
}

func (f finding) hasRowOf(other finding) bool {
	own, others := f.row(), other.row()
	return own.When == others.When && own.Result == others.Result
}

// causes is for a finding that has a row.
func (f finding) causes() []model.Cause {
	return harm.Row(f.failure.Result.History, &f.report.Reasons[0], f.failure.Plan)
}
