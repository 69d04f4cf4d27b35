package page

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
)

// statementTables shows the requests behind each failure of a store, with a column for each worker.
func statementTables(r *checker.Report) (sections []section) {
	for _, reason := range r.Reasons {
		s := section{
			Title: "Statements",
			Note:  string(reason.Invariant) + ": what the server got, in order. Values are masked, and a bar marks what the verdict rests on.",
			Head:  []string{"call"},
		}
		var workers []int
		for _, statement := range reason.Statements {
			if !slices.Contains(workers, statement.Worker) {
				workers = append(workers, statement.Worker)
				s.Head = append(s.Head, fmt.Sprintf("worker %d", statement.Worker))
			}
		}
		for _, statement := range reason.Statements {
			row := make([]cell, len(s.Head))
			row[0].Text = fmt.Sprintf("#%d", statement.Operation)
			row[1+slices.Index(workers, statement.Worker)] = statementCell(statement)
			s.Rows = append(s.Rows, row)
		}
		if s.Rows != nil {
			sections = append(sections, s)
		}
	}
	return sections
}

func statementCell(s checker.Statement) cell {
	c := cell{Text: s.Text, Note: s.Source, Class: "any request"}
	if s.IsEvidence {
		c.Class += " evidence"
	}
	return c
}
