package checker

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
)

// firstLine sums a violation up. Kept plans store it, so it is never wrapped.
func (r *Reason) firstLine(printed string) string {
	switch {
	case deliverylog.IsLog(printed):
		return wording.Printable(r.Wrong + ": " + r.Sentence)
	case r.Headline != "":
		return wording.Printable(r.Headline)
	}
	return wording.Printable(r.violatedInvariant())
}

func (r *Reason) violatedInvariant() string {
	return fmt.Sprintf("violated invariant %s: %s", r.Invariant, r.Statement)
}

// draw returns the steps of a violation, and what they show. Another program may have written the history, so it may be unreadable.
func (r *Reason) draw(printed string) (picture, facts string) {
	if deliverylog.IsLog(printed) {
		l, err := deliverylog.Parse(printed)
		if err != nil {
			return wording.Paragraph(indent, "the deliveries in the report cannot be read: "+err.Error()), r.Shows
		}
		return tell.DrawStory(l, r.toTell()), r.Shows
	}
	picture, facts = r.drawCalls(printed)
	if r.MessageID != "" || r.Consumer != "" {
		key := fmt.Sprintf(`(consumer "%s", message "%s")`, wording.Short(r.Consumer), wording.Short(r.MessageID))
		picture += indent + "  " + wording.Printable(key) + "\n" // not wrapped, because spaces can be the point of a key
	}
	return picture, facts
}

func (r *Reason) drawCalls(printed string) (picture, facts string) {
	h, err := history.Parse(printed)
	if err != nil {
		return wording.Paragraph(indent, "the history in the report cannot be read: "+err.Error()), r.Sentence
	}
	v := &tell.StoreViolation{
		Invariant:      r.Invariant,
		Operations:     slices.Concat(r.Operations, r.Named),
		WrongOperation: r.WrongOperation,
		ShownBy:        r.ShownBy,
		Wrong:          r.Wrong,
		Sentence:       r.Sentence,
		Source:         r.Source,
		Fields:         r.Fields,
		Drawn:          r.Drawn,
	}
	for _, s := range r.Statements {
		v.Statements = append(v.Statements, tell.StoreStatement(s))
	}
	return tell.DrawCalls(h, v)
}
