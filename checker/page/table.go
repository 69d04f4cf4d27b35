package page

import "github.com/effectonce/effectonce/checker"

// harmByCause is the table that the terminal shows, too.
func harmByCause(r *checker.Report) []section {
	if len(r.Table) == 0 {
		return nil
	}
	s := section{Title: "Harm by cause", Head: []string{"When", "The effect happens", "Remark"}}
	for _, row := range r.Table {
		result := cell{Text: row.Result}
		if row.HasHarm() && row.Accepted.Risk == "" {
			result.Class = "bad"
		}
		s.Rows = append(s.Rows, []cell{{Text: row.When}, result, {Text: visible(row.Remark())}})
	}
	return []section{s}
}
