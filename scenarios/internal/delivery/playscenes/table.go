package playscenes

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
)

// This file makes the table of harm by cause. The tagged scenes decide whether a cause was tried, and any plan can show a harm.

// tally is what the plans so far contribute to the table.
type tally struct {
	scenes  []Scene             // all that the test has, whether they ran or not
	hidden  map[string]string   // by title: the verdict of a scene that has only shown a known finding
	repeats map[model.Cause]int // that no code can prevent
	aside   map[model.Cause]deadLetters
	excused []excusedHarm

	sawTakeover bool // see [showsTakeover]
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
	t.sawTakeover = t.sawTakeover || (!o.Scene.Random && showsTakeover(o.Log))
	for _, a := range o.Report.Accepted {
		seen := excusedHarm{a.Risk, a.Harm, rowOfAccepted(o.Log, a.Risk)}
		if !slices.ContainsFunc(t.excused, func(known excusedHarm) bool { return known.covers(seen) }) {
			t.excused = append(slices.DeleteFunc(t.excused, seen.covers), seen)
		}
	}
	if o.Report.Counts.Unavoidable == 0 && !slices.ContainsFunc(o.Log.Events, putsAside) {
		return
	}
	causes := rowOf("", o.Log, "")
	if o.Log.OfRelay() && o.Scene.Tag == rows.Stalls { // its log shows a slow broker, but no lease
		causes = []model.Cause{model.ExpiredLease}
	}
	if len(causes) == 1 {
		t.repeats[causes[0]] += o.Report.Counts.Unavoidable
		t.aside[causes[0]] = t.aside[causes[0]].with(o.Log)
	}
}

// AddTable gives the report of the test its table. A red report also gets the lines that would accept its harm.
func (s *Series) AddTable(r *checker.Report) {
	if r.Verdict == checker.Violated && len(s.confirmedFindings()) == 0 {
		first := s.findingOf(*r)
		s.addFinding(first)
		// [RunPastRisks] lists a finding that a named risk explains, together with those of its later runs.
		isLast := first.risk == "" && !s.Config.StopsAtFirst
		if first.isCell() || isLast {
			r.Findings = []checker.Finding{first.Finding}
		}
	}
	s.postponeFurtherViolations()
	s.giveUpOnWithdrawn(r)
	KeepAccepted(r, &s.report) // a failure knows only the risks that its own plan has needed

	var table checker.Table
	isInDoubt := s.causesInDoubt(r)
	for _, row := range rows.All() {
		result := s.resultOf(row, r)
		if isInDoubt[row.Cause] {
			result = checker.Table{result}.InDoubt()[0]
		}
		if result.Result != checker.RowNotTried || s.showsUntried(row) {
			table = append(table, result)
		}
	}
	if isInDoubt[anyCause] {
		table = table.InDoubt()
	}
	r.Table = s.withHarms(table)
	for i := range r.Table {
		r.Table[i].When = s.inOwnWords(r.Table[i].When)
	}
	if s.Claim == NoClaim {
		s.copyRaceToLease(r)
	}
}

func (s *Series) showsUntried(row rows.Row) bool {
	if s.Untried[row.Cause] != "" {
		return true
	}
	if s.OfHandler && row.Cause != rows.SlowEndpoint {
		return row.Cause == rows.Redelivery || slices.Contains(model.Causes(), row.Cause)
	}
	c := s.countScenes(row.Tags)
	return c.all() > 0 || c.ruledOut != nil
}

// anyCause stands for a question that concerns all rows.
const anyCause model.Cause = ""

// causesInDoubt returns the rows about which the run has left a question open. A harm that is not confirmed has its row anyway.
func (s *Series) causesInDoubt(r *checker.Report) map[model.Cause]bool {
	causeOf := map[note.Kind]model.Cause{
		note.ShortWindow:       rows.Redelivery,
		note.SharedExpiry:      rows.Redelivery,
		note.WatchedTimePassed: rows.Redelivery,
		note.UsersAlike:        rows.ReusedKey,
		note.DroppedEffect:     model.FailedWork,
		note.SlowSweeper:       model.CrashedWorker,
		note.LongLease:         model.ExpiredLease,
		note.OmittedPause:      model.ExpiredLease,
	}
	isInDoubt := map[model.Cause]bool{anyCause: r.Verdict == checker.Inconclusive && len(s.findings) == 0}
	for _, report := range []*checker.Report{r, &s.report} {
		for _, doubt := range report.Doubts {
			if !slices.Contains(s.doubtsOfOneRow, doubt) {
				isInDoubt[causeOf[note.KindOf(report, doubt)]] = true
			}
		}
	}
	return isInDoubt
}

func (s *Series) inOwnWords(when string) string {
	if s.OfMiddleware {
		return rows.InWordsOfHTTP(when)
	}
	return when
}

func (s *Series) withHarms(table checker.Table) checker.Table {
	for _, f := range s.confirmedFindings() {
		reason := f.report.Reasons[0]
		table = table.Add(checker.Row{When: rows.When(f.causes...), Result: reason.Wrong, Source: reason.Source})
	}
	for _, e := range s.tally.excused {
		at := slices.IndexFunc(s.Config.Accepted, func(a model.Acceptance) bool { return a.Risk == e.risk })
		if at >= 0 {
			row := checker.Row{When: rows.When(e.causes...), Result: string(e.harm)}
			row.Accepted = s.Config.Accepted[at]
			row.Cell = rows.Cell(e.harm, e.causes)
			table = table.Add(row)
		}
	}
	for _, f := range s.knownFindings() {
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
	case table[at].Result == f.report.Reasons[0].Wrong && table[at].Accepted.Risk == "": // another plan has confirmed it
		return table
	case table[at].HasHarm():
		return slices.Insert(table, at+1, row)
	}
	table[at] = row
	return table
}
