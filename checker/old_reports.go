package checker

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Releases up to baccaebc stored some facts only in their sentences. Those sentences cannot change any more, so this file may read
// them. No other code does.

// Upgrade fills in the fields that the report of an earlier release lacks. Call it once, after decoding a stored report.
func (r *Report) Upgrade() {
	for _, text := range r.Observed {
		r.HasUnstatedCap = r.HasUnstatedCap || strings.HasPrefix(text, "cap: the store forgot")
	}
	for _, u := range r.Unchecked {
		reason, isWaived := strings.CutPrefix(u.Why, "waived: ")
		isListed := slices.ContainsFunc(r.Waivers, func(w Waiver) bool { return w.Invariant == u.Invariant })
		if isWaived && !isListed {
			r.Waivers = append(r.Waivers, Waiver{Invariant: u.Invariant, Reason: reason})
		}
	}
	(&Evidence{Reasons: r.Reasons}).upgrade()
	for i := range r.Findings {
		f := &r.Findings[i]
		f.NeedsRecipe = f.NeedsRecipe || strings.Contains(f.Fix, oldWordsOfRecipe)
		f.Evidence.upgrade()
		for _, row := range f.FurtherRows {
			row.Evidence.upgrade()
		}
	}
	for _, risk := range r.Accepted {
		risk.Evidence.upgrade()
	}
}

const oldWordsOfRecipe = "safe claim"

func (e *Evidence) upgrade() {
	if e == nil {
		return
	}
	for i := range e.Reasons {
		r := &e.Reasons[i]
		r.AdviceIsGeneral = r.AdviceIsGeneral || strings.HasPrefix(r.Advice, "In general")
		r.NeedsRecipe = r.NeedsRecipe || strings.Contains(r.Advice, oldWordsOfRecipe)
		isOfStore := r.Advice == ""
		if isOfStore && r.Named == nil && r.Drawn == nil {
			r.readOldSentence()
		}
	}
}

func (r *Reason) readOldSentence() {
	arrow := ", but " + r.Wrong + "."
	if answer, _, hasArrow := strings.Cut(r.Sentence, arrow); hasArrow && r.Fields == nil {
		r.Drawn = append(r.Drawn, answer+arrow)
	}
	r.Drawn = append(r.Drawn, regexp.MustCompile(` The answer to \S+ #\d+ by w\d+ shows this\.`).FindAllString(r.Sentence, -1)...)
	for _, named := range regexp.MustCompile(`[ (]#(\d+)`).FindAllStringSubmatch(r.Sentence, -1) {
		id, _ := strconv.Atoi(named[1]) // too many digits give a number that no operation has
		r.Named = append(r.Named, id)
	}
}
