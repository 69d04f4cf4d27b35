package playscenes

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// A test takes its longest wait in real time, and not the sum of its waits. So the player begins each long wait in the background,
// and the series asks for its outcome after the other plans.

// OnWait says what becomes of a plan that comes to a long wait in real time.
type OnWait int

// A player may ignore the last two. Otherwise their outcomes have [Outcome.IsWaiting].
const (
	WaitsInPlace      OnWait = iota
	WaitsInBackground        // the series plays the scene again later, with WaitsInPlace
	IsDropped                // the series draws another plan, and plays this one later unless it has [Outcome.IsDropped]
)

// Waiter is a [Player] that can wait in the background.
type Waiter interface {
	// StartConfirming begins the long run that will decide about a violation: the patient one for a timeout, and otherwise the
	// control [HoldsStalled]. The result is nil if no run has begun. Otherwise it waits for that run, and any goroutine may call it.
	StartConfirming(context.Context, *Outcome) (fails func(context.Context) bool)
}

// Pauser is a [Player] whose scenes may have [Scene.HasRealPause].
type Pauser interface {
	// BeginPause starts such a scene in the background, before its turn.
	BeginPause(context.Context, Scene)
}

func (s *Series) beginPauses(ctx context.Context, scenes []Scene) {
	for _, scene := range scenes {
		if pauser, canWait := s.Player.(Pauser); canWait && scene.HasRealPause && !s.runsOneAtATime() {
			pauser.BeginPause(ctx, scene)
		}
	}
}

func (s *Series) startConfirming(ctx context.Context, o *Outcome) (fails func(context.Context) bool) {
	waiter, canWait := s.Player.(Waiter)
	if !canWait || !o.needsWait() {
		return nil
	}
	return waiter.StartConfirming(ctx, o)
}

func (s *Series) startConfirmingPostponed(ctx context.Context) {
	for _, f := range s.knownFindings() {
		if f.postponed != nil {
			s.startConfirming(ctx, f.postponed)
		}
	}
}

// needsRerun is false for a faithful run. But the first finding of a test has to be beyond the influence of other plans.
func (s *Series) needsRerun(o *Outcome) bool {
	needsHeartbeat := o.Log.Has(deliverylog.RenewsClaims) // which the other plans may have delayed
	isFirstInDoubt := o.MayBeDisturbed && !s.isGoingOn
	return !o.isFaithful || needsHeartbeat || isFirstInDoubt
}

// MarkFaithful notes that the run had new workers and new data, and has recorded the lines of code. So it needs no rerun alone.
func (o *Outcome) MarkFaithful() {
	o.isFaithful = true
	o.hasAskedForLines = true
}

// setWaitingAside returns the outcomes of the plans that have ended, and keeps the other scenes for [Series.playWaiting].
func (s *Series) setWaitingAside(outcomes []Outcome) (ended []Outcome) {
	for _, o := range outcomes {
		isSame := func(known Scene) bool {
			return known.Title == o.Scene.Title && known.Plan.Print() == o.Scene.Plan.Print()
		}
		switch {
		case !o.IsWaiting:
			ended = append(ended, o)
		case o.IsDropped:
			s.droppedPlans++
		case !slices.ContainsFunc(s.waiting, isSame):
			s.waiting = append(s.waiting, o.Scene)
		}
	}
	return ended
}

// playWaiting judges the plans that have waited in the background. The scenes come first, because they tell a bug better.
func (s *Series) playWaiting(ctx context.Context) (*Outcome, error) {
	var scenes, random []Scene
	for _, scene := range s.waiting {
		if scene.isDrawn {
			random = append(random, scene)
		} else {
			scenes = append(scenes, scene)
		}
	}
	s.waiting = nil
	if failed, err := s.awaitScenes(ctx, scenes); failed != nil || err != nil {
		return failed, err
	}
	if s.isGoingOn { // a red test gives its random plans no more than a budget
		return nil, nil
	}
	return s.awaitScenes(ctx, random)
}

func (s *Series) awaitScenes(ctx context.Context, scenes []Scene) (*Outcome, error) {
	if len(scenes) == 0 {
		return nil, nil
	}
	return s.playScenes(ctx, [][]Scene{scenes}, WaitsInPlace)
}

// suspectedTimeout ends the search for a first finding, because a violation is being confirmed in the background.
type suspectedTimeout struct {
	*Outcome
	fails func(context.Context) bool // see [Waiter]
}

func (suspectedTimeout) Error() string { return "playscenes: a timeout is being confirmed" }

// runPastSuspicion fills the table while the kit waits for a message that seems stuck. If no violation is confirmed in the end, the
// test has to begin again.
func (s *Series) runPastSuspicion(ctx context.Context, stuck suspectedTimeout, found func(checker.Report)) (r checker.Report, isRed bool) {
	s.postpone(stuck.Outcome)
	ending := s.playRest(ctx)
	if stuck.Log.Has(deliverylog.JobOverdue) && !stuck.fails(ctx) { // the queue is slow, so no plan so far has waited long enough
		s.removeFindings(func(f finding) bool { return f.postponed != nil && !f.postponed.IsProof() })
		_, _ = s.PlayPatiently(ctx, stuck.Outcome) // the player learns that; the scene runs again, and reports any error
	}
	s.confirmPostponed(ctx)
	if len(s.confirmedFindings()) > 0 {
		r = s.reportOfFindings(ending)
		found(r)
		return r, true
	}
	for _, f := range s.knownFindings() {
		if f.Invariant != model.EveryMessageEnds { // a harm that one run has shown must not vanish
			note.Doubt(&s.flaky, note.Unconfirmed, f.report.Reasons[0].Sentence+" That did not happen again")
			s.flaky.KeepEvidence(&f.report)
		}
	}
	s.isGoingOn = false
	s.findings = nil
	s.explained = nil
	s.beginAgain()
	return r, false
}
