// Package playscenes tests a team's own code with scenes, which are plans by name, and then with random plans. It confirms a
// violation, shrinks its plan and replays it. A [Player] knows how one plan runs: handlertest, looptest and relaytest each
// have one.
//
// The package uses these terms:
//   - A [Scene] is a handwritten plan with a title. Its situation is the list of moments that its log has to show.
//   - A [Place] is a request or an effect at which the kit can hold or break a delivery.
//   - A schedule is one order of the requests of two deliveries. The search enumerates them.
//   - A shortcut makes a run faster, but less faithful; see [Shortcuts].
//   - A control run repeats a failed plan with one thing changed.
package playscenes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Player runs plans and judges them.
type Player interface {
	// Play runs plans side by side, and judges them. After a violation it may leave some out; those have no log.
	Play(ctx context.Context, scenes []Scene) ([]Outcome, error)
	// PlayAlone runs one plan while nothing else runs. It takes only the allowed shortcuts, and ages what is too long to wait for.
	PlayAlone(ctx context.Context, scene Scene, allowed Shortcuts) (*Outcome, error)
	// FirstScenes run alone, while the player gets to know the code. In the first of them nothing goes wrong.
	FirstScenes() []Scene
	// Scenes are the other scenes, in batches.
	Scenes() [][]Scene
	// Draw makes a random plan.
	Draw(number int) Scene
	// PlayPatiently gives a message that did not end all the time that the test allows. The log of the result has a fact for each
	// time that the player could not wait for.
	PlayPatiently(ctx context.Context, stuck *Outcome) (*Outcome, error)
	// Forbid keeps Play and the search from these shortcuts.
	Forbid(Shortcuts)
}

// Series is the plans of one test.
type Series struct {
	Player
	Config *config.Config
	Name   string    // of the harness
	Tier   plan.Tier // of the plans
	AtOnce int       // how many random plans run side by side
	// Optional are the shortcuts that the player can do without.
	Optional Shortcuts
	// DrawsFor is the time for the least number of random plans, if that is more than the budget.
	DrawsFor time.Duration
	// InProcess says that the code sends no requests, so that there are no schedules.
	InProcess bool
	// OtherTier is the tier of the kept plans that another series of the test plays.
	OtherTier plan.Tier
	// Called says that the code under test has called the kit at an effect at least once.
	Called *atomic.Bool
	// OfHandler says that this is the whole test of a handler. It can accept cells, and its table has each row.
	OfHandler bool
	// OfMiddleware puts the table into the words of HTTP.
	OfMiddleware bool
	// Claim decides the row of the lease.
	Claim Claim
	// Untried are the causes whose faults cannot get to the code, or to all of it, each with the reason.
	Untried map[model.Cause]string
	// Conditions say what the result of a cause rests on.
	Conditions map[model.Cause][]string
	// Pauses are those of the test's process. The caller watches them.
	Pauses intime.Pauses
	// Repeater gives further tries to a plan that runs alone.
	Repeater intime.Repeater

	report            checker.Report
	passedEarly       []string          // the titles of scenes
	doubtsOfOneRow    []string          // each is about a finding that is not confirmed
	flaky             checker.Report    // has the violations that did not recur
	longestWait       time.Duration     // how long one plan may wait; see [Series.WaitsFor]
	waitReason        string            // what it waits for
	searchTime        time.Duration     // by the search of schedules
	skippedRandom     bool              // random plans were left out, because each would take too long
	droppedPlans      int               // random plans that came to a long wait
	waiting           []Scene           // see [WaitsInBackground]
	goesPastSuspicion bool              // see [Series.runPastSuspicion]
	forbidden         Shortcuts         // after a plan had failed with them
	examined          Shortcuts         // see [violation]
	doubtful          int               // the number of random plans with [Outcome.Doubtful]
	demanded          []string          // the titles of the scenes that options ask for
	excused           []string          // the titles of the scenes with an excused violation
	ruledOut          map[string]string // by title, see [Outcome.RuledOut]
	neverFired        map[string]bool   // by title: no run of the scene has come to its fault
	unfired           []Scene           // their fault did not fire, so they have to run again
	furtherViolations []*Outcome        // of the same batch as a confirmed one
	plans             map[string]bool   // as text, to count the distinct ones
	early             *Outcome          // see [Series.PlayEarly]; it did not recur
	lastDrawn         []Scene           // may have run beside a failed one

	tally          tally
	firstFailed    *Outcome   // the run of the first finding
	isGoingOn      bool       // after the first finding
	skippedScene   string     // the title of a slow scene that such a run has left out
	postponesWaits bool       // see [Series.confirmPostponed]
	afterScenes    func()     // starts the budget of such a run; nil: the run has no finding yet
	hasSearched    bool       // so a run that goes on has only random plans left
	hasDrawn       bool       // so it has none of those left either
	findingsMu     sync.Mutex // plans side by side read the next two, and add to them
	findings       []finding
	explained      []finding // see [Series.explain]
}

// Run plays all plans, and reports what they have shown. found receives the report of the first violation before its plan shrinks.
func (s *Series) Run(ctx context.Context, found func(checker.Report)) (checker.Report, error) {
	s.goesPastSuspicion = !s.Config.StopsAtFirst && !s.Config.LeavesTableOpen && !s.Config.FailFast
	r, err := s.runToFirstFinding(ctx, found)
	s.goesPastSuspicion = false
	if suspicion, isSuspected := errors.AsType[suspectedTimeout](err); isSuspected {
		if r, isRed := s.runPastSuspicion(ctx, suspicion, found); isRed {
			return r, nil
		}
		r, err = s.runToFirstFinding(ctx, found)
	}
	if err != nil || r.Verdict != checker.Violated {
		return r, err
	}
	return s.goOn(ctx, r, found), nil
}

func (s *Series) runToFirstFinding(ctx context.Context, found func(checker.Report)) (checker.Report, error) {
	failure, err := s.findFailureOrWait(ctx)
	if failure == nil && err == nil {
		failure, err = s.playLastScenes(ctx)
	}
	isViolated := err == nil && failure != nil && failure.Violated()
	if isViolated && failure.Shortcuts.Has(SkippedTimers) {
		s.goesPastSuspicion = false
		return s.controlStall(ctx, failure, found)
	}
	return s.conclude(ctx, failure, err, found)
}

// findFailureOrWait is [Series.findFailure] with the scenes that wait in the background.
func (s *Series) findFailureOrWait(ctx context.Context) (*Outcome, error) {
	if failure, err := s.findFailure(ctx); failure != nil || err != nil {
		return failure, err
	}
	return s.playWaiting(ctx)
}

// findFailure plays the scenes, the schedules, and then random plans for a part of the budget. Each of these stages confirms
// its violations. The result is nil for a pass, and otherwise violated or inconclusive.
func (s *Series) findFailure(ctx context.Context) (*Outcome, error) {
	s.report.Scope = s.scope()
	failure, err := s.playAllScenes(ctx)
	if failure == nil && s.afterScenes != nil {
		s.afterScenes()
	}
	if err != nil || !s.Config.HasTier(plan.Concurrent) {
		return failure, err
	}
	if failure != nil {
		return s.forceBySearch(ctx, failure), nil
	}
	if !s.hasSearched {
		if failure, err = s.playSchedules(ctx); failure != nil || err != nil {
			return failure, err
		}
		s.hasSearched = true
	}
	if s.hasDrawn {
		return nil, nil
	}
	failure, err = s.playRandom(ctx)
	s.hasDrawn = failure == nil && ctx.Err() == nil
	return failure, err
}

func (s *Series) playAllScenes(ctx context.Context) (*Outcome, error) {
	batches, err := s.chosenScenes()
	if err != nil {
		return nil, noScenes{err}
	}
	if _, waitsInBackground := s.Player.(Waiter); s.isGoingOn && !waitsInBackground { // each batch would take its longest wait
		batches = [][]Scene{slices.Concat(batches...)}
	}
	s.beginPauses(ctx, slices.Concat(batches...))
	failure, err := s.playScenes(ctx, batches, WaitsInBackground)
	if failure == nil && err == nil {
		failure, err = s.playLateScenes(ctx)
	}
	return cmp.Or(failure, s.early), err
}

// noScenes is an error in the settings or the kept plans. No plan has run, so the test has no report.
type noScenes struct{ error }

func (e noScenes) Unwrap() error { return e.error }

// forceBySearch looks for a schedule that always shows a violation which a scene has shown only by chance. Without one, the
// scene's outcome stands.
func (s *Series) forceBySearch(ctx context.Context, failure *Outcome) *Outcome {
	if !failure.isUnconfirmed {
		return failure
	}
	if forced, _ := s.playSchedules(ctx); forced != nil && forced.Violated() {
		return forced
	}
	return failure
}

// conclude turns the result of [Series.findFailure] into a report.
func (s *Series) conclude(ctx context.Context, failure *Outcome, err error, found func(checker.Report)) (checker.Report, error) {
	switch {
	case errors.As(err, new(noScenes)):
		return checker.Report{}, err
	case failure == nil || err != nil:
		return s.pass(), err
	case !failure.Violated():
		failure.Report.KeepEvidence(&s.report)
		return failure.Report, nil
	}
	found(s.Failure(failure))
	return s.finish(ctx, failure)
}

// finish makes the report of a confirmed violation.
func (s *Series) finish(ctx context.Context, failed *Outcome) (checker.Report, error) {
	activity.Of(ctx).Enter("shrinking and repeating the failed plan")
	s.firstFailed = failed
	failed = s.withoutBystanders(ctx, s.shrink(ctx, failed)) // no finding is known yet
	r := s.Failure(failed)
	var err error
	r.Replay, err = s.timesFailed(ctx, failed)
	s.tryServiceFacts(ctx, failed, &r)
	return r, err
}

// Scenes is [Player.Scenes] without those that the kit cannot play.
func (s *Series) Scenes() (batches [][]Scene) {
	for _, batch := range s.Player.Scenes() {
		batches = append(batches, playable(batch))
	}
	return batches
}

// chosenScenes has those that the settings ask for, and the kept plans.
func (s *Series) chosenScenes() ([][]Scene, error) {
	if !s.Config.HasTier(plan.Handwritten) {
		return s.withKept(nil)
	}
	batches := s.Scenes()
	if only := s.Config.OnlyScenes; only != nil {
		for i := range batches {
			batches[i] = s.chosen(batches[i])
		}
		if len(slices.Concat(batches...))+len(s.chosen(lastScenesOf(s.Player))) == 0 {
			return nil, fmt.Errorf("scenarios: %s: no scene matches %q", s.Name, only)
		}
	}
	for i := range batches {
		batches[i] = slices.DeleteFunc(batches[i], s.hasPassedEarly)
		batches[i] = slices.DeleteFunc(batches[i], s.hasResult)
	}
	return s.withKept(batches)
}

// Extender is a [Player] whose scenes lead the code to further places for faults.
type Extender interface{ LateScenes() []Scene }

func (s *Series) playLateScenes(ctx context.Context) (*Outcome, error) {
	player, extends := s.Player.(Extender)
	if !extends || !s.Config.HasTier(plan.Handwritten) {
		return nil, nil
	}
	late := player.LateScenes()
	s.tally.addScenes(late...)
	late = slices.DeleteFunc(s.chosen(late), s.hasResult)
	for _, scene := range late {
		s.report.Scope.HandWritten = AppendNew(s.report.Scope.HandWritten, scene.Title)
	}
	return s.playScenes(ctx, [][]Scene{late}, WaitsInBackground)
}

func (s *Series) chosen(scenes []Scene) []Scene {
	only := s.Config.OnlyScenes
	return slices.DeleteFunc(playable(scenes), func(scene Scene) bool { return only != nil && !only.MatchString(scene.Title) })
}

// RunScenes plays the scenes only.
func (s *Series) RunScenes(ctx context.Context) (checker.Report, error) {
	failed, err := s.playScenes(ctx, s.Scenes(), WaitsInBackground)
	if failed == nil && err == nil {
		failed, err = s.playWaiting(ctx)
	}
	if failed == nil || err != nil {
		return s.pass(), err
	}
	return s.Failure(failed), nil
}

// playScenes plays scenes in batches, and returns the one that shows the mistake best. Those without a fault come first: they take
// no time, and find most mistakes. The others run side by side.
func (s *Series) playScenes(ctx context.Context, batches [][]Scene, onWait OnWait) (unconfirmed *Outcome, err error) {
	phase := "trying faults"
	if onWait == WaitsInPlace {
		phase = "awaiting the scenes with a pause in real time"
	}
	for i, batch := range batches {
		activity.Of(ctx).EnterScenes(phase, len(slices.Concat(batches[i:]...)))
		failed, err := s.playBatch(ctx, s.withoutSlowScenes(batch), onWait)
		switch {
		case err != nil:
			return failed, err
		case failed == nil:
		case failed.isUnconfirmed: // a later scene may force what chance has shown
			unconfirmed = cmp.Or(unconfirmed, failed)
		case failed.Violated() || unconfirmed == nil:
			return failed, nil
		}
	}
	return unconfirmed, nil
}

// playBatch plays scenes side by side, and then gives further runs to those that have proved nothing. It returns the first failure.
func (s *Series) playBatch(ctx context.Context, batch []Scene, onWait OnWait) (*Outcome, error) {
	outcomes, err := s.play(ctx, batch, onWait)
	if err != nil {
		return nil, err
	}
	outcomes = s.setWaitingAside(outcomes)
	s.startConfirmingPostponed(ctx)
	if failed, err := s.firstConfirmed(ctx, outcomes); failed != nil || err != nil {
		return failed, err
	}
	if failed, err := s.playDoubtful(ctx, outcomes); failed != nil || err != nil {
		return failed, err
	}
	if others := otherWays(outcomes); len(others) > 0 {
		if failed, err := s.playScenes(ctx, [][]Scene{others}, onWait); failed != nil || err != nil {
			return failed, err
		}
	}
	return s.playUnfired(ctx)
}

// otherWays returns the plans that may reach the situations which these have missed.
func otherWays(outcomes []Outcome) (scenes []Scene) {
	for i := range outcomes {
		if o := &outcomes[i]; o.Missed && o.Scene.Otherwise != nil {
			scenes = append(scenes, *o.Scene.Otherwise)
		}
	}
	return scenes
}
