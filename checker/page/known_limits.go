package page

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// furtherFindings says what the failure needs, and what else the run found.
func furtherFindings(r *checker.Report) (sections []section) {
	for i, f := range r.Findings {
		s := section{
			Title: fmt.Sprintf("Finding %d of %d", i+1, len(r.Findings)),
			Note:  strings.TrimSpace(f.Needs + " " + f.Fix),
			Text:  strings.TrimSpace(strings.Join(f.Lines, "\n") + "\n\n" + f.Steps),
		}
		if i == 0 {
			s.Title += ", shown above"
		}
		if s.Note != "" || s.Text != "" {
			sections = append(sections, s)
		}
	}
	if r.AfterFindings != "" {
		sections = append(sections, section{Title: "The rest of the run", Note: r.AfterFindings})
	}
	return sections
}

func acceptedRisks(r *checker.Report) (sections []section) {
	for _, a := range r.Accepted {
		sections = append(sections, section{Title: "Accepted risk", Note: a.String(), Text: a.Steps})
	}
	return sections
}
