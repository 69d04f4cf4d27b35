package report

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// worthAdding names one thing to do next. Harm that the kit has measured comes first. A further check has to wait
// until no work is missing.
func worthAdding(r *checker.Report) []string {
	if warnings := note.Texts(r, note.Warning); warnings != nil {
		return warnings[:1]
	}
	lacksPlans := r.Shard == "" && slices.ContainsFunc(r.Shortfalls, func(s checker.Shortfall) bool { return s.Tier != "" })
	line := missingOption(r)
	if line == "" || lacksPlans {
		return nil
	}
	return []string{line}
}

func missingOption(r *checker.Report) string {
	var options []string
	checks := map[string]string{}
	for _, n := range r.Notes {
		if n.Kind == note.OptionUnset {
			options = append(options, n.About)
			checks[n.About] = n.Text
		}
	}
	option := pickPreferred(options, "SkipsPoison", "RedeliveryWindow", "InOrder")
	if option == "" {
		return ""
	}
	return fmt.Sprintf("worth adding: %s, to check %s", option, checks[option])
}

// pickPreferred returns the first preferred name that is among the names, or else the first name. Callers prefer the advice that
// applies to most services.
func pickPreferred(names []string, preferred ...string) string {
	for _, name := range slices.Concat(preferred, names) {
		if slices.Contains(names, name) {
			return name
		}
	}
	return ""
}
