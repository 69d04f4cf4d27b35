package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// worthAdding names one thing to do next. Harm that the kit has measured comes first, then missing work, then a further check.
func worthAdding(r *checker.Report) []string {
	line := cmp.Or(warning(r), missingTime(r), missingOption(r), missingInterface(r))
	if line == "" {
		return nil
	}
	return []string{line}
}

// warning finds a loop that starts at the newest offset, or a store with a cap that the test does not state.
func warning(r *checker.Report) string {
	for _, text := range slices.Concat(r.Gaps, r.Observed) {
		if strings.HasPrefix(text, "a restart before the first commit") {
			return "not checked: " + text
		}
		if strings.HasPrefix(text, "cap: the store forgot") {
			return text
		}
	}
	return ""
}

func missingTime(r *checker.Report) string {
	if r.Shard != "" || !slices.ContainsFunc(r.Shortfalls, needsTime) {
		return ""
	}
	return "worth adding: scenarios.Complete(), which takes the time for all tiers and classes that the test has chosen"
}

// byOption finds a gap that an option closes.
var byOption = regexp.MustCompile(`^(.+) \(option (\w+)\)$`)

func missingOption(r *checker.Report) string {
	var options []string
	checks := map[string]string{}
	for _, gap := range r.Gaps {
		if found := byOption.FindStringSubmatch(gap); found != nil {
			options = append(options, found[2])
			checks[found[2]] = found[1]
		}
	}
	option := firstOf(options, "SkipsPoison", "RedeliveryWindow", "SharedHandler", "InOrder")
	if option == "" {
		return ""
	}
	return fmt.Sprintf("worth adding, if it applies: the option %s, to check %s", option, checks[option])
}

func missingInterface(r *checker.Report) string {
	name := firstOf(r.Missing, "Fencer", "EffectCommitter", "Releaser", "Pruner")
	if name == "" {
		return ""
	}
	return "worth adding, if your store can do it: the interface " + name
}

// firstOf picks one of the names. The preferred ones apply to most services.
func firstOf(names []string, preferred ...string) string {
	for _, name := range slices.Concat(preferred, names) {
		if slices.Contains(names, name) {
			return name
		}
	}
	return ""
}
