package looptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// This file measures the lease and the dedup window of a loop, with plans that run alone.

// shortLease is the longest lease for which plans wait in real time although they could age the data.
const shortLease = 5 * time.Second

// timing is what the kit knows about the loop's times.
type timing struct {
	takes    time.Duration // from the start of a consumer to its first effect
	perTry   int           // deliveries that the kit counts for one undisturbed message
	ages     bool          // the kit can age the data, and restore it
	lease    observe.Span  // zero: plans wait for claims in real time
	measured []string
}

func (t *timing) hasLongLease() bool { return t.lease.Most > 0 }

// refusesAfter is how long a loop has to be quiet before the kit believes that it does not work on its message.
func (t *timing) refusesAfter() time.Duration { return 2*quietFor + t.takes }

// sureLease is how long a claim lasts at least.
func (s *suite) sureLease() time.Duration {
	if s.config.LeaseIsKnown {
		return s.config.Lease
	}
	return max(s.lease.Least, s.config.Lease)
}

// recovery need not outlast a lease that ends by ageing.
func (s *suite) recovery() time.Duration {
	if s.hasLongLease() {
		return (&config.Config{Loop: s.config.Loop}).Recovery()
	}
	return s.config.Recovery()
}

// calibrate finds out whether the loop has a long lease that ageing ends. In doubt, plans wait in real time.
func (s *suite) calibrate(ctx context.Context) error {
	if s.Upstream == "" {
		return nil
	}
	if err := s.first.data.CleanUp(ctx); err != nil {
		return err
	}
	err := s.tryAgeing(ctx)
	if s.ages = err == nil; s.ages {
		err = s.measureLease(ctx)
	}
	if err != nil {
		s.measured = append(s.measured, "leases ended in real time, because "+err.Error())
	}
	return ctx.Err()
}

func (s *suite) tryAgeing(ctx context.Context) error {
	data := s.first.data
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

func (s *suite) measureLease(ctx context.Context) error {
	if s.holdsBack {
		return errors.New("the loop holds messages back")
	}
	switch isShort, err := s.claimEnds(ctx, shortLease); {
	case err != nil:
		return err
	case isShort:
		s.measured = append(s.measured, "lease: none, or a few seconds at most")
		return nil
	}
	found, err := observe.Measure(func(d time.Duration) (bool, error) { return s.claimEnds(ctx, d) })
	if err != nil || found.Most == 0 {
		return cmp.Or(err, errors.New("ageing the data does not end the claim of a crashed consumer: it has no end, or the kit cannot find its time"))
	}
	s.measured = append(s.measured, "lease: "+found.String())
	isAllowed := found.Most <= observe.LongestLease
	if s.config.LeaseIsKnown {
		isAllowed = found.Least <= s.config.Lease
	}
	if isAllowed && found.Most > shortLease {
		s.lease = found
	}
	return nil
}

// claimEnds reports whether another consumer handles the message of a crashed one after this time.
func (s *suite) claimEnds(ctx context.Context, after time.Duration) (ends bool, err error) {
	p := sceneOf("", 1, "publish k1; delivery-fault k1 fault=crash"+before).Plan
	x := s.newExecution(p, mode{lane: s.first, begin: s.takeOffsets(p)})
	if s.watchesTotal() {
		if err := x.seedBatch(ctx, x.batchSize()); err != nil {
			return false, err
		}
	}
	age := func(ctx context.Context) error { return x.pass(ctx, after) }
	err = x.run(ctx, x.skip, x.startAll, x.waitForDeclaration, x.leaveClaim, age, x.meetClaim)
	x.mu.Lock()
	defer x.mu.Unlock()
	switch err = cmp.Or(err, x.skipped); {
	case err != nil:
		return false, err
	case x.fired == 0 || !x.messages[0].hasEffect() && !x.isRefused():
		return false, errors.New("the kit could not see how the loop waits for the message of a crashed consumer")
	}
	return x.messages[0].hasEffect(), nil
}

// leaveClaim lets the only consumer run into its crash, and starts no other one.
func (x *execution) leaveClaim(ctx context.Context) error {
	x.mu.Lock()
	x.ending = true
	x.mu.Unlock()
	if err := x.publishAll(ctx); err != nil {
		return err
	}
	x.await(ctx, x.atLeast(firstWithin), func() bool { return len(x.running()) == 0 || x.isDone() })
	x.killAll()
	return x.closeAll(ctx)
}

// meetClaim runs a new consumer until it has handled or refused the first message.
func (x *execution) meetClaim(ctx context.Context) error {
	const tries = 4 // with the one that crashed
	x.mu.Lock()
	m := x.messages[0]
	x.ending, x.healed = false, true
	x.yields = x.batch == nil // in a total, only the commit shows an effect, and that may come late
	clear(x.times)
	x.mu.Unlock()
	x.start(ctx, 1)
	x.await(ctx, x.atLeast(firstWithin), func() bool { return !x.waits(m) || len(m.workers) >= tries*x.suite.perTry })
	return x.look(ctx)
}

// measureWindow only adds to the summary of a pass. The option RedeliveryWindow has a scene of its own.
func (s *suite) measureWindow(ctx context.Context) {
	if !s.ages || s.config.MayRepeat {
		return
	}
	switch found, err := observe.Measure(func(d time.Duration) (bool, error) { return s.forgets(ctx, d) }); {
	case err != nil:
		s.gaps.add(fmt.Sprintf("the length of the dedup window (%v)", err))
	case found.Most > 0:
		s.measured = append(s.measured, "dedup window: "+found.String())
	default:
		s.measured = append(s.measured, "dedup window: more than 30 days")
		if !observe.Has(s.Harness, adapters.CleansUp) {
			s.gaps.add("a cleanup job that deletes dedup records; give it to the database with Cleanup")
		}
	}
}

// forgets reports whether a message has its effect again after this time.
func (s *suite) forgets(ctx context.Context, after time.Duration) (bool, error) {
	o, err := s.PlayAlone(ctx, comesAgain(after))
	if err != nil {
		return false, err
	}
	copies := slices.DeleteFunc(o.Log.Events, func(e model.DeliveryEvent) bool { return e.Message != 1 || e.What != model.Published })
	if o.Missed || len(copies) < 2 || o.Violated() && o.Report.Reasons[0].Invariant != model.AtMostOneEffect {
		return false, errors.New("the kit could not repeat a message on aged data")
	}
	return o.Violated() || o.Report.Counts.Unavoidable > 0, nil
}
