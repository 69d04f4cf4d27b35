package handlertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
)

// PlayPatiently implements [playscenes.Player]. A message that seems stuck may only need more time: for a lease that is longer than
// the kit believes, or because the machine is busy.
func (s *suite) PlayPatiently(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	if stuck.Log.Has(deliverylog.JobOverdue) {
		m := s.awaitingSweeper()
		replay := func() (*playscenes.Outcome, error) { return s.play(ctx, stuck.Scene, m) }
		return s.jobs.AwaitSlowSweeper(stuck, s.isInBackground(stuck.Scene, m), replay)
	}
	return s.awaitRefusedMessage(ctx, stuck)
}

// awaitingSweeper returns the mode of the run that gives an overdue job more time.
func (s *suite) awaitingSweeper() mode {
	m := faithfully()
	m.patience = s.jobs.SweeperTimeout()
	return m
}

// mayBeFromAgeing reports whether real time might have ended what has kept a message waiting.
func mayBeFromAgeing(stuck *playscenes.Outcome) bool {
	return (stuck.Shortcuts.Has(playscenes.Aged) || stuck.Missed) && !stuck.Scene.Plan.IsFaultless()
}

func (s *suite) leaseMayBeLonger(stuck *playscenes.Outcome) bool {
	return !s.Config.LeaseIsKnown && !stuck.Scene.Plan.IsUndisturbed()
}

// cannotOutwaitLease reports whether only a wait for a very long lease could decide about a message.
func (s *suite) cannotOutwaitLease(stuck *playscenes.Outcome) bool {
	isLeaseInDoubt := s.Config.LeaseIsKnown || stuck.Missed
	return mayBeFromAgeing(stuck) && s.times.lease > longestWait && isLeaseInDoubt
}

// patientMode returns the mode of the run that gives a refused message more time. isNeeded is false if no such run can tell more.
func (s *suite) patientMode(stuck *playscenes.Outcome) (m mode, isNeeded bool) {
	m = faithfully()
	m.realTimeUpTo = 2 * longestWait
	if !stuck.Scene.Plan.IsUndisturbed() {
		m.patience = longestWait
	}
	if s.times.lease > longestWait && !mayBeFromAgeing(stuck) {
		m.realTimeUpTo = 0 // nothing was broken, so no claim is left
	}
	if m.patience > 0 && s.habits.waitedInVain.Load() && s.ageingReplacesWait() {
		m.realTimeUpTo = 0
	}
	mayNeedTime := mayBeFromAgeing(stuck) || s.leaseMayBeLonger(stuck) || intime.RefusesSlowly(stuck.Log)
	return m, mayNeedTime && !s.cannotOutwaitLease(stuck) && !s.hasHadPatience(stuck)
}

// hasHadPatience reports whether the run has redelivered its message for several leases of real time, as a patient run would.
func (s *suite) hasHadPatience(stuck *playscenes.Outcome) bool {
	isInRealTime := stuck.Shortcuts == playscenes.NoShortcuts && !stuck.Missed && !stuck.Log.Has(deliverylog.PauseLeftOut)
	waitsLongEnough := s.pastLease() > longestWait/2 && !stuck.Scene.Plan.IsUndisturbed()
	wasRedelivered := stuck.Log.Has(deliverylog.GivenUp) && stuck.Log.Has(deliverylog.TimePasses)
	return isInRealTime && waitsLongEnough && wasRedelivered
}

// sayLongRun tells the user why nothing seems to happen.
func (s *suite) sayLongRun(m mode) {
	if m.control == playscenes.HoldsStalled {
		s.SayWaiting(s.Config.RecoveryWithoutLease(), "a stalled worker gives up")
	}
	if m.patience == 0 || m.realTimeUpTo == 0 || s.Config.Progress == nil {
		return
	}
	wait := m.patience
	if !s.ages() && s.times.lease <= longestWait {
		wait = max(wait, redeliveries*s.pastLease())
	}
	s.Config.Progress(fmt.Sprintf("%s: waiting up to %v until the handler accepts a message that it refuses (option HandlerLease)", s.Name, wait))
}

// awaitRefusedMessage decides about a message that the handler has refused until the kit gave up.
func (s *suite) awaitRefusedMessage(ctx context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	if s.cannotOutwaitLease(stuck) {
		return stuck.AddFact(deliverylog.LeaseAged, "leases of "+observe.Short(s.times.lease)), nil
	}

	patient := stuck
	if m, isNeeded := s.patientMode(stuck); isNeeded {
		if !s.isInBackground(stuck.Scene, m) {
			if m.patience > 0 && s.habits.waitedInVain.Load() && !s.ageingReplacesWait() {
				return stuck.LeaveUnconfirmed("The kit had waited in vain for another message, and did not wait again."), nil
			}
			s.sayLongRun(m)
		}
		var err error
		if patient, err = s.play(ctx, stuck.Scene, m); err != nil {
			return stuck, err
		}
	}

	isUndisturbed := stuck.Scene.Plan.IsUndisturbed()
	hasFault := !stuck.Scene.Plan.IsFaultless()
	leaseMayBeLonger := s.leaseMayBeLonger(stuck)
	waited := longestRefusal(patient.Log)
	if patient.Violated() {
		switch {
		case isUndisturbed:
			return nil, s.Errorf("%w", setUpError(stuck.Log.Events))
		case leaseMayBeLonger && patient.Unmoved != "" && hasFault:
			return patient.AddFact(deliverylog.LeaseUnknown, patient.Unmoved), nil
		}
		if patient != stuck {
			s.habits.waitedInVain.Store(true)
		}
		if s.times.lease <= longestWait { // its steps show the whole wait
			return patient, nil
		}
		return stuck, nil
	}
	switch {
	case leaseMayBeLonger && waited > redeliveries*s.times.lease:
		return stuck.AddFact(deliverylog.LeaseLonger, waited.Round(100*time.Millisecond).String()), nil
	case stuck.Log.Has(deliverylog.PauseLeftOut) && !patient.Log.Has(deliverylog.PauseLeftOut): // no lease could end in the first run
		return patient, nil
	}
	return stuck.AddFact(deliverylog.EndedInRerun, ""), nil
}

// ageingReplacesWait reports whether time can reach the code only through its data. Ageing has ended a claim and has moved each
// stored time, and no worker has acted by itself during a whole wait.
func (s *suite) ageingReplacesWait() bool {
	if !s.ages() || !s.HasMeasuredLease() || s.Unmoved() != "" {
		return false
	}
	return !s.times.leaksHeartbeat && !s.habits.hasTimers.Load()
}

// SharesConnections reports whether one of two new workers handles a message without a request of its own. Code may
// begin to share its connections after [suite.findSharedConnections] has looked.
func (s *suite) SharesConnections(ctx context.Context) (shares bool) {
	if len(s.clean.requests) == 0 || s.workers.isOneProcess {
		return false
	}
	err := s.execute(ctx, planOf("w1 deliver k1; w2 deliver k2"), faithfully(), func(_ context.Context, x *execution) error {
		shares = slices.ContainsFunc(x.begunDeliveries(), func(d *delivery) bool { return d.did(deliverylog.Acknowledged) && len(d.Trace()) == 0 })
		return nil
	})
	return shares && err == nil
}

// longestRefusal is the longest time for which the handler refused a message that it handled after that.
func longestRefusal(l *deliverylog.Log) (longest time.Duration) {
	refusedSince := map[int]time.Duration{} // by message
	for _, e := range l.Events {
		since, refused := refusedSince[e.Message]
		switch {
		case e.What == deliverylog.HandlerError && !refused:
			refusedSince[e.Message] = e.At
		case e.What == deliverylog.Acknowledged && refused:
			longest = max(longest, e.At-since)
			delete(refusedSince, e.Message)
		}
	}
	return longest
}
