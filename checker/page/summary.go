package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
)

// section is one table about what a run tried.
type section struct {
	Title, Note string
	Text        string // keeps its lines
	Head        []string
	Rows        [][]cell
	Steps       []string // pictures as text
	IsFolded    bool     // few readers need it
	Aside       bool     // beside the other sections, if there is room
}

// cell is one cell of a table. The note stands behind the text, in the first column only.
type cell struct{ Text, Note, Class string }

// summary says what a run tried and what it did not try.
func summary(r *checker.Report) []section {
	all := []section{shortfalls(r), withdrawn(r), searched(r), notChecked(r), contract(r), matrix(r), coverage(r), toxics(r), handWritten(r), situations(r)}
	return slices.DeleteFunc(append(all, tried(r)...), func(s section) bool { return s.Title == "" })
}

// amounts says in a sentence how much happened. For a store it covers all tiers, unlike the effect count.
func amounts(r *checker.Report) string {
	c := &r.Counts
	plans := count(c.Plans, "plan", "plans")
	faults := count(c.Faults, "fault", "faults")
	var text string
	switch {
	case !r.OfHandler():
		text = fmt.Sprintf("All tiers together: %s, with %s, %s by workers that had lost their claim, and %s",
			count(c.Operations, "call", "calls"), count(c.Takeovers, "takeover", "takeovers"),
			count(c.Stale, "call", "calls"), count(c.Unseen, "lost reply", "lost replies"))
		if c.ChaosFaults == 0 || r.Verdict != checker.Pass { // otherwise the effect count has the faults
			text += ", under " + faults
		}
	case r.Verdict == checker.Pass: // the effect count has the deliveries
		text = fmt.Sprintf("%s, with %s", plans, faults)
	default:
		text = fmt.Sprintf("%s: %s of %s, with %s", plans, count(c.Operations, "delivery", "deliveries"), count(c.Keys, "message", "messages"), faults)
	}
	return fmt.Sprintf("%s. Seed %d.", text, r.Seed)
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return wording.Grouped(n) + " " + many
}

// shortfalls says what a partial pass lacks.
func shortfalls(r *checker.Report) (s section) {
	var all []string
	for _, lacking := range r.Shortfalls {
		all = append(all, lacking.What)
		if lacking.Tier != "" && r.Shard == "" {
			s.Note = "scenarios.Complete() or EFFECTONCE_COMPLETE=1 takes the time for the plans that are missing."
		}
	}
	all = wording.AppendNew(all, r.Doubts...)
	if len(all) == 0 {
		return section{}
	}
	s.Title = "What a complete pass still needs"
	s.Note = strings.TrimSpace(s.Note + " With go test -v, the test prints what to do.")
	for _, text := range all {
		s.Rows = append(s.Rows, []cell{{Text: text}})
	}
	return s
}

// withdrawn shows the steps of the violations that do not count.
func withdrawn(r *checker.Report) (s section) {
	for i := range r.Withdrawn {
		s.Title = "Plans that went wrong"
		s.Steps = append(s.Steps, r.Withdrawn[i].Explain())
	}
	return s
}

// matrix shows the guarantee matrix: how often an effect was lost or repeated.
func matrix(r *checker.Report) section {
	tried := slices.DeleteFunc(slices.Clone(r.Matrix), func(m checker.MatrixCell) bool { return m.NotTried != "" })
	if len(tried) == 0 {
		return section{}
	}
	note := fmt.Sprintf("A cell says \"exactly once\" from %d messages on.", checker.EnoughMessages)
	if slices.ContainsFunc(tried, func(m checker.MatrixCell) bool { return !m.Guaranteed }) {
		note += " Under unique-key, forward-only and idempotency-key, the receiver drops the duplicates, and not the store."
	}
	return section{Title: "Effects of messages, by fault class and kind of effect", Note: note, Steps: []string{tried.String()}, IsFolded: true}
}

// notChecked lists what the run did not try or check, by the reason.
func notChecked(r *checker.Report) section {
	s := section{Title: "Not tried"}
	var reasons []string
	names := map[string][]string{}
	add := func(why, name string) {
		reasons = wording.AppendNew(reasons, why)
		names[why] = wording.AppendNew(names[why], name)
	}
	for i := range r.Matrix {
		if m := &r.Matrix[i]; m.NotTried != "" {
			add(m.NotTried, m.FaultClass)
		}
	}
	for _, u := range r.Unchecked {
		if u.Of > 0 {
			u.Why += fmt.Sprintf("; the store allowed it in %d of %d tries", u.Broken, u.Of)
		}
		add(u.Why, string(u.Invariant))
	}
	for _, name := range r.MissedSituations {
		add("no plan reached this situation", name)
	}
	for _, why := range reasons {
		s.Rows = append(s.Rows, []cell{{Text: strings.Join(names[why], ", ")}, {Text: why}})
	}
	for _, text := range r.RuledOut {
		s.Rows = append(s.Rows, []cell{{Text: text}})
	}
	for _, gap := range r.Gaps {
		if r.OfHandler() {
			s.Rows = append(s.Rows, []cell{{Text: gap}})
			continue
		}
		what, why, _ := strings.Cut(gap, ": ")
		s.Rows = append(s.Rows, []cell{{Text: what}, {Text: why}})
	}
	if s.Rows == nil {
		return section{}
	}
	return s
}

// coverage shows which calls the faults hit, if one was missed.
func coverage(r *checker.Report) section {
	c := r.Coverage
	if c == nil {
		return section{}
	}
	s := section{
		Title: fmt.Sprintf("Faults hit %d of %d places", c.Covered, c.Places),
		Note:  "A place is a call, the state of its record, and the request or reply that a fault broke.",
	}
	if c.Covered == c.Places {
		return s
	}
	s.Head = []string{"call", "record", "hit"}
	for _, row := range c.Rows {
		if row.Covered < row.Of {
			s.Rows = append(s.Rows, []cell{{Text: string(row.Operation)}, {Text: cmp.Or(string(row.State), "absent")}, {Text: fmt.Sprintf("%d of %d", row.Covered, row.Of)}})
		}
	}
	return s
}

func toxics(r *checker.Report) (s section) {
	for _, name := range slices.Sorted(maps.Keys(r.Toxics)) {
		s.Title = "Requests that each network fault hit in flight"
		s.Rows = append(s.Rows, []cell{{Text: name}, {Text: wording.Grouped(r.Toxics[name]), Class: "number"}})
	}
	return s
}

// handWritten lists the plans of a store. The scenes of a handler are in tried.
func handWritten(r *checker.Report) (s section) {
	if r.OfHandler() {
		return s
	}
	for _, name := range r.HandWritten {
		s.Title, s.Rows = "Hand-written plans that passed", append(s.Rows, []cell{{Text: name}})
	}
	return s
}

// situations lists what the plans reached, the rarest first.
func situations(r *checker.Report) section {
	if len(r.Bounds) == 0 {
		return section{}
	}
	s := section{
		Title: "Situations that the plans reached", Aside: true, IsFolded: true, Head: []string{"", "plans", "rarer than"},
		Note: "No plan showed a violation. So with 95 % confidence, violations are rarer than this.",
	}
	bounds := slices.SortedStableFunc(slices.Values(r.Bounds), func(a, b checker.Bound) int { return cmp.Compare(a.Plans, b.Plans) })
	for _, b := range bounds {
		s.Rows = append(s.Rows, []cell{{Text: b.What}, {Text: wording.Grouped(b.Plans), Class: "number"}, {Text: fmt.Sprintf("%.2g\u00a0%%", 100*b.Below), Class: "number"}})
	}
	return s
}
