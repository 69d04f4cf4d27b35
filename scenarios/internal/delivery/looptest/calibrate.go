package looptest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
)

// This file measures the lease and the dedup window of a loop, with plans that run alone.

// shortLease is the longest lease for which plans wait in real time although they could age the data.
const shortLease = 5 * time.Second

// timing is what the kit knows about the loop's times.
type timing struct {
	firstMessageLatency  time.Duration  // from the start of a consumer to its first effect
	deliveriesPerAttempt int            // deliveries that the kit counts for one undisturbed message
	canAge               bool           // the kit can age the data, and restore it
	lease                observe.Span   // zero: plans wait for claims in real time
	claimProbe           rig.ClaimProbe // that has measured this lease
}

func (t *timing) hasLongLease() bool { return t.lease.Most > 0 }

// refusalTimeout is how long a loop has to be quiet before the kit believes that it does not work on its message.
func (t *timing) refusalTimeout() time.Duration { return 2*quietPeriod + t.firstMessageLatency }

// minLease is how long a claim lasts at least.
func (s *suite) minLease() time.Duration {
	if s.Config.LeaseIsKnown {
		return s.Config.Lease
	}
	return max(s.lease.Least, s.Config.Lease)
}

// recoveryTime is how long a message may wait. It leaves out a long lease, because plans end such a lease by ageing.
func (s *suite) recoveryTime() time.Duration {
	if s.hasLongLease() {
		return s.Config.RecoveryWithoutLease()
	}
	return s.Config.Recovery()
}

// calibrate finds out whether the loop has a long lease that ageing ends. In doubt, plans wait in real time.
func (s *suite) calibrate(ctx context.Context) error {
	if s.Upstream == "" {
		return nil
	}
	if err := s.First.Data.CleanUp(ctx); err != nil {
		return err
	}
	err := s.tryAgeing(ctx)
	s.canAge = err == nil
	if s.canAge {
		if err := s.checkAgeing(ctx); err != nil {
			return err
		}
		err = s.measureLease(ctx)
	}
	if err != nil {
		s.Observe("leases ended in real time, because " + err.Error())
	}
	return ctx.Err()
}

// tryAgeing returns an error if the data cannot be aged and restored.
func (s *suite) tryAgeing(ctx context.Context) error {
	data := s.First.Data
	if s.watch == nil { // otherwise the lane is saved already
		if err := data.Save(ctx); err != nil {
			return err
		}
	}
	if err := data.Age(ctx, time.Millisecond); err != nil {
		return err
	}
	return data.Restore(ctx)
}

// checkAgeing finds the times that ageing misses, and the results that it changes.
func (s *suite) checkAgeing(ctx context.Context) error {
	if err := s.surveyTimes(ctx); err != nil {
		return err
	}
	err := s.LearnDrift(ctx, s.cleanRunsIn(s.First), 1)
	if failed, is := errors.AsType[observe.NotAged](err); is {
		s.Observe(fmt.Sprintf("data of a month ago cannot be made (%v)", failed))
		err = nil
	}
	return errors.Join(err, s.First.Data.Restore(ctx))
}

func (s *suite) measureLease(ctx context.Context) error {
	if s.buffersMessages {
		return errors.New("the loop holds messages back")
	}
	probe, err := s.findClaim(ctx)
	if err != nil {
		return err
	}
	found, err := s.MeasureLease(probe, shortLease)
	isAllowed := found.Most <= observe.LongestLease
	if s.Config.LeaseIsKnown {
		isAllowed = found.Least <= s.Config.Lease
	}
	if isAllowed && found.Most > shortLease {
		s.lease = found
		s.claimProbe = probe
	}
	return err
}

// findClaim returns a probe whose crash leaves a long claim, if the loop has one. A claim lies before the effect. If the kit cannot
// tell which request is the effect, it tries a crash before each one.
func (s *suite) findClaim(ctx context.Context) (rig.ClaimProbe, error) {
	at := func(place string) rig.ClaimProbe {
		return func(after time.Duration) (bool, *deliverylog.Log, error) { return s.claimEnds(ctx, place, after) }
	}
	for request := 2; request <= s.requests; request++ {
		if s.stopsAtEffects.Load() || s.namesTables.Load() {
			break // the kit can tell where the effect is
		}
		probe := at(fmt.Sprintf(" request=%d", request))
		ends, err := probe.Ends(shortLease)
		if _, isUnknown := errors.AsType[rig.Unmeasured](err); !ends && !isUnknown {
			return probe, err
		}
	}
	return at(before), nil
}

// claimEnds crashes a consumer at a place, ages the data, and reports whether a new consumer then handles the message.
func (s *suite) claimEnds(ctx context.Context, place string, after time.Duration) (ends bool, l *deliverylog.Log, err error) {
	p := sceneOf("", 1, "publish k1; delivery-fault k1 fault=crash"+place).Plan
	x := s.newExecution(p, mode{lane: s.First, firstOffset: s.takeOffsets(p)})
	if s.watchesTotal() {
		if err := x.seedBatch(ctx, x.batchSize()); err != nil {
			return false, nil, err
		}
	}
	age := func(ctx context.Context) error { return x.passTime(ctx, after) }
	err = x.run(ctx, x.skipOffsets, x.startAll, x.waitForDeclaration, x.leaveClaim, age, x.meetClaim)
	if err != nil {
		return false, nil, err
	}
	if x.ageingErr != nil {
		return false, nil, x.ageingErr
	}
	l = x.Recorded("", 0)
	x.Mu.Lock()
	defer x.Mu.Unlock()
	ends = x.messages[0].hasEffect()
	if !ends && !x.isRefused() {
		err = rig.Unmeasured("the kit could not see how the loop waits for the message of a crashed consumer")
	}
	return ends, l, err
}

// leaveClaim lets the only consumer run into its crash, and starts no other one.
func (x *execution) leaveClaim(ctx context.Context) error {
	x.Mu.Lock()
	x.Ending = true
	x.Mu.Unlock()
	if err := x.publishAll(ctx); err != nil {
		return err
	}
	x.awaitRecovery(ctx, x.startTimeout(firstMessageTimeout), func() bool { return len(x.Running()) == 0 || x.isDone() })
	x.killAll()
	return x.closeAll(ctx)
}

// meetClaim runs a new consumer until it has handled or refused the first message.
func (x *execution) meetClaim(ctx context.Context) error {
	const tries = 4 // with the one that crashed
	x.Mu.Lock()
	m := x.messages[0]
	x.Ending = false
	x.faultsDisabled = true
	x.endsWaitAtRefusal = x.batch == nil // in a total, only the commit shows an effect, and that may come late
	clear(x.eventCounts)
	clear(x.writesWithoutIDSinceCommit)
	x.Mu.Unlock()
	x.start(ctx, 1)
	x.awaitRecovery(ctx, x.startTimeout(firstMessageTimeout), func() bool {
		return !x.waits(m) || len(m.workers) >= tries*x.suite.deliveriesPerAttempt || x.attemptsWithoutID() >= tries
	})
	return x.look(ctx)
}

// measureWindow only adds to the summary of a pass. The option RedeliveryWindow has a scene of its own.
func (s *suite) measureWindow(ctx context.Context) error {
	if !s.canAge || s.Config.MayRepeat {
		return nil
	}
	probeOf := func(scene func(after time.Duration) playscenes.Scene) rig.WindowProbe {
		return func(after time.Duration) (*playscenes.Outcome, error) {
			o, err := s.PlayAlone(ctx, scene(after), playscenes.NoShortcuts)
			if err != nil { // the plans have passed all the same
				err = rig.Unmeasured(err.Error())
			}
			return o, err
		}
	}
	probeOfSecondMessage := func(gap time.Duration) rig.WindowProbe {
		return probeOf(func(after time.Duration) playscenes.Scene {
			second := playscenes.Of(2, deliverylog.Published)
			steps := fmt.Sprintf("publish k1; clock by=%v; publish k2; clock by=%v; publish k2", gap, after)
			return sceneOf("", 1, steps).Showing(second, second.Later(after))
		})
	}
	return s.TellWindow(s.MeasureWindow(probeOf(lateDuplicateScene), probeOfSecondMessage))
}
