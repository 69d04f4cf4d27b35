package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// compare logs whether the watched data shows the effect of each acknowledged message once. Deferred work gets its time first.
func (x *execution) compare(ctx context.Context) (right bool, err error) {
	events, right, err := x.suite.work.awaitResult(ctx, x)
	for _, e := range events {
		x.logFor(e.Message, e.What, e.Detail)
	}
	return right, err
}

// dueMessages returns the messages that must have had their effect by now.
func (x *execution) dueMessages() (due []int) {
	for k := 1; k <= len(x.deliveryCounts); k++ {
		if x.happened(k, deliverylog.Acknowledged) && (!x.happened(k, deliverylog.MessageAside) || x.Plan.IsFaultless()) {
			due = append(due, k)
		}
	}
	return due
}

// watched compares the team's data with that of clean deliveries.
func (x *execution) watched(ctx context.Context) (events []deliverylog.Event, right bool, err error) {
	dead, err := x.Lane.Data.DeadLetters(ctx, x.messages)
	for _, k := range dead {
		if !x.happened(k, deliverylog.MessageAside) {
			x.logFor(k, deliverylog.MessageAside, "")
		}
	}
	if err != nil {
		return nil, false, err
	}
	return x.suite.workload.result(ctx, x)
}

// hasEffects reports whether each due message has had the effects that a clean delivery announces. If only the common result of
// the messages counts, [workload.result] counts their effects.
func (x *execution) hasEffects(ctx context.Context) (bool, error) {
	s := x.suite
	if !s.input.eachHasEffect {
		return true, nil
	}
	rows, err := x.committed(ctx)
	least := len(s.clean.effectNames)
	if !s.Watches() {
		least = max(least, 1)
	}
	lacksEffect := func(k int) bool {
		announced := x.find(k, deliverylog.EffectApplied, deliverylog.KeyedEffect)
		written := rows[observe.RowID(x.messages.All[k-1].Event)]
		return len(announced)+len(written) < least
	}
	return !slices.ContainsFunc(x.dueMessages(), lacksEffect), err
}

// committed reads the kit's table of effects, unless the handler has never asked for a statement.
func (x *execution) committed(ctx context.Context) (map[string][]observe.Row, error) {
	if !x.suite.habits.writesRows.Load() {
		return nil, nil
	}
	return observe.Committed(ctx, x.suite.Harness, x.Lane.Namespace)
}

// finish ends the plan's consumers, and returns its log with the committed effects.
func (x *execution) finish(ctx context.Context, title string) (*deliverylog.Log, error) {
	if err := x.end(ctx); err != nil {
		return nil, err
	}
	rows, err := x.committed(ctx)
	for _, d := range x.begunDeliveries() {
		for _, p := range d.parts {
			for _, row := range rows[observe.RowID(p.sent.Event)] {
				if row.Delivery == p.number {
					x.log(d, p, deliverylog.CommittedEffect, row.Name)
				}
			}
		}
	}
	x.logFailedChecks()
	for _, d := range x.begunDeliveries() {
		if d.HasStoppedRenewing() { // a slow heartbeat may lose its claim to one failure, but it must go on
			d.log(deliverylog.RenewsClaims, "")
		}
	}
	s := x.suite
	switch {
	case !x.happened(0, deliverylog.EffectPanics):
	case x.survivesPanics() || x.hasRecoveredPanic():
		x.logForAll(deliverylog.SurvivesPanics, "")
	case s.Upstream == "":
		x.logForAll(deliverylog.SharesMemory, "")
	}
	if s.http.isMiddleware.Load() {
		servers := ""
		if x.isOneProcess() {
			servers = deliverylog.InSameProcess
		}
		x.logForAll(deliverylog.OfMiddleware, servers)
	}
	if x.happened(0, deliverylog.WindowOver) {
		x.logForAll(deliverylog.ResultsShared, "")
	}
	if x.omittedPause != "" {
		x.logForAll(deliverylog.PauseLeftOut, x.omittedPause)
	}
	return x.Recorded(title, s.times.minLease), err
}

// hasRecoveredPanic reports whether the code itself has turned a panic of its work into an answer.
func (x *execution) hasRecoveredPanic() bool {
	return slices.ContainsFunc(x.begunDeliveries(), func(d *delivery) bool { return d.hasRecovered.Load() })
}

// judge delivers each message until it is done, and judges the plan.
func (x *execution) judge(ctx context.Context, scene playscenes.Scene) (*playscenes.Outcome, error) {
	unplanned := x.unplannedDelay()
	if err := x.settle(ctx); err != nil {
		return nil, err
	}
	if err := x.awaitAcks(ctx); err != nil {
		return nil, err
	}
	if err := x.askAboutRepeatedRows(ctx); err != nil {
		return nil, err
	}
	l, err := x.finish(ctx, scene.Title)
	if err != nil {
		return nil, err
	}
	happened := x.suite.Tell(asLogged(x.Plan, l)).Title
	if scene.Random {
		l.Scene = happened
	}
	x.noteRequests()
	allFired := x.noteFiredFaults()
	lacksPause := x.omittedPause != "" && !scene.Random
	if lacksPause && x.suite.times.isLeaseTooLong {
		x.RuleOut(leaseIsTooLong)
	}
	o := x.Judge(scene, l, !allFired || x.hasSkippedStep, happened)
	if x.hasEmptyResult() && !x.happened(1, deliverylog.Acknowledged) {
		o.Report.Effects.None = 0 // the wrapper has refused the result, and the kit did not deliver the message again
	}
	if o.Violated() {
		x.suite.habits.hasViolated.Store(true)
	} else {
		x.checkFirstOnlyEffects(happened)
	}
	if lacksPause && !x.suite.times.isLeaseTooLong {
		note.Doubt(&o.Report, note.OmittedPause, "a scene lacked "+x.omittedPause)
	}
	o.Shortcuts |= x.shortcutsTaken(l)
	o.JobWait = x.jobs.JobWait()
	o.HasAdapter = x.suite.clean.isWrapper || l.Has(deliverylog.OfMiddleware)
	timing := intime.Deliveries{Log: l, Took: x.Now(), Paused: x.plannedPause, Blocked: x.Group.Guessed, Unplanned: unplanned}
	hasUnavoidableRepeat := o.Report.Counts.Unavoidable > 0 && !x.suite.Config.MayRepeat
	isLate := hasUnavoidableRepeat && timing.OutlastLease()
	if isLate || o.Report.Verdict == checker.Inconclusive {
		o.MarkDoubtful()
	}
	if x.Group.Guessed > 0 {
		x.suite.coverage.guessed.Add(1)
	}
	failsWithoutFault := x.Plan.IsUndisturbed() && o.IsProof() && !l.Has(deliverylog.Acknowledged)
	if o.Misuse == nil && failsWithoutFault {
		o.Misuse = setUpError(l.Events) // each delivery failed after its effect
	}
	return o, nil
}

// unplannedDelay is by how much the steps took longer than their pauses and their work.
func (x *execution) unplannedDelay() time.Duration {
	driverHasWaited := x.happened(0, deliverylog.NetworkBroken, deliverylog.ServerCrashed, deliverylog.LostRequest)
	if driverHasWaited || x.suite.times.pollsForClaim {
		return 0
	}
	work := time.Duration(len(x.begunDeliveries())) * x.suite.clean.deliveryTime
	return x.Now() - x.plannedPause - x.Group.Guessed - work
}

// noteFiredFaults notes which of the plan's faults the handler has met, and reports whether all of them fired.
func (x *execution) noteFiredFaults() (allFired bool) {
	allFired = true
	for _, d := range x.begunDeliveries() {
		fired := rig.Locked(&d.mu, func() bool { return d.hasFired })
		f := d.step.Fault
		if f == plan.NoFault {
			continue
		}
		if fired && f.IsError() { // the proxy spares some requests, so ask the log
			fired = d.did(deliverylog.ServerError) || (d.step.Point == plan.InJob && x.happened(0, deliverylog.ServerError))
		}
		if f == plan.Conflict && fired && d.did(deliverylog.Acknowledged) {
			x.suite.coverage.retriesConflicts.Store(true)
		}
		x.suite.noteFault(f, fired, d.did(deliverylog.Retried))
		if !fired && d.parts[0].number <= 1 { // a duplicate does not come to the effect, so its fault need not fire
			allFired = false
		}
	}
	return allFired
}

// asLogged returns a plan without the faults and steps that have left no trace in its log.
func asLogged(p *plan.Plan, l *deliverylog.Log) *plan.Plan {
	steps := slices.DeleteFunc(slices.Clone(p.Steps), func(s plan.Step) bool {
		trace, has := map[model.Kind]deliverylog.Step{
			plan.CrashStep: deliverylog.WorkerCrashed, plan.ClockStep: deliverylog.TimePasses, plan.ServerCrashStep: deliverylog.ServerCrashed,
		}[s.Verb]
		return has && !l.Has(trace)
	})
	for i := range steps {
		s := &steps[i]
		if !slices.ContainsFunc(instance.Traces(s.Fault), l.Has) {
			s.Fault = plan.NoFault
		}
		if !l.Has(deliverylog.LateRequest) {
			s.Held = 0
		}
	}
	return plan.With(p, steps)
}
