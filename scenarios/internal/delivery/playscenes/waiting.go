package playscenes

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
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
	IsDropped                // the series draws another plan
)

// Waiter is a [Player] that can wait in the background.
type Waiter interface {
	// StartConfirming begins the long run that will decide about a violation: the patient one for a timeout, and otherwise the
	// control [HoldsStalled]. The result is nil if no run has begun. Otherwise it waits for that run, and any goroutine may call it.
	StartConfirming(context.Context, *Outcome) (fails func(context.Context) bool)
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
		if !o.IsWaiting {
			ended = append(ended, o)
		} else if !slices.ContainsFunc(s.waiting, isSame) {
			s.waiting = append(s.waiting, o.Scene)
		}
	}
	return ended
}

// playWaiting judges the scenes that have waited in the background.
func (s *Series) playWaiting(ctx context.Context) (*Outcome, error) {
	waiting := s.waiting
	s.waiting = nil
	if len(waiting) == 0 {
		return nil, nil
	}
	return s.playScenes(ctx, [][]Scene{waiting}, WaitsInPlace)
}

// suspectedTimeout ends the search for a first finding, because a violation is being confirmed in the background.
type suspectedTimeout struct{ *Outcome }

func (suspectedTimeout) Error() string { return "playscenes: a timeout is being confirmed" }

// runPastSuspicion fills the table while the kit waits for a message that seems stuck. If no violation is confirmed in the end, the
// test has to begin again.
func (s *Series) runPastSuspicion(ctx context.Context, stuck *Outcome, found func(checker.Report)) (r checker.Report, isRed bool) {
	s.postpone(stuck)
	ending := s.fillTable(ctx)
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
