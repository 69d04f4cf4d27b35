package rig

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Entry is one kind of code under test. [Rig.Test] calls its methods in this order.
type Entry interface {
	// SetUp runs before the first plan. It may open lanes.
	SetUp(context.Context) error
	// Learn measures code that has passed the first scene. It returns a report if the test cannot go on.
	Learn(context.Context, *playscenes.Series) (*checker.Report, error)
	playscenes.Player
	// Describe notes the facts and gaps that only this entry knows. All plans have ended.
	Describe(*checker.Report)
}

// PassExtender is an [Entry] that measures more once all plans have passed.
type PassExtender interface {
	ExtendPass(context.Context, *checker.Report) error
}

// Test is the whole test of a handler, a loop or a relay. found receives the report of a violation before its plan shrinks.
func (r *Rig) Test(ctx context.Context, e Entry, found func(checker.Report)) (report checker.Report, err error) {
	// Set up.
	defer func() { err = errors.Join(err, r.tearDown(ctx)) }()
	series, err := r.setUp(ctx, e)
	if err != nil {
		return checker.Report{}, err
	}
	defer series.Pauses.Watch()()
	defer func() {
		isWholeTest := found != nil && r.Config.Plan == ""
		if isWholeTest && report.Verdict != "" {
			series.Untried = r.untried
			series.Conditions = r.conditions
			series.AddTable(&report)
		}
	}()

	// Measure. If the scene in which nothing goes wrong fails, no other plan would show more.
	failure, err := series.First(ctx, e.FirstScenes()[0])
	if failure != nil || err != nil {
		return series.Failure(failure), err
	}
	if ended, err := r.learn(ctx, e, series); ended != nil {
		return *ended, err
	}

	// Play scenes, schedules and random plans, up to the first violation that is confirmed. Then shrink its plan.
	switch {
	case r.InsteadOfPlans != nil:
		report, err = r.InsteadOfPlans(series)
	case r.Config.Plan != "":
		report, err = series.Replay(ctx)
	default:
		report, err = series.Run(ctx, func(violated checker.Report) {
			r.IsRed.Store(true)
			found(violated)
		})
		if extender, extends := e.(PassExtender); extends && err == nil && report.Verdict == checker.Pass {
			err = extender.ExtendPass(ctx, &report)
		}
	}

	// Report what was measured and what was left out, and whether a pass is complete.
	e.Describe(&report)
	r.describe(&report)
	return report, err
}

func (r *Rig) setUp(ctx context.Context, e Entry) (*playscenes.Series, error) {
	if err := errors.Join(r.Config.CheckScenesRun(r.tier), r.Sender.Check()); err != nil {
		return nil, r.Errorf("%w", err)
	}
	if instance.UsesFile(r.Harness) {
		if r.Loop != nil {
			return nil, r.Errorf("sqlitetest takes no loop and no relay: test the handler with Database.Handler")
		}
		r.Forbid(playscenes.ReusedBackends)
	}
	r.Config.ChooseSeed()
	r.meter = activity.Of(ctx)
	r.meter.Enter("setting up")
	if err := e.SetUp(ctx); err != nil {
		return nil, err
	}
	series := &playscenes.Series{Player: e, Config: r.Config, Name: r.Name, Tier: r.tier, AtOnce: r.PlansAtOnce, Called: &r.Called}
	series.OfHandler = r.TestsHandler
	series.Repeater.Patience = r.Config.ProcessorTimeout()
	series.Repeater.IsBusy = r.Config.MachineIsBusy
	r.pauses.Store(&series.Pauses)
	series.Begin()
	return series, nil
}

// learn returns a report if the test ends here. After an error that report is empty.
func (r *Rig) learn(ctx context.Context, e Entry, series *playscenes.Series) (*checker.Report, error) {
	r.meter.Enter("learning from clean messages")
	ended, err := e.Learn(ctx, series)
	if err != nil {
		return new(checker.Report), err
	}
	if r.Watches() {
		r.askAboutWatches()
	}
	if r.InsteadOfPlans == nil {
		for _, question := range r.doubts() {
			r.Config.SayQuestion(r.Name, question)
		}
	}
	if r.Config.DeferredWork > 0 || r.hasProcesses.Load() { // each plan waits for polls or starts
		series.DrawsFor = 2 * time.Minute
	}
	return ended, nil
}

func (r *Rig) describe(report *checker.Report) {
	if r.Watches() {
		r.describeWatches(report)
	}
	if r.Config.MayRepeat && r.tier != plan.Relay {
		report.Facts = append(report.Facts, checker.RepeatsAccepted)
	}
	for _, doubt := range r.Names.Doubts(r.Sender.New(1).All[0]) {
		r.Undecided(doubt.Kind, doubt.Text)
	}
	for _, option := range r.Config.Unasked(r.tier, r.Claimless) {
		r.NotAsked(option.Name, option.Checks)
	}
	r.Gaps.addTo(report)
	if report.Scope != nil {
		report.Assess()
	}
}

// tearDown gives the team's code a moment to return. Killed code may hang for ever, because it waits for something that died with it.
func (r *Rig) tearDown(ctx context.Context) error {
	r.StopBackground()
	_ = timeout.Run(context.WithoutCancel(ctx), timeout.Grace, func(context.Context) error {
		r.code.Wait()
		return nil
	})
	return r.closeLanes()
}
