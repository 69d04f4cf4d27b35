package handlertest

import (
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file decides which fault a delivery meets at each of its stops.

// workFailure is what has become of [plan.Step.FailedEffect].
type workFailure struct {
	hasHappened    bool
	requestsBefore int
}

// brokenRequest is the request that the step's fault has hit.
type brokenRequest struct {
	text    string
	since   time.Time
	retries int
	isOver  bool // the delivery has come to another request
}

// maxBrokenRetries ends a fault for code that retries without a pause, and never gives up. Drivers retry three times.
const maxBrokenRetries = 10

// decide returns the step's fault if this is its place. With a point, Step.Request says which of several effects it means.
func (d *delivery) decide(stop *instance.Stop) plan.Fault {
	d.holdCommit(stop)
	d.mu.Lock()
	defer d.mu.Unlock()
	s, step := d.execution.suite, &d.step
	point := d.pointOf(stop)
	fault := rig.FaultAt(stop, step.Fault)
	isNamed := d.isNamedRequest(stop)
	d.lastNumber = max(d.lastNumber, stop.Number)
	if stop.IsIncidental {
		s.habits.hasIncidental.Store(true)
	}
	if stop.Remote {
		d.calledProvider = true
	}
	if stop.External {
		d.hasExternalEffect = true
	}
	if d.hasFired {
		return d.decideAfterFault(stop)
	}
	if point == plan.BeforeEffect && d.effects == step.FailedEffect && step.Point != plan.InJob {
		d.workFailure = workFailure{hasHappened: true, requestsBefore: d.lastNumber}
		return rig.FaultAt(stop, plan.EffectRequestLost)
	}
	if fault == plan.Panic && s.clean.sharesLock && !d.execution.survivesPanics() {
		d.execution.RuleOut("a lock in the test's process would outlive the panic")
		return plan.NoFault
	}
	if d.endsContextBeforeNextStop(stop, point) {
		stop.AtNextStop(d.firePostponed)
		return plan.NoFault
	}

	// If a step both holds a request and breaks one, the name belongs to the held request. The other one goes by its number.
	holdsAndBreaks := step.Held > 0 && step.Point == "" && step.Request > 0
	isAtRequest := isNamed || (holdsAndBreaks && stop.Number == step.Request)
	isAtPoint := step.Point != "" && point == step.Point && d.effects == max(step.Request, 1)
	if !isAtRequest && !isAtPoint {
		return plan.NoFault
	}
	if isNamed && step.Held > 0 {
		fault = plan.Stall
	}
	return d.fire(stop, fault)
}

// fire needs d.mu.
func (d *delivery) fire(stop *instance.Stop, fault plan.Fault) plan.Fault {
	switch {
	case d.step.When == plan.After && stop.Request != nil:
		stop.AfterReply(d.firePostponed)
		return plan.NoFault
	case d.step.When == plan.During && !stop.External:
		d.execution.RuleOut(rows.NoCall)
		return plan.NoFault
	case d.step.When == plan.During:
		stop.LosesReply = true
	}
	d.hasFired = d.execution.CanInject(fault, stop)
	if !d.hasFired {
		return plan.NoFault
	}
	stop.Aim(&d.step)
	stop.AwaitsDeadlineFor = d.deadlineWait()
	if stop.Request != nil {
		d.broken = brokenRequest{text: stop.Request.Text, since: time.Now()}
	}
	return fault
}

// endsContextBeforeNextStop reports whether the context is to end after an effect whose end the kit does not see: the response of a
// provider by URL, or the reply to a watched write. If it ended now, the code could not know of its effect. It needs d.mu.
func (d *delivery) endsContextBeforeNextStop(stop *instance.Stop, point plan.Point) bool {
	step := &d.step
	endsAfterEffect := step.Fault == plan.ContextCancelled && step.Point == plan.AfterEffect && step.When == ""
	if !endsAfterEffect || d.effects != max(step.Request, 1) {
		return false
	}
	isWatchedWrite := point == plan.BeforeEffect && stop.Request != nil
	isAfterCallByURL := point == plan.AfterEffect && stop.Relayed && stop.Point == plan.AfterEffect
	return isWatchedWrite || isAfterCallByURL
}

func (d *delivery) firePostponed(stop *instance.Stop) plan.Fault {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.execution.suite
	if stop.Request != nil && s.clean.sendsHTTP && !d.consumer.HasProcesses() {
		s.coverage.endedInNextRequest.Store(true)
	}
	d.hasFired = true
	return d.step.Fault
}

// decideAfterFault breaks the retries of a broken request, and holds the next one, if the step says so. It needs d.mu.
func (d *delivery) decideAfterFault(stop *instance.Stop) plan.Fault {
	broken := &d.broken
	if stop.Number == 0 || broken.isOver {
		return plan.NoFault
	}
	faultLasts := broken.retries < maxBrokenRetries && time.Since(broken.since) < d.execution.suite.times.outage()
	if d.step.HitsRetries && stop.Request.Text == broken.text && faultLasts {
		broken.retries++
		return d.step.Fault
	}
	broken.isOver = true
	if d.step.HoldsNext {
		return plan.Stall
	}
	return plan.NoFault
}

// holdCommit delays a commit of a process that is to crash after its response. If the process answers without waiting for the
// commit, the crash comes first and loses it. The kit cannot see whether the process waits, so the delay has a fixed length.
func (d *delivery) holdCommit(stop *instance.Stop) {
	isCommit := stop.Request != nil && stop.Request.Role == proxy.Commit
	if d.crashesAtEnd() && isCommit && d.consumer.HasProcesses() {
		timeout.Pause(d.consumer.Env.Alive, instance.DefaultPatience)
	}
}

func (d *delivery) crashesAtEnd() bool {
	return d.step.Fault == plan.Crash && d.step.Point == plan.AfterComplete
}

// pointOf says where a stop lies in relation to an effect. A watched effect has no points of its own, so its request stands for them.
func (d *delivery) pointOf(stop *instance.Stop) plan.Point {
	followsEffect := d.afterEffect
	if stop.Request != nil && stop.Number == 0 {
		return ""
	}
	clean := &d.execution.suite.clean
	d.afterEffect = stop.Request != nil && clean.effectRequest != "" && d.execution.withoutIDs(stop.Request.Text) == clean.effectRequest
	isEffect := stop.Name != "" || !stop.Remote
	switch {
	case followsEffect && d.step.Point == plan.AfterEffect && d.effects == max(d.step.Request, 1), isEffect && stop.Point == plan.AfterEffect:
		return plan.AfterEffect
	case d.afterEffect, isEffect && stop.Point == plan.BeforeEffect:
		d.effects++
		return plan.BeforeEffect
	}
	return ""
}
