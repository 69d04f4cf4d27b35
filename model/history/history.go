package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// History records one run on one store: the operations with their answers, the faults, and the effects that were found.
// [History.Print] writes it as text and [Parse] reads it back, so a program in any language can write a history and
// have it checked.
//
// To add a field, also extend the printer (history_print.go) and the parser (history_parse.go).
type History struct {
	Store    string // the name of the store's harness
	Scenario string
	Seed     uint64
	// Epoch is the instant that printed instants are offsets from.
	Epoch model.Instant
	// Contract is the store's contract. AcceptsKey cannot be printed, so it is nil here.
	Contract model.Contract
	// Harmless narrows what the accepted risks excuse. The kit has observed these calls before the run.
	Harmless []HarmlessCall
	// Capabilities are the kinds of the optional methods that the store has, sorted.
	Capabilities []model.Kind
	// Zones are the workers' time zones in seconds east of UTC. Worker 1 comes first; missing zones are UTC.
	Zones []int

	Faults     []Fault
	Situations []SituationCount
	Operations []Operation
	// LedgerRead is the moment at which the effects were read. Zero means that they were never read, so a missing
	// effect proves nothing.
	LedgerRead int64
	Effects    []EffectRow
}

// Fault is something that was broken on purpose from one moment to another.
type Fault struct {
	ID       int    // from 1
	Name     string // a plan and its history use the same name, such as "reply-lost"
	Worker   int    // zero means every worker
	Request  int    // the request of the call that was broken, from 1; zero: the fault broke no single request
	From, To int64  // To is zero if the fault lasted until the end of the run
	Detail   string // for people: what was broken, and how far the call had come
}

// AsTimeout ends the detail of a [Fault] that the store's client has seen as a timeout.
const AsTimeout = ", as a timeout"

// SituationCount says how often a run reached a situation.
type SituationCount struct {
	Name  string
	Count int
}

// EffectRow is one effect that was found after the run.
type EffectRow struct {
	Key    model.Key
	Effect model.Effect
}

// Offset returns the distance of an instant from the epoch, as the history prints it.
func (h *History) Offset(i model.Instant) time.Duration { return i.Sub(h.Epoch) }

// Validate returns an error that names the first operation that was recorded wrongly, for example with numbers out
// of order, a return before its call, or a claim that was never granted. It checks the recorder, not the store.
func (h *History) Validate() error {
	if err := h.Contract.Validate(); err != nil {
		return err
	}
	for _, c := range h.Harmless {
		if err := c.validate(); err != nil {
			return fmt.Errorf("model: history: harmless call: %w", err)
		}
	}
	moments := make([]int64, 0, 2*len(h.Operations))
	last := int64(0)
	for i := range h.Operations {
		o := &h.Operations[i]
		if err := h.validate(i, o, last); err != nil {
			return fmt.Errorf("model: history: operation %d: %w", i+1, err)
		}
		last = o.Call
		moments = append(moments, o.Call)
		if o.Return != 0 {
			moments = append(moments, o.Return)
		}
	}
	slices.Sort(moments)
	for i := 1; i < len(moments); i++ {
		if moments[i] == moments[i-1] {
			return fmt.Errorf("model: history: two calls or returns have the same moment %d", moments[i])
		}
	}
	for i, f := range h.Faults {
		if f.ID != i+1 || f.Name == "" || f.From <= 0 || (f.To != 0 && f.To < f.From) {
			return fmt.Errorf("model: history: fault %d: invalid number, name, or moments", i+1)
		}
	}
	return nil
}

func (h *History) validate(i int, o *Operation, last int64) error {
	sh, known := shapes[o.Kind]
	switch {
	case !known:
		return fmt.Errorf("unknown kind %q", o.Kind)
	case o.ID != i+1:
		return fmt.Errorf("numbered %d", o.ID)
	case o.Kind == model.ServerCrash && (o.Worker != 0 || o.Handle != 0 || o.Return == 0 || o.Answer.Outcome != model.OK):
		return fmt.Errorf("a server crash needs worker 0, handle 0, a return and the outcome ok")
	case o.Kind != model.ServerCrash && (o.Worker < 1 || o.Handle < 1):
		return fmt.Errorf("worker %d, handle %d: both start at 1", o.Worker, o.Handle)
	case o.Call <= last:
		return fmt.Errorf("called at %d, but the previous call was at %d", o.Call, last)
	case o.Return != 0 && o.Return <= o.Call:
		return fmt.Errorf("returned at %d, but called at %d", o.Return, o.Call)
	case o.Closed != 0 && (o.Known() || o.Closed <= o.Call || o.Closed < o.Return):
		return fmt.Errorf("closed at %d: only a call of unknown outcome can be closed, after its return", o.Closed)
	case o.Return == 0 && o.Answer != Answer{}:
		return fmt.Errorf("has an answer, but never returned")
	case o.Return != 0 && (o.Answer.Outcome == model.OK) != (o.Answer.Refusal == NoError):
		return fmt.Errorf("outcome %v does not fit refusal %q", o.Answer.Outcome, o.Answer.Refusal)
	case o.Payload < 0 || o.Others < 0:
		return fmt.Errorf("payload %d, others %d: neither can be negative", o.Payload, o.Others)
	case o.Hung && o.Return != 0:
		return fmt.Errorf("marked as hung, but returned")
	case o.Applied && o.Known():
		return fmt.Errorf("marked as applied, but its outcome is known")
	case o.Fault < 0 || o.Fault > len(h.Faults):
		return fmt.Errorf("names fault %d, but there are %d", o.Fault, len(h.Faults))
	case o.Unreachable < 0 || o.Unreachable > len(h.Faults) || o.Unreachable > 0 && !o.Known():
		return fmt.Errorf("its server is unreachable because of fault %d, but there are %d, and the call needs an answer", o.Unreachable, len(h.Faults))
	case sh.Claim && (o.Claim < 0 || o.Claim > i):
		return fmt.Errorf("presents the claim of operation %d, which is not an earlier operation", o.Claim)
	case sh.Claim && o.Claim > 0 && !h.Operations[o.Claim-1].Granted():
		return fmt.Errorf("presents the claim of operation %d, which was not granted a claim", o.Claim)
	case sh.Claim && o.Claim > 0 && h.Operations[o.Claim-1].Return > o.Call:
		return fmt.Errorf("presents the claim of operation %d, which had not returned yet", o.Claim)
	}
	return nil
}
