package checker

import (
	"slices"

	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Withdrawn is a violation that a delivery log shows, but that may have a cause outside the code under test.
type Withdrawn struct {
	Reason  Reason `json:"reason"`
	Plan    string `json:"plan,omitempty"`
	History string `json:"history"`
	// IsSettled says that the kit has found the cause, so the violation leaves no doubt. report.json lacks it.
	IsSettled bool `json:"-"`
}

// Explain draws the steps. It gives no remedy, because the code may be right.
func (w *Withdrawn) Explain() string {
	text := "Seen, but not held against the code: " + wording.Printable(w.Reason.Sentence) + "\n\n"
	l, err := deliverylog.Parse(w.History)
	if err != nil {
		return text + "Its steps cannot be read: " + err.Error() + "\n"
	}
	return text + tell.DrawStory(l, w.Reason.toTell())
}

// maxWithdrawn bounds the logs for one invariant, because one cause can show in thousands of schedules.
const maxWithdrawn = 4

// KeepEvidence adds the evidence of another report to [Report.Withdrawn]: everything that the other report has withdrawn, and its
// violation if that has a delivery log.
func (r *Report) KeepEvidence(of *Report) {
	for i := range of.Withdrawn {
		r.keep(&of.Withdrawn[i])
	}
	if len(of.Reasons) > 0 && deliverylog.IsLog(of.History) {
		r.keep(&Withdrawn{Reason: of.Reasons[0], Plan: of.Plan, History: of.History})
	}
}

func (r *Report) keep(w *Withdrawn) {
	alike := 0
	for i := range r.Withdrawn {
		known := &r.Withdrawn[i].Reason
		if known.Sentence == w.Reason.Sentence {
			if r.Withdrawn[i].IsSettled && !w.IsSettled {
				r.Withdrawn = slices.Clone(r.Withdrawn) // copies of the report share the array
				r.Withdrawn[i] = *w
			}
			return
		}
		if known.Invariant == w.Reason.Invariant {
			alike++
		}
	}
	if alike < maxWithdrawn {
		r.Withdrawn = append(slices.Clip(r.Withdrawn), *w)
	}
}
