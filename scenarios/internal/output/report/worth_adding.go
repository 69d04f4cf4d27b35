package report

import (
	"cmp"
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
	line := cmp.Or(missingOption(r), missingCapability(r))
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
	option := pickPreferred(options, "SkipsPoison", "RedeliveryWindow", "SharedHandler", "InOrder")
	if option == "" {
		return ""
	}
	return fmt.Sprintf("worth adding, if it applies: the option %s, to check %s", option, checks[option])
}

// missingCapability suggests an optional interface that the store lacks. A test that names its store's functions implements no
// interface, so it gets the name of a field instead.
func missingCapability(r *checker.Report) string {
	name := pickPreferred(r.Missing, "Fencer", "EffectCommitter", "Releaser", "Pruner")
	if name == "" || r.Scope == nil { // the replay of a plan has no scope, and does not say how the store is plugged in
		return ""
	}
	const advice = "worth adding, if your store can do it: "
	if r.Scope.NamesFunctions {
		return advice + fieldFor(name)
	}
	return advice + "the interface " + name
}

// fieldFor says how a store that names its functions gets the checks of an optional interface.
func fieldFor(capability string) string {
	switch capability {
	case "Fencer":
		return "ByClaim with the field Complete, which gets the claim and can refuse a late worker"
	case "EffectCommitter":
		return "Call.ApplyTx or Call.Apply in the field Complete of ByClaim, which commits the effect together with DONE"
	case "Releaser":
		return "the field Release, which gives a claim back"
	case "Extender":
		return "the field Extend of ByClaim, which prolongs a lease"
	case "ResultKeeper":
		return "Call.Result in Complete and Call.Replay in Begin, which give a duplicate the first response"
	}
	return "a Harness whose store has the interface " + capability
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
