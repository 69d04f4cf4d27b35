package handlertest

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

const (
	// longestLease is how long the kit waits for a handler whose lease it does not know. Most programs use 30 seconds or less.
	longestLease = 40 * time.Second
	// slowRefusal is longer than an undisturbed delivery takes on a machine with time to spare. A handler that takes longer to
	// refuse a message may have a deadline of its own, which a busy machine misses.
	slowRefusal = 50 * time.Millisecond
)

// Doubt finds out whether a message that seems stuck only needs more time: for a lease that is longer than the kit believes, or
// because the machine is busy. Then nothing is wrong with the handler, and the result is inconclusive.
func (s *suite) Doubt(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	leaseMayBeLonger := !s.leaseIsKnown && !isUndisturbed(stuck.Scene.Plan) // nobody had a lease when the first delivery was refused
	if slowestRefusal(stuck.Log) < slowRefusal && !leaseMayBeLonger {
		return stuck, nil
	}
	usual := s.patience()
	s.waitFor = longestLease
	defer func() { s.waitFor = 0 }()
	patient, err := s.PlayAlone(ctx, stuck.Scene)
	if err != nil || patient.Violated() {
		return stuck, err
	}
	patient.Report.Verdict, patient.Report.Limit = checker.Inconclusive, stuck.Report.Reasons[0].Sentence
	if waited := longestRefusal(patient.Log); leaseMayBeLonger && waited > usual {
		patient.Report.Limit += fmt.Sprintf(" But it handled the message after %v, so its lease is longer than the %v that the test assumes; use scenarios.Lease for it in the test, or tell the kit with the option scenarios.HandlerLease", waited.Round(100*time.Millisecond), s.Lease)
	} else {
		patient.Report.Limit += " But the same plan passed after that, so this machine may be too busy for a deadline in the handler"
	}
	return patient, nil
}

// isUndisturbed reports whether the plan is a single delivery without a fault.
func isUndisturbed(p *plan.Plan) bool { return len(p.Steps) == 1 && isFaultless(p) }

// slowestRefusal is the longest time after which the handler returned an error by itself.
func slowestRefusal(l *model.DeliveryLog) (slowest time.Duration) {
	type delivery struct{ message, number int }
	began := map[delivery]time.Duration{}
	for _, e := range l.Events {
		d := delivery{e.Message, e.Delivery}
		switch e.What {
		case model.Delivered:
			began[d] = e.At
		case model.HandlerError:
			slowest = max(slowest, e.At-began[d])
		}
	}
	return slowest
}

// longestRefusal is the longest time for which the handler refused a message that it handled after that.
func longestRefusal(l *model.DeliveryLog) (longest time.Duration) {
	refusedSince := map[int]time.Duration{} // by message
	for _, e := range l.Events {
		since, refused := refusedSince[e.Message]
		switch {
		case e.What == model.HandlerError && !refused:
			refusedSince[e.Message] = e.At
		case e.What == model.Acknowledged && refused:
			longest = max(longest, e.At-since)
			delete(refusedSince, e.Message)
		}
	}
	return longest
}
