package page

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// tried lists the scenes that a handler or a loop has passed, by their tags. A stored report has no tags, so it gets one list.
func tried(r *checker.Report) (all []section) {
	if !r.OfHandler() {
		return nil
	}
	byTag := map[checker.NoteKind][][]cell{}
	untagged := section{}
	for _, title := range r.HandWritten {
		row := []cell{{Text: title}}
		if i := slices.IndexFunc(r.Notes, func(n checker.Note) bool { return n.Text == title }); i >= 0 {
			tag := r.Notes[i].Kind
			byTag[tag] = append(byTag[tag], row)
			continue
		}
		untagged.Title = "Scenes that passed"
		untagged.Rows = append(untagged.Rows, row)
	}
	for _, tag := range slices.Sorted(maps.Keys(byTag)) {
		all = append(all, section{Title: "Scenes with " + string(tag), Rows: byTag[tag]})
	}
	if all != nil && untagged.Rows != nil {
		untagged.Title = "Other scenes"
	}
	return append(all, untagged, notReached(r))
}

func notReached(r *checker.Report) (s section) {
	for _, title := range r.NotReached {
		s.Title = "Scenes that were not reached"
		s.Rows = append(s.Rows, []cell{{Text: title}})
	}
	return s
}

// searched states the bound of the search, and what the kit has watched and measured.
func searched(r *checker.Report) (s section) {
	add := func(text string) { s.Title, s.Rows = "Searched and measured", append(s.Rows, []cell{{Text: text}}) }
	if r.Search != nil {
		add("search: " + r.Search.String())
	}
	if r.Lockstep != nil {
		add("forced races: " + r.Lockstep.String())
	}
	if r.Overtakings != nil {
		add("a whole delivery inside another worker's call: " + r.Overtakings.String())
	}
	for _, tier := range slices.Sorted(maps.Keys(r.RandomPlans)) {
		add(fmt.Sprintf("%s in the %s tier", count(r.RandomPlans[tier], "distinct random plan", "distinct random plans"), tier))
	}
	if runs, passed := strings.CutPrefix(r.Replay, "0 of "); passed {
		add(fmt.Sprintf("the plan passed %s of %s times", runs, runs))
	}
	if r.Reading != "" {
		add(r.Reading)
	}
	for _, fact := range r.Observed {
		add(fact)
	}
	if c := &r.Counts; c.LateRedeliveries > 0 {
		add(fmt.Sprintf("a redelivery after the window repeats the effect: %d of %d", c.LateRepeated, c.LateRedeliveries))
	}
	if r.Reached[unknownProtocol] > 0 {
		add("the proxy does not know the server's protocol: it takes a pause for the end of a request, and a handshake for a request")
	}
	for _, fact := range r.Stated {
		add("the test states " + fact.Line)
	}
	return s
}

// contract lists what the kit has taken the code to be.
func contract(r *checker.Report) section {
	s := section{IsFolded: true}
	for i, list := range [][]string{r.Facts, r.Capabilities, r.Missing} {
		if len(list) > 0 {
			s.Title = "Facts and capabilities"
			s.Rows = append(s.Rows, []cell{{Text: []string{"facts", "capabilities", "missing capabilities"}[i] + ": " + strings.Join(list, ", ")}})
		}
	}
	return s
}

// unknownProtocol is a situation in [checker.Report.Reached].
const unknownProtocol = "requests told apart by quiet time"
