package page

import (
	"encoding/json"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// chapter shows one finding, or one accepted risk: what went wrong, its steps, its fix, and the line that would accept it.
type chapter struct {
	ID string // to which the table links
	// Prefix begins the ids within the chapter. It is empty for the report's own failure.
	Prefix       string
	Label, Title string // such as "Finding 2 of 4", and "LOST when the store fails"
	Class        string // the colour of the title
	Headline     []part
	Why          []sentence

	Failure    *failure    // of a handler, a loop or a relay
	Timeline   template.JS // of a store
	Statements []section
	Steps      string // as text: for the report of an earlier release, and in place of a timeline that needs the script

	Remedy     []sentence
	Lines      []string
	HasNoLine  bool
	Plan       string
	finding    checker.Finding
	reasons    []checker.Reason
	acceptedAs model.Risk
	isOwn      bool // it shows the report's own result
}

// draw fills in the parts that come from the history and the reasons of a report. If that history cannot be read, the chapter says so.
func (c *chapter) draw(r *checker.Report) error {
	var t *timeline
	var unreadable error
	if deliverylog.IsLog(r.History) {
		c.Failure, unreadable = newFailure(r)
	} else {
		t, unreadable = newTimeline(r)
	}
	if c.Failure != nil {
		c.Failure.setPrefix(c.Prefix)
		c.Steps = ""
	}
	c.reasons = r.Reasons
	c.Headline = headline(r, t, c.Failure)
	c.Why = why(r)
	for _, s := range c.Why {
		for i := range s.Parts {
			s.Parts[i].Prefix = c.Prefix
		}
	}
	c.Remedy = remedy(r)
	c.Statements = statementTables(r)
	if unreadable != nil {
		c.Why = append(c.Why, plain(unreadable.Error()))
	}
	if t == nil {
		return nil
	}
	data, err := json.Marshal(t) // escapes <, > and &, so that no text can end the element
	c.Timeline = template.JS(data)
	return err
}

// drawEvidence leaves the steps as text if the report has no evidence for them.
func (c *chapter) drawEvidence(steps string, e *checker.Evidence) error {
	c.Prefix = c.ID + "-"
	c.Steps = steps
	if e == nil || len(e.Reasons) == 0 {
		return nil
	}
	return c.draw(&checker.Report{Verdict: checker.Violated, Reasons: e.Reasons, History: e.History})
}

// chaptersOfFindings has the order and the numbers of the terminal. One chapter has the report's own result, also if that is a pass.
func chaptersOfFindings(r *checker.Report) (chapters []*chapter, err error) {
	findings := r.NumberedFindings()
	last := findings[len(findings)-1].Number
	for i, f := range findings {
		c := &chapter{ID: fmt.Sprint("finding-", i+1), Label: fmt.Sprintf("Finding %d of %d", f.Number, last), isOwn: f.IsOwn}
		if f.IsOwn {
			err = c.draw(r)
		} else {
			err = c.drawEvidence(f.Steps, f.Evidence)
		}
		if err != nil {
			return nil, err
		}
		c.describe(f.Finding)
		chapters = append(chapters, c)
	}
	return chapters, nil
}

func (c *chapter) describe(f checker.Finding) {
	c.finding = f
	c.Lines = f.Lines
	c.Plan = f.Plan
	switch {
	case f.Result == checker.RowPartial:
		c.Title = visible("not confirmed, when " + f.When)
	case f.When != "":
		c.Title = visible(f.Result + " when " + f.When)
		c.Class = "bad"
		c.HasNoLine = f.Lines == nil
	}
	if needs := strings.TrimSpace(f.Needs); needs != "" {
		c.Why = append(c.Why, plain(needs))
	}
	if len(c.reasons) == 0 || f.Fix != c.reasons[0].Advice {
		c.Remedy = slices.Concat(fix(f.Fix, f.FixIsGeneral), c.Remedy)
	}
}

func chaptersOfRisks(r *checker.Report) (chapters []*chapter, err error) {
	for i, a := range r.Accepted {
		c := &chapter{ID: fmt.Sprint("accepted-", i+1), Label: "Accepted risk", Title: visible(string(a.Risk)), Class: "accepted", acceptedAs: a.Risk}
		if err := c.drawEvidence(a.Steps, a.Evidence); err != nil {
			return nil, err
		}
		c.Why = slices.Concat([]sentence{plain(visible(a.String()))}, c.Why)
		chapters = append(chapters, c)
	}
	return chapters, nil
}

// headlineOfFindings counts the confirmed findings, and names their harms.
func headlineOfFindings(r *checker.Report) []part {
	confirmed, all := 0, 0
	for _, f := range r.NumberedFindings() {
		all = f.Number
		if f.Result != checker.RowPartial {
			confirmed = f.Number
		}
	}
	text := count(confirmed, "finding", "findings")
	var harms []string
	for _, row := range r.Table {
		if isRed(row) && !slices.Contains(harms, row.Result) {
			harms = append(harms, row.Result)
		}
	}
	if harms != nil {
		text += ": " + visible(strings.Join(harms, ", "))
	}
	if open := all - confirmed; open > 0 {
		text += fmt.Sprintf(". Not confirmed: %d more", open)
	}
	return []part{{Text: text + "."}}
}
