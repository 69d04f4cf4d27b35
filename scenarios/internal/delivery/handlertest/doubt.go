package handlertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// Doubt finds out whether a message that seems stuck only needs more time: for a lease that is longer than the kit believes, or
// because the machine is busy. Then nothing is wrong with the handler, and the result is inconclusive.
func (s *suite) Doubt(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	if s.loop != nil {
		return nil, s.loop.endsSearch(stuck)
	}
	if stuck.Log.Has(model.JobOverdue) {
		return s.doubtOverdue(ctx, stuck)
	}
	first := isUndisturbed(stuck.Scene.Plan)
	leaseMayBeLonger := !s.Config.LeaseIsKnown && !first
	byAgeing := (stuck.Aged || stuck.Missed) && !isFaultless(stuck.Scene.Plan)
	if byAgeing && s.lease > longestWait && (s.Config.LeaseIsKnown || stuck.Missed) {
		return unproved(stuck, stuck, fmt.Sprintf("But the kit aged the data instead of waiting for leases of %s, which proves no stuck message; use scenarios.Lease in the test", observe.Short(s.lease))), nil
	}
	patient := stuck
	if byAgeing || leaseMayBeLonger || refusesSlowly(stuck.Log) {
		m := faithfully()
		if m.waitsUpTo = 2 * longestWait; !first {
			m.patience = longestWait
		}
		if s.lease > longestWait && !byAgeing {
			m.waitsUpTo = 0 // nothing was broken, so no claim is left
		}
		if m.patience > 0 && s.Config.Progress != nil {
			s.Config.Progress(fmt.Sprintf("%s: waiting up to %v until the handler accepts a message that it refuses (option HandlerLease)", s.Name, m.patience))
		}
		var err error
		if patient, err = s.play(ctx, stuck.Scene, m); err != nil {
			return stuck, err
		}
	}
	switch waited := longestRefusal(patient.Log); {
	case patient.Violated() && first:
		return nil, s.Errorf("%w", setUpError(stuck.Log.Events))
	case patient.Violated() && leaseMayBeLonger && patient.Unmoved != "" && !isFaultless(stuck.Scene.Plan):
		return unproved(patient, stuck, fmt.Sprintf("But the lease may be longer than the %v that the kit has waited, and %s, or declare it with HandlerLease", longestWait, patient.Unmoved)), nil
	case patient.Violated() && byAgeing && s.lease <= longestWait:
		return patient, nil
	case patient.Violated():
		return stuck, nil
	case leaseMayBeLonger && waited > redeliveries*s.lease:
		return unproved(patient, stuck, fmt.Sprintf("But it handled the message after %v, so its lease is longer than the %v that the test assumes; use scenarios.Lease for it in the test, or tell the kit with the option scenarios.HandlerLease", waited.Round(100*time.Millisecond), s.lease)), nil
	case stuck.CutShort && !patient.CutShort: // no lease could end in the first run
		return patient, nil
	}
	return unproved(patient, stuck, "But the same plan passed after that, so this machine may be too busy for a deadline in the handler"), nil
}

func unproved(o, stuck *playscenes.Outcome, why string) *playscenes.Outcome {
	o.Report.KeepEvidence(&stuck.Report)
	return o.Inconclusive(stuck.Report.Reasons[0].Sentence + " " + why)
}

// Distrust implements [playscenes.Searcher].
func (s *suite) Distrust(ctx context.Context, o *playscenes.Outcome) (explains bool, doubt string) {
	switch {
	case o.ByRows && s.dropShortcuts(ctx, o):
		return true, ""
	case (o.Suspect || o.Aged) && s.blamesReuse(ctx, o):
		return true, ""
	case !o.IsProof() && !s.isOneProcess && s.sharesConnections(ctx):
		return true, "But the workers use each other's connections, so the crash of one hits all; keep them in the function that opens the handler, and not in a variable of the package"
	case o.Log.Has(model.JobOverdue): // each wait for a job ages the data, so ageing explains nothing
		return true, "That did not happen again. Does the job depend on chance, or need more time than DeferredWork now and then?"
	case o.ByRows && !o.Aged:
		return true, "The kit had taken shortcuts, but control runs did not show them to be the cause. " +
			"Does the code depend on chance, or on something that it keeps from earlier messages?"
	case !o.Aged:
		return false, ""
	}
	if !s.blamesAgeing(ctx, o) {
		doubt = "That happened once with aged data, and not again, so the kit went on in real time"
	}
	if o.AgedLive {
		s.agesLive = false
	} else {
		s.whyNotAged = "a plan failed with aged data and passed in real time"
		s.longestPause = max(s.longestPause, longestWait)
	}
	return true, doubt
}

// sharesConnections reports whether one of two new workers handles a message without a request of its own. Code may
// begin to share its connections after [suite.findSharedConnections] has looked.
func (s *suite) sharesConnections(ctx context.Context) (shares bool) {
	if len(s.requests) == 0 {
		return false
	}
	err := s.execute(ctx, planOf("w1 deliver k1; w2 deliver k2"), faithfully(), func(_ context.Context, x *execution) error {
		shares = slices.ContainsFunc(x.begun(), func(d *delivery) bool { return d.did(model.Acknowledged) && len(d.Trace()) == 0 })
		return nil
	})
	return shares && err == nil
}

// refusesSlowly reports whether the handler took long for its last error. It may have a deadline that a busy machine misses.
func refusesSlowly(l *model.DeliveryLog) bool {
	var refused *model.DeliveryEvent
	for _, e := range slices.Backward(l.Events) {
		if refused == nil && e.What == model.HandlerError {
			refused = &e
		}
		if refused != nil && e.What == model.Delivered && e.Message == refused.Message && e.Delivery == refused.Delivery {
			return refused.At-e.At >= slowDelivery
		}
	}
	return false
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
