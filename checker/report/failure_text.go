package report

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// Explain describes the result for the person who has to fix the store. For a violation it prints the invariant, the
// message, a sentence, and the relevant operations with an arrow at the wrong one. Text from messages and stores is
// escaped.
func (r *Report) Explain() string {
	if r.Table != nil && r.Verdict != Pass && r.OfHandler() {
		return r.explainTable(r.explainVerdict())
	}
	return r.explainFindings(r.explainVerdict())
}

func (r *Report) explainVerdict() string {
	switch r.Verdict {
	case Pass:
		return "pass\n"
	case Undecided:
		return fmt.Sprintf("UNDECIDED (not a violation): %s\n", r.Limit)
	case Inconclusive:
		return fmt.Sprintf("INCONCLUSIVE (not a violation): %s\n", r.Limit)
	}
	if model.IsDeliveryLog(r.History) {
		return r.explainDeliveries()
	}
	h, err := model.Parse(r.History)
	var b strings.Builder
	for i := range r.Reasons {
		if i > 0 {
			b.WriteByte('\n')
		}
		r.Reasons[i].writeSentence(&b)
		if err == nil {
			r.Reasons[i].writeSteps(&b, h)
		}
	}
	if err != nil { // another program wrote the report
		fmt.Fprintf(&b, "\n   the history in the report cannot be read: %v\n", err)
	}
	return b.String()
}

func (r *Reason) writeSentence(b *strings.Builder) {
	if r.Headline != "" {
		fmt.Fprintln(b, wording.Printable(r.Headline))
	}
	fmt.Fprintf(b, "violated invariant %s: %s\n", r.Invariant, r.Statement)
	if r.MessageID != "" || r.Consumer != "" {
		fmt.Fprintf(b, "  consumer \"%s\", message \"%s\"\n", wording.Short(r.Consumer), wording.Short(r.MessageID))
	}
	fmt.Fprintf(b, "  %s\n", r.Sentence)
}

// writeSteps writes the calls, their statements, and the line to look at.
func (r *Reason) writeSteps(b *strings.Builder, h *model.History) {
	table := tell.Operations{
		Operations:     r.Operations,
		WrongOperation: r.wrongOperation(),
		Wrong:          r.Wrong,
		ShownBy:        r.ShownBy,
		Fields:         r.Fields,
		Sentence:       r.Sentence,
		Statements:     r.statementsForRows(),
	}
	table.Write(b, h)
	if table.Statements == nil {
		r.writeStatements(b)
	}
	if r.Source != "" {
		fmt.Fprintf(b, "\n  Look at %s\n", wording.Printable(r.Source))
	}
}
