package experiment

import (
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// The rates of the tables.
const (
	rateOfLostAcks = 0.05
	rateOfCrashes  = 0.02
)

// curveRates lists the rates of lost acknowledgements on the curve.
func curveRates() []float64 { return []float64{0, 0.01, 0.02, rateOfLostAcks, 0.10, 0.20} }

// rowSettings says how one row handles its messages, and at which rate acknowledgements are lost.
type rowSettings struct {
	table     table
	onCurve   bool // the row is on the curve, too
	semantics string
	mode      plan.EffectMode
	ackLoss   float64
}

type table int

const (
	published   table = iota // at most one acknowledgement of each message is lost
	independent              // the loss of every acknowledgement is drawn separately
	curve
)

// The semantics of the rows.
const (
	atMostOnce     = "at most once"
	ackedFirst     = "at most once, but the acknowledgement can be lost"
	atLeastOnce    = "at least once, no idempotency"
	idempotent     = "at least once + idempotent"
	externalEffect = idempotent + ", external effect: "
)

// allRows lists the rows of the experiment. "At most once" means that the broker counts the
// delivery as the acknowledgement, so that none can be lost. The row ackedFirst shows the other case: the consumer sends
// the acknowledgement first, and if it is lost, the effect happens twice.
func allRows(p target.Profile) []rowSettings {
	exact := p.EffectModes()[0] // the store alone prevents a second effect
	all := []rowSettings{
		{semantics: atMostOnce, mode: plan.AtMostOnce},
		{semantics: atLeastOnce, mode: plan.AtLeastOnce, ackLoss: rateOfLostAcks, onCurve: true},
		{semantics: idempotent, mode: exact, ackLoss: rateOfLostAcks, onCurve: true},
		{semantics: ackedFirst, mode: plan.AtMostOnce, ackLoss: rateOfLostAcks},
	}
	if !p.HasServer { // on a server each of these rows takes as long as the idempotent one
		for _, mode := range p.EffectModes() {
			if mode != exact {
				all = append(all, rowSettings{semantics: externalEffect + string(mode), mode: mode, ackLoss: rateOfLostAcks})
			}
		}
	}
	both := []rowSettings{{semantics: atLeastOnce, mode: plan.AtLeastOnce}, {semantics: idempotent, mode: exact}}
	for _, s := range both {
		s.table, s.ackLoss = independent, rateOfLostAcks
		all = append(all, s)
	}
	for _, rate := range curveRates() {
		if rate == rateOfLostAcks {
			continue // the first table has these rows
		}
		for _, s := range both {
			s.table, s.ackLoss = curve, rate
			all = append(all, s)
		}
	}
	return all
}
