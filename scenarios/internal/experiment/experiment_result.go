package experiment

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// Experiment is the result of the delivery experiment with one store. Its JSON form is experiment.json.
type Experiment struct {
	Schema   int    `json:"schema"`
	Store    string `json:"store"`
	Seed     uint64 `json:"seed"`
	Messages int    `json:"messages"` // of each row
	// Rows lose at most one acknowledgement of each message. At a rate p this gives
	// about p·N duplicates of N messages.
	Rows []Row `json:"rows"`
	// Independent rows draw the loss of every acknowledgement separately, which gives about p/(1-p)·N duplicates.
	Independent []Row `json:"independent"`
	// Curve has two rows for each rate of lost acknowledgements: first without idempotency, then idempotent.
	Curve []Row         `json:"curve"`
	Took  time.Duration `json:"took_ns"`
	// Files lists the written files. There are none without an output folder.
	Files []string `json:"files,omitempty"`
}

// Row is the result for one way of handling messages at one rate of faults.
type Row struct {
	Semantics  string          `json:"semantics"`
	EffectMode plan.EffectMode `json:"style"`
	AckLoss    float64         `json:"ack_loss"` // the rate of lost acknowledgements
	Crash      float64         `json:"crash"`    // the rate of deliveries that crash before the effect

	Processed  int   `json:"processed"`  // effects
	Duplicated int   `json:"duplicated"` // effects beyond the first one of a message
	Lost       int   `json:"lost"`       // messages without an effect
	Balance    int64 `json:"balance"`    // the sum of the effects' amounts, each of which is 1
	// ExactlyOnce says that every message had exactly one effect.
	ExactlyOnce bool `json:"right"`

	// The faults in the plan, and the ranges that chance allows for them.
	AcksLost   int    `json:"acks_lost"`
	AcksRange  [2]int `json:"acks_lost_5_sigma"`
	Crashes    int    `json:"crashes"`
	CrashRange [2]int `json:"crashes_5_sigma"`
	Deliveries int    `json:"deliveries"`

	// Wrong lists contradictions: a violation, a count that differs from the plan's prediction, or a rate that chance does
	// not explain. Lost messages are no contradiction if the semantics allow them.
	Wrong []string      `json:"wrong,omitempty"`
	Took  time.Duration `json:"took_ns"`

	plan *plan.Plan
	ran  *run.Result // kept only if something is wrong, because a history of 20,000 messages is large

}

// sortIntoTables puts the rows into their tables.
func (e *Experiment) sortIntoTables(all []measured) {
	for _, m := range all {
		switch m.table {
		case published:
			e.Rows = append(e.Rows, m.row)
		case independent:
			e.Independent = append(e.Independent, m.row)
		}
		if m.table == curve || m.onCurve {
			e.Curve = append(e.Curve, m.row)
		}
	}
	slices.SortStableFunc(e.Curve, func(a, b Row) int { return cmp.Compare(a.AckLoss, b.AckLoss) })
}

// Wrong lists the contradictions of all rows. It is empty if every count is as predicted and the idempotent rows have
// exactly one effect for each message.
func (e *Experiment) Wrong() []string {
	var all []string
	for _, r := range e.measuredRows() {
		for _, w := range r.Wrong {
			all = append(all, fmt.Sprintf("%s, %s of acknowledgements lost: %s", r.Semantics, percent(r.AckLoss), w))
		}
	}
	return all
}

// measuredRows lists each row once, although the curve repeats two rows of the first table.
func (e *Experiment) measuredRows() []*Row {
	var all []*Row
	for _, rows := range [][]Row{e.Rows, e.Independent} {
		for i := range rows {
			all = append(all, &rows[i])
		}
	}
	for i := range e.Curve {
		if e.Curve[i].AckLoss != rateOfLostAcks {
			all = append(all, &e.Curve[i])
		}
	}
	return all
}
