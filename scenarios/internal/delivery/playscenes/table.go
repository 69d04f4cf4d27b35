package playscenes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file makes the table of harm by cause. The tagged scenes decide whether a cause was tried, and any plan can show a harm.

// causeRow is a row of the table, with the tags of its scenes.
type causeRow struct {
	cause model.Cause
	tags  []Tag
}

func causeRows() []causeRow {
	return []causeRow{
		{rows.Redelivery, []Tag{Duplicates}},
		{model.Race, []Tag{Races}},
		{model.FailedWork, []Tag{FailedEffects}},
		{model.Shutdown, []Tag{Shutdowns}},
		{model.CrashedWorker, []Tag{Crashes}},
		{model.StoreError, []Tag{LostRequests, LostReplies, ServerErrors, Outages, ServerCrash}},
		{model.ExpiredLease, []Tag{Stalls}},
		{rows.BrokerFault, []Tag{BrokerFaults}},
		{rows.LateCommit, []Tag{LateCommits}},
		{rows.UnusualKey, []Tag{SimilarKeys}},
	}
}

// tally is what the plans so far contribute to the table.
type tally struct {
	scenes  []Scene             // all that the test has, whether they ran or not
	hidden  map[string]string   // by title: the verdict of a scene that has only shown a known finding
	repeats map[model.Cause]int // that no code can prevent
	excused []excusedHarm
}

// excusedHarm is a harm that has happened under an accepted risk.
type excusedHarm struct {
	risk   model.Risk
	harm   model.Harm
	causes []model.Cause
}

// covers reports whether the other one only has further causes.
func (e excusedHarm) covers(other excusedHarm) bool {
	return e.risk == other.risk && e.harm == other.harm && rows.Includes(other.causes, e.causes)
}

func (t *tally) addScenes(scenes ...Scene) {
	for _, scene := range scenes {
		if !scene.Random && !slices.ContainsFunc(t.scenes, scene.hasTitleOf) {
			t.scenes = append(t.scenes, scene)
		}
	}
}

// count leaves out the repeats of a plan with several causes, because its log does not say which one has caused them.
func (t *tally) count(o *Outcome) {
	for _, a := range o.Report.Accepted {
		seen := excusedHarm{a.Risk, a.Harm, rowOf(o.Log, a.Risk)}
		if !slices.ContainsFunc(t.excused, func(known excusedHarm) bool { return known.covers(seen) }) {
			t.excused = append(slices.DeleteFunc(t.excused, seen.covers), seen)
		}
	}
	if o.Report.Counts.Unavoidable == 0 {
		return
	}
	causes := rowOf(o.Log, "")
	if len(causes) == 1 {
		t.repeats[causes[0]] += o.Report.Counts.Unavoidable
	}
}

// AddTable gives the report of the test its table. A red report also gets the lines that would accept its harm.
func (s *Series) AddTable(r *checker.Report) {
	if r.Verdict == checker.Violated && s.findings == nil {
		s.addFinding(s.findingOf(*r))
		if first := s.findings[0]; first.isCell() {
			r.Findings = []checker.Finding{first.Finding}
		}
	}
	for _, o := range s.furtherViolations {
		verdict := o.Report.Reasons[0].Wrong
		if s.isNew(o) {
			s.addUnconfirmed(o)
		}
		s.tally.hidden[o.Scene.Title] = verdict
	}

	var table checker.Table
	for _, row := range causeRows() {
		result := s.resultOf(row, r)
		isAlwaysShown := s.OfHandler && (row.cause == rows.Redelivery || slices.Contains(model.Causes(), row.cause))
		if result.Result != checker.RowNotTried || isAlwaysShown {
			table = append(table, result)
		}
	}
	if len(r.Doubts)+len(s.report.Doubts) > 0 || r.Verdict == checker.Inconclusive {
		table = table.InDoubt()
	}
	r.Table = s.withHarms(table)
}

func (s *Series) withHarms(table checker.Table) checker.Table {
	for _, f := range s.findings {
		if f.isConfirmed {
			reason := f.report.Reasons[0]
			table = table.Add(checker.Row{When: rows.When(f.causes...), Result: reason.Wrong, Source: reason.Source})
		}
	}
	for _, e := range s.tally.excused {
		at := slices.IndexFunc(s.Config.Accepted, func(a model.Acceptance) bool { return a.Risk == e.risk })
		if at >= 0 {
			table = table.Add(checker.Row{When: rows.When(e.causes...), Result: string(e.harm), Accepted: s.Config.Accepted[at]})
		}
	}
	for _, f := range s.findings {
		if !f.isConfirmed {
			table = withUnconfirmed(table, f)
		}
	}
	return table
}

// withUnconfirmed makes the row of a finding partial. If that row has a harm, the finding gets a further one.
func withUnconfirmed(table checker.Table, f finding) checker.Table {
	row := checker.Row{When: rows.When(f.causes...), Result: checker.RowPartial, Why: f.report.Reasons[0].Wrong + " in one run, not confirmed"}
	at := slices.IndexFunc(table, func(known checker.Row) bool { return known.When == row.When })
	switch {
	case at < 0:
		return append(table, row)
	case table[at].HasHarm():
		return slices.Insert(table, at+1, row)
	}
	table[at] = row
	return table
}

// sceneCount is how the scenes of one row have ended.
type sceneCount struct {
	passed, missed, open, hidden int
	hiddenVerdict                string
	faults                       []string // the tags of the scenes that have passed
}

func (c sceneCount) all() int { return c.passed + c.missed + c.open + c.hidden }

// countScenes leaves out the scenes that this code cannot have.
func (s *Series) countScenes(tags []Tag) (c sceneCount) {
	for _, tag := range tags {
		for _, scene := range s.tally.scenes {
			switch {
			case scene.Tag != tag:
			case slices.Contains(s.report.HandWritten, scene.Title):
				c.passed++
				c.faults = AppendNew(c.faults, string(tag))
			case s.tally.hidden[scene.Title] != "":
				c.hidden++
				c.hiddenVerdict = s.tally.hidden[scene.Title]
			case !slices.Contains(s.report.NotReached, scene.Title):
				c.open++
			case s.ruledOut[scene.Title] == "":
				c.missed++
			}
		}
	}
	return c
}

// resultOf says whether a cause was tried without harm.
func (s *Series) resultOf(row causeRow, r *checker.Report) checker.Row {
	c := s.countScenes(row.tags)
	result := checker.Row{When: rows.When(row.cause), Result: checker.RowPartial}
	search := s.report.Search
	needsSearch := search != nil || (s.OfHandler && !s.InProcess)
	switch {
	case c.hidden > 0:
		result.Why = fmt.Sprintf("%s in %d of %d scenes, maybe for a reason in another row", c.hiddenVerdict, c.hidden, c.all())
	case c.passed == 0 && (row.cause != model.Race || search == nil):
		result.Result = checker.RowNotTried
		result.Why = s.whyNotTried(row.cause, c, r)
	case c.open > 0:
		result.Why = fmt.Sprintf("%d of %d scenes have no result", c.open, c.all())
	case s.report.Scope == nil && r.Verdict != checker.Pass:
		result.Why = "the run ended early"
	case c.missed > 0:
		result.Why = fmt.Sprintf("%d of %d scenes proved nothing", c.missed, c.all())
	case row.cause == model.Race && needsSearch && !hasSearchedRaces(search):
		result.Why = "the search of schedules did not finish"
	case s.OpenCauses[row.cause] != "":
		result.Why = s.OpenCauses[row.cause]
	default:
		result.Result = checker.RowOnce
		result.Repeats = s.tally.repeats[row.cause]
		if s.Config.MayRepeat || s.Tier == plan.Relay {
			result.Result = checker.RowAtLeastOnce
		}
		if len(row.tags) > 1 {
			result.Faults = c.faults
		}
	}
	return result
}

// hasSearchedRaces reports whether a search has completed two preemptions. It may be nil.
func hasSearchedRaces(search *checker.Search) bool {
	if search == nil {
		return false
	}
	return search.Faultless != nil || (search.Completed != nil && search.Completed.Preemptions >= 2)
}

func (s *Series) whyNotTried(cause model.Cause, c sceneCount, r *checker.Report) string {
	switch {
	case c.missed > 0:
		return "its scenes proved nothing"
	case cause == model.StoreError && s.InProcess:
		return "the kit sees no server"
	case c.open > 0, s.report.Scope == nil && r.Verdict != checker.Pass:
		return "its scenes did not run"
	}
	return cmp.Or(s.ruledOutIn(cause), "the test has no such scene")
}

// ruledOutIn returns the reason why the code cannot have the scenes of a cause, if a run has shown one.
func (s *Series) ruledOutIn(cause model.Cause) string {
	for _, row := range causeRows() {
		for _, scene := range s.tally.scenes {
			if row.cause == cause && slices.Contains(row.tags, scene.Tag) {
				return s.ruledOut[scene.Title]
			}
		}
	}
	return ""
}
