package page

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// tableRow is a row of the table that the terminal shows, too.
type tableRow struct {
	When, Result, Remark string
	Class                string
	Links                []link // to the chapters with its steps
}

type link struct{ ID, Text string }

func isRed(row checker.Row) bool { return row.HasHarm() && row.Accepted.Risk == "" }

func harmByCause(table checker.Table, findings, risks []*chapter) (rows []tableRow) {
	for _, row := range table {
		shown := tableRow{When: visible(row.When), Result: visible(row.ShownResult()), Remark: visible(row.Remark())}
		switch {
		case isRed(row):
			shown.Class = "bad"
		case row.HasHarm(), row.MayRepeat(), row.Repeats > 0:
			shown.Class = "accepted"
		case row.Result == checker.RowOnce, row.Result == checker.RowAtLeastOnce:
			shown.Class = "good"
		}
		for _, c := range chaptersOf(row, findings, risks) {
			text, _, _ := strings.Cut(c.Label, " of ")
			shown.Links = append(shown.Links, link{c.ID, text})
		}
		rows = append(rows, shown)
	}
	return rows
}

func chaptersOf(row checker.Row, findings, risks []*chapter) []*chapter {
	if row.Accepted.Risk != "" {
		return having(risks, func(c *chapter) bool { return c.acceptedAs == row.Accepted.Risk })
	}
	ofRow := having(findings, func(c *chapter) bool { return c.finding.When == row.When && c.finding.Result == row.Result })
	if len(ofRow) > 0 || !isRed(row) {
		return ofRow
	}
	// A finding names only the row of its first reason.
	withSteps := having(findings, func(c *chapter) bool { return len(c.reasons) > 0 || c.Steps != "" })
	if len(withSteps) == 1 {
		return withSteps
	}
	atSource := having(withSteps, func(c *chapter) bool { return c.hasSource(row.Source) })
	if withHarm := having(atSource, func(c *chapter) bool { return c.hasHarm(row.Result) }); len(withHarm) > 0 {
		return withHarm
	}
	return atSource
}

func (c *chapter) hasSource(source string) bool {
	return source != "" && slices.ContainsFunc(c.reasons, func(r checker.Reason) bool { return r.Source == source })
}

func (c *chapter) hasHarm(harm string) bool {
	return slices.ContainsFunc(c.reasons, func(r checker.Reason) bool { return r.Wrong == harm })
}

func having(all []*chapter, keeps func(*chapter) bool) []*chapter {
	return slices.DeleteFunc(slices.Clone(all), func(c *chapter) bool { return !keeps(c) })
}
