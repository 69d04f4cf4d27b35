package relaytest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file has the faults that take real time. They outlast a relay that waits for a gap, or counts its attempts.

const (
	// defaultFaultDuration is how long such a fault lasts without the option Outlasts.
	defaultFaultDuration = 10 * time.Second
	// refusalDelay keeps a relay that retries at once from taking a whole core.
	refusalDelay = 20 * time.Millisecond
)

// longScenes returns the scenes with a slow writer and with an outage. Their events count only in a test that has the option
// Outlasts, because another test may have shortened the relay's intervals. An event that is written afterwards always counts.
func (s *suite) longScenes() []playscenes.Scene {
	declared := s.Config.Loop.Outlasts
	d := cmp.Or(declared, defaultFaultDuration)
	passes := playscenes.Any(deliverylog.TimePasses).Later(d)
	lasts := observe.Short(d)
	scenes := []playscenes.Scene{
		sceneOf("a writer took "+lasts+" to commit", 1, fmt.Sprintf("%swrite k2 fault=stall; write k3; catch-up; clock by=%v; finish k2", running, d)).
			Showing(playscenes.Of(2, deliverylog.LateRequest), passes, playscenes.Of(2, deliverylog.EventCommitted)),
		sceneOf("the broker refused all publishes for "+lasts, 1, fmt.Sprintf("%sdelivery-fault k2 fault=outage; write k2; write k3; clock by=%v; write k4", running, d)).
			Tagged(rows.BrokerFaults).
			Showing(playscenes.Of(2, deliverylog.PublishRefused), passes),
	}
	for i := range scenes {
		scenes[i].Demanded = declared > 0
		scenes[i].HasRealPause = true
	}
	return scenes
}

// BeginPause implements [playscenes.Pauser].
func (s *suite) BeginPause(ctx context.Context, scene playscenes.Scene) { s.BeginEarly(ctx, s, scene) }

// takeClockStep takes a clock step in real time. If the plan has an outage, the time counts from its start, and ends it.
func (x *execution) takeClockStep(ctx context.Context, d time.Duration) {
	x.startRelays(ctx)
	isAnnounced := func(e *event) bool {
		return e.waits() && slices.ContainsFunc(e.faults, func(f *fault) bool { return f.Fault == plan.Outage && f.left > 0 })
	}
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		return w.Total > x.Config.Recovery() || !rig.Locked(&x.Mu, func() bool { return slices.ContainsFunc(x.events, isAnnounced) })
	})
	x.Check("let time pass", x.Pass(ctx, rig.Pause{Length: d}))
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.Add(deliverylog.Event{What: deliverylog.TimePasses, Detail: observe.Short(d)})
	for _, e := range x.events {
		if x.isDown || e.sinceFault.count <= 1 { // any other event is being repeated, although the broker has it
			e.sinceFault = sendings{}
		}
	}
	x.isDown = false
	x.hasPaused = true
	x.noteProgress()
}

// refusesInOutage reports whether the broker is down. The log shows the first refusals of each event.
func (x *execution) refusesInOutage(ctx context.Context, p *process, content []byte) bool {
	x.Mu.Lock()
	isDown := x.isDown
	for _, e := range x.eventsIn(content) {
		if isDown && e.sends <= playscenes.MostLoggedAttempts {
			x.Add(p.step(e, deliverylog.PublishRefused))
		}
	}
	x.Mu.Unlock()
	if isDown {
		timeout.Pause(ctx, refusalDelay)
	}
	return isDown
}

func (x *execution) hasClockStep() bool {
	return slices.ContainsFunc(x.Plan.Steps, func(s plan.Step) bool { return s.Verb == plan.ClockStep })
}

// beyondOutlasts is [playscenes.Scene.Beyond] for a long fault that the test has not asked for.
const beyondOutlasts = "If the test has shortened the relay's intervals, declare with the option Outlasts what it has to survive; " +
	"with that option such a loss fails the test"

// excuseEventsBehindDeadLetters is for a relay that keeps the order of a key on purpose. It reports whether only such events were
// left. The plan then goes on, because other keys still have to arrive.
func (x *execution) excuseEventsBehindDeadLetters() bool {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	hasExcused := false
	for _, e := range x.events {
		if x.Config.KeepsOrder && e.waits() && x.firstUnpublished(e.key).isDeadLetter {
			x.QualifyIf(true, rows.BrokerFault, "the later events of a key wait behind its dead letter")
			e.waitsOnPurpose = true
			hasExcused = true
		}
	}
	return hasExcused && !slices.ContainsFunc(x.events, (*event).waits)
}

// mayBeDeadLetter is false for an event that came after a long fault, and that the relay has never tried to send. Only a dead letter
// of its own key can be a reason for that. The caller holds x.Mu.
func (x *execution) mayBeDeadLetter(e *event) bool {
	hadNoChance := e.followsLongFault && e.sends == 0 && e.faultsBeforeWrite == x.faultsFired
	if hadNoChance && !x.firstUnpublished(e.key).isDeadLetter {
		return false
	}
	return x.faultsFired > 0 || x.hasClockStep()
}

// overdueEvents returns the events that should have been published by now. The caller holds x.Mu.
func (x *execution) overdueEvents() (overdue []*event) {
	var certain []*event
	for _, e := range x.events {
		if !e.waits() {
			continue
		}
		head := x.firstUnpublished(e.key)
		overdue = append(overdue, e)
		if e.followsLongFault && (head == e || head.isDeadLetter) { // any other head may still be backing off
			certain = append(certain, e)
		}
	}
	if x.scene.Beyond == "" || certain == nil {
		return overdue
	}
	x.scene.Beyond = ""
	return certain
}

func (x *execution) firstUnpublished(key string) *event {
	isUnpublished := func(e *event) bool { return e.key == key && (e.waits() || e.isDeadLetter && !e.isPublished) }
	return x.events[slices.IndexFunc(x.events, isUnpublished)]
}
