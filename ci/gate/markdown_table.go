package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// column is a column of the table of reports.
type column struct {
	heading  string
	rule     string // the second line of the table; "--:" aligns numbers
	ofStores bool   // for a handler or a consume loop, it says nothing
	cell     func(w *row) string
}

func columns() []column {
	return []column{
		{"name", "---", false, func(w *row) string { return inlineCode(w.report.Store) }},
		{"test", "---", false, (*row).test},
		{"verdict", "---", false, (*row).verdict},
		{"plans (distinct)", "--:", false, func(w *row) string {
			return fmt.Sprintf("%d (%d)", w.report.Counts.Plans, w.report.Counts.Distinct)
		}},
		{"operations", "--:", true, func(w *row) string { return strconv.Itoa(w.report.Counts.Operations) }},
		{"takeovers", "--:", true, func(w *row) string { return strconv.Itoa(w.report.Counts.Takeovers) }},
		{"not checked", "---", false, (*row).notCheckedCell},
		{"waivers", "---", true, func(w *row) string {
			var names []string
			for _, v := range w.waivers {
				names = append(names, string(v.Invariant))
			}
			return inlineCodes(names)
		}},
		{"seed", "--:", false, (*row).seedsCell},
	}
}

// table writes one line for each row. Without a store, the columns of stores are left out.
func table(b *strings.Builder, rows []row) {
	shown := columns()
	if !slices.ContainsFunc(rows, func(w row) bool { return !w.report.OfHandler() }) {
		shown = slices.DeleteFunc(shown, func(c column) bool { return c.ofStores })
	}
	line := func(cell func(column) string) {
		for _, c := range shown {
			b.WriteString("| " + cell(c) + " ")
		}
		b.WriteString("|\n")
	}
	line(func(c column) string { return c.heading })
	for _, c := range shown {
		b.WriteString("|" + c.rule)
	}
	b.WriteString("|\n")
	for i := range rows {
		w := &rows[i]
		line(func(c column) string {
			if c.ofStores && w.report.OfHandler() {
				return "-"
			}
			return c.cell(w)
		})
	}
}
