package handlertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds out whether ageing the data does what waiting does, and measures the lease and the dedup window with it.

// calibration is what the kit has measured of the handler's times. No failure changes it: a failure only forbids a shortcut.
type calibration struct {
	lease         time.Duration // a claim has ended by then
	minLease      time.Duration // a claim lasts at least so long
	window        time.Duration // after it a message may have its effect again; 0: never
	recordsLast   time.Duration // the measured window, whatever the test states; 0: unknown
	lateScene     lateScene     // with which the kit has measured that
	hasHeartbeat  bool          // a worker that stands still sends requests
	renewsClaim   bool          // those requests keep a rival out, although the test does not say so
	knowsClaim    bool          // the next two fields are measured
	claim         claimPlace    // where a worker holds its claim
	pollsForClaim bool          // the handler waits for the end of a claim instead of returning an error
	waitsLong     bool          // that wait has outlasted a probe

	whyNotAgeable        string        // empty: ageing is trusted
	isAgeableUnderWorker bool          // also under a worker that is at work
	hasTimeToken         bool          // see [suite.findTimeToken]
	leaseIsInKeys        bool          // so it can end while a transaction is open
	leaksHeartbeat       bool          // so ageing would end a claim that waiting does not
	worksOnOldData       bool          // a new message has its usual effect on very old data
	isLeaseTooLong       bool          // see [suite.askForShorterLease]
	affordablePause      time.Duration // in real time

	slowWork []time.Duration // each outlasts a timeout that runs during the work
}

// claimPlace is a place in the delivery of one message. at has the words of a step, such as "request=2".
type claimPlace struct {
	key int
	at  string
}

// withClaim returns a plan in which w1 meets a fault while it holds a claim. then has further steps, with k# for that message.
func (s *suite) withClaim(f plan.Fault, then string) *plan.Plan {
	claim := s.times.claim
	steps := fmt.Sprintf("w1 deliver k# fault=%s %s%s", f, claim.at, then)
	return planOf(afterEvents(s.firstKeys(claim.key-1), steps, claim.key))
}

// outage returns how long an outage lasts: longer than drivers retry by default. It ends earlier if the handler returns.
func (t *calibration) outage() time.Duration { return max(min(t.lease*3/2, shortWait), time.Second) }

// calibrate measures the handler's times. limit is set if the test cannot go on, because it would have to wait for a long lease.
func (s *suite) calibrate(ctx context.Context) (limit string, err error) {
	if err := s.surveyTimes(ctx); err != nil {
		return "", err
	}
	s.times.whyNotAgeable = ""
	if err := s.First.Data.Age(ctx, time.Millisecond); err != nil {
		s.times.whyNotAgeable = err.Error()
	}
	if err := s.learnClaim(ctx); err != nil {
		return "", err
	}
	if s.times.waitsLong && s.TestsHandler && s.Config.Progress != nil {
		s.Config.Progress(s.Name + ": a duplicate waits while another worker has the message, and plans have hundreds of such duplicates; " +
			"give your code a wait of some milliseconds in the test")
	}
	couldAge := s.ages()
	stepsWithAgeing := []func(context.Context) error{
		s.learnDrift, s.workload.learnOldData, s.measureLease,
		s.findLeaseInKeys, s.tryAgeingLive, s.findTimeToken, s.jobs.MeasureLease,
	}
	for _, step := range stepsWithAgeing {
		if !s.ages() {
			break
		}
		if err := step(ctx); err != nil {
			return "", err
		}
	}
	s.goroutines.knowsUsual.Store(true)
	if err := s.findHeartbeat(ctx); err != nil {
		return "", err
	}
	if err := s.findLeakedHeartbeat(ctx); err != nil {
		return "", err
	}
	if s.times.window > 0 {
		s.times.window = max(s.times.window, s.times.lease*8/5) // a message that is forgotten with its claim is not remembered at all
	}
	if s.Config.RedeliveryWindow > 0 {
		s.times.window = s.Config.RedeliveryWindow
	}
	canWaitForLease := s.times.lease <= longestWait || 4*s.times.lease <= max(s.Config.Budget, s.Config.Duration)
	if couldAge && !s.ages() && !canWaitForLease {
		return fmt.Sprintf("the kit would have to wait for leases of %s, because %s; use scenarios.Lease in the test, or allow the wait with a Budget of %s",
			observe.Short(s.times.lease), s.whyNotAged(), observe.Short(4*s.times.lease)), nil
	}
	ageingSuffices := s.ages() && !s.times.leaksHeartbeat
	if ageingSuffices && !canWaitForLease {
		s.times.affordablePause = shortWait
	} else {
		s.times.affordablePause = max(s.times.affordablePause, 2*s.times.lease)
	}
	return "", nil
}

// surveyTimes finds the times that a delivery writes and ageing does not move.
func (s *suite) surveyTimes(ctx context.Context) error {
	if !s.First.Data.Restores() {
		return nil
	}
	p := planOf(s.story(""))
	err := s.execute(ctx, plan.With(p, nil), s.quickly(), func(ctx context.Context, x *execution) error {
		deliver := func() error {
			for _, step := range p.Steps {
				if err := x.extend(ctx, step); err != nil {
					return err
				}
			}
			_, err := x.compare(ctx) // which waits for deferred work
			x.awaitRollbacks(ctx)
			if err == nil {
				x.endLeakedTransaction(ctx)
			}
			return err
		}
		return s.workload.surveyStory(ctx, x, deliver)
	})
	return errors.Join(err, s.restore(ctx, s.First))
}

func (s *suite) learnDrift(ctx context.Context) error {
	return s.LearnDrift(ctx, s.deliverCleanly, s.clean.prepared...)
}

// claimProbe repeats a probe that was slow, because a short claim may have ended by itself meanwhile.
func (s *suite) claimProbe(ctx context.Context, p purpose) rig.ClaimProbe {
	probe := s.claimProbeIn(ctx, s.quickly().forPurpose(p))
	return func(after time.Duration) (bool, *deliverylog.Log, error) {
		ends, l, err := probe(after)
		if err == nil && ends && l.Events[len(l.Events)-1].At > after*5/4+config.HandlerLease/2 {
			return probe(after)
		}
		return ends, l, err
	}
}

// ExtendPass implements [rig.PassExtender].
func (s *suite) ExtendPass(ctx context.Context, r *checker.Report) error {
	if err := s.awaitWatch(ctx); err != nil {
		return err
	}
	s.StopBackground() // the probes write what those plans read
	if s.TestsHandler && s.ages() {
		var onNewSessions mode
		claim := s.claimProbeIn(ctx, onNewSessions.forPurpose(probing))
		window := s.windowProbe(ctx, s.times.lateScene, onNewSessions)
		s.TryZones(ctx, r, claim, window, s.jobs.AskForLease(ctx)...)
	}
	return nil
}

func (s *suite) claimProbeIn(ctx context.Context, m mode) rig.ClaimProbe {
	return func(after time.Duration) (ends bool, l *deliverylog.Log, err error) {
		crash := s.withClaim(plan.Crash, fmt.Sprintf("; clock by=%v; w2 deliver k#", after))
		err = s.execute(ctx, crash, m, func(_ context.Context, x *execution) error {
			second := x.lastDelivery()
			work := slices.DeleteFunc(second.Trace(), func(stop *instance.Stop) bool { return stop.IsIncidental })
			if len(work) > len(s.clean.requests)+2 || !second.IsOver() {
				s.times.pollsForClaim = true
			}
			if after == 0 && !second.IsOver() {
				s.times.waitsLong = true
			}
			// A polling handler succeeds in the end even if it has met a claim.
			ends = second.did(deliverylog.Acknowledged) && (after > 0 || !s.times.pollsForClaim)
			l = x.Recorded("", 0)
			return nil
		})
		return ends, l, err
	}
}

// learnClaim finds out where a worker holds a claim, unless that is known.
func (s *suite) learnClaim(ctx context.Context) error {
	if s.Upstream == "" || s.times.knowsClaim {
		return nil
	}
	s.times.knowsClaim = true
	return s.workload.findClaim(ctx)
}

func (s messageWorkload) findClaim(ctx context.Context) error { return s.probeClaim(ctx) }

// probeClaim finds out whether a worker that crashes at the [claimPlace] leaves a claim.
func (s *suite) probeClaim(ctx context.Context) (err error) {
	s.Claimless, err = s.claimProbe(ctx, probing).Ends(0)
	if why, is := errors.AsType[rig.Unmeasured](err); is {
		s.NotChecked("the length of the lease, because " + string(why))
		return nil
	}
	if s.Claimless {
		s.reportNoLease()
	}
	return err
}

// reportNoLease is silent for job workers, because the lease of their jobs is what matters.
func (s *suite) reportNoLease() {
	if !s.workers.doJobs {
		s.Measured("lease: none, so no delivery waits for a crashed worker")
	}
}

func (s *suite) measureLease(ctx context.Context) error {
	if s.Claimless {
		return nil
	}
	if s.Config.LeaseIsKnown && s.isTTLOfRecords(s.times.lease) {
		s.dropStatedLease()
	}
	var short time.Duration
	if s.times.lease <= config.HandlerLease {
		short = s.times.lease * 6 / 5
	}
	found, err := s.MeasureLease(s.claimProbe(ctx, probing), short)
	if why, is := errors.AsType[rig.Unmeasured](err); is {
		s.times.whyNotAgeable = string(why)
		return nil
	}
	isNoLease := found.Most > observe.LongestLease || s.isTTLOfRecords(found.Least)
	if isNoLease && found.Least > s.longPause() {
		s.LeaveUntried(model.ExpiredLease, "a claim lasts for more than "+observe.Short(found.Least)+", so no other worker took over")
		if s.Config.Progress != nil {
			s.Config.Progress(fmt.Sprintf("%s: the claim of a crashed worker lasts for %s, which is no lease", s.Name, found))
		}
	}
	if !s.Config.LeaseIsKnown && found.Most > 0 && !isNoLease {
		s.times.lease = found.Most
		if found.Least > time.Second { // a lease of one whole second can end at any moment
			s.times.minLease = found.Least
		}
	}
	return err
}

// fillsWindow reports whether a wait lasts as long as the records do. A window within the kit's patience blocks nothing for long.
func (s *suite) fillsWindow(wait time.Duration) bool {
	return s.times.recordsLast > longestWait && wait >= s.times.recordsLast
}

// isTTLOfRecords reports whether a claim is no lease, because it blocks its message for the whole dedup window. To let it end would
// hide that, and would blame a duplicate that comes after the window. If records end far sooner than a claim of minutes, that
// duplicate is the harm.
func (s *suite) isTTLOfRecords(claim time.Duration) bool {
	return s.fillsWindow(claim) && (claim < 2*s.times.recordsLast || claim > observe.LongestLease)
}

func (s *suite) dropStatedLease() {
	c := s.Config
	s.Measured(fmt.Sprintf("lease: none, because the stated one of %s lasts for the whole dedup window", observe.Short(s.times.lease)))
	c.LeaseIsKnown = false
	c.Lease = config.HandlerLease
	s.times.lease, s.times.minLease = c.Lease, c.Lease
}

// findLeaseInKeys finds out whether ageing the keys of Redis alone ends a long claim. Such a lease can end while an SQL
// transaction is open.
func (s *suite) findLeaseInKeys(ctx context.Context) error {
	hasLongLease := !s.Claimless && s.times.lease > shortWait
	if !hasLongLease || len(s.MoreUpstreams) == 0 || !s.IgnoresTimesInTables() {
		return nil
	}
	ends, err := s.claimProbe(ctx, probingKeys).Ends(s.times.lease * 6 / 5)
	s.times.leaseIsInKeys = ends && err == nil
	if errors.As(err, new(rig.Unmeasured)) {
		return nil
	}
	return err
}

func (s messageWorkload) learnOldData(ctx context.Context) error {
	if err := s.tryMessageOnOldData(ctx); err != nil || !s.ages() {
		return err
	}
	return s.learnWindow(ctx, s.lateDuplicate, s.measureWindow)
}

// tryMessageOnOldData finds out whether a second message may come after a long time. Its seed may have expired by then, for example.
func (s messageWorkload) tryMessageOnOldData(ctx context.Context) error {
	p := planOf(fmt.Sprintf("w1 deliver k1; clock by=%v; w2 deliver k2", max(s.Config.RedeliveryWindow, observe.LongestWindow*21/20)))
	return s.execute(ctx, p, s.quickly(), func(ctx context.Context, x *execution) error {
		right, err := x.compare(ctx)
		if right && err == nil {
			right, err = x.hasEffects(ctx)
		}
		s.times.worksOnOldData = right && x.happened(2, deliverylog.Acknowledged)
		return err
	})
}

// lateScene makes a scene in which a duplicate comes some time after its message was done.
type lateScene func(title string, after time.Duration) playscenes.Scene

func (s *suite) windowProbe(ctx context.Context, late lateScene, m mode) rig.WindowProbe {
	return func(after time.Duration) (*playscenes.Outcome, error) {
		return s.play(ctx, late("", after), m)
	}
}

func (s messageWorkload) measureWindow(ctx context.Context) (observe.Span, error) {
	return s.MeasureWindow(s.windowProbe(ctx, s.lateDuplicate, s.quickly()), func(gap time.Duration) rig.WindowProbe {
		return func(after time.Duration) (*playscenes.Outcome, error) {
			m := s.quickly().forPurpose(measuringWindow)
			steps := fmt.Sprintf("w1 deliver k1; clock by=%v; w1 deliver k2; clock by=%v; w1 deliver k2", gap, after)
			scene := newScene("", steps).Showing(playscenes.Of(2, deliverylog.Acknowledged), playscenes.Of(2, deliverylog.Delivered).Later(after))
			return s.play(ctx, scene, m)
		}
	})
}

func (s *suite) learnWindow(ctx context.Context, late lateScene, measure func(context.Context) (observe.Span, error)) error {
	if s.Config.MayRepeat {
		return nil
	}
	s.times.lateScene = late
	found, err := measure(ctx)
	if err == nil && found.Most == time.Second {
		var forgetsInRealTime bool
		if forgetsInRealTime, err = s.windowProbe(ctx, late, faithfully()).Forgets(found.Most * 21 / 20); err == nil && !forgetsInRealTime {
			s.times.whyNotAgeable = "the handler forgets a message after an aged second, but not after a real one"
			return nil
		}
	}
	if err == nil && found.Most > 0 {
		s.times.window = max(found.Least*9/10, 1)
		s.times.recordsLast = found.Least
	}
	return s.TellWindow(found, err)
}
