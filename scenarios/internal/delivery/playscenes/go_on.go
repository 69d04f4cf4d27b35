package playscenes

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
)

// After its first finding, a test goes on to fill the other rows of its table. It plays the remaining scenes, then schedules and
// random plans for one more budget, and in the end it confirms what needs a wait.

// scenesTimeout is for code whose failures make each scene wait.
const scenesTimeout = 3 * time.Minute

// goOn returns the report of all findings. found receives it before the run goes on.
func (s *Series) goOn(ctx context.Context, first checker.Report, found func(checker.Report)) checker.Report {
	f := s.findingOf(first)
	_, keysOfQueue := f.risk.Split()
	hasNamedRisk := f.risk != "" && !f.isCell()
	stopsHere := s.Config.StopsAtFirst || (s.Config.LeavesTableOpen && !hasNamedRisk)
	if stopsHere || keysOfQueue != nil { // the kit measures a queue that may lose jobs in another way
		return first
	}
	s.addFinding(f)
	if s.Config.FailFast {
		return s.reportOfFindings(findings.FailedFast)
	}
	found(s.reportOfFindings(""))
	if o := s.firstFailed; o.isFaithful || o.isSlow() { // its scene would wait again
		s.setAside(o)
	}
	if s.Config.Progress != nil {
		s.Config.Progress(fmt.Sprintf("%s: found %s when %s; looking for further bugs", s.Name, f.Result, f.When))
	}
	return s.reportOfFindings(s.fillTable(ctx))
}

// fillTable plays all that is left, and returns a sentence that says how that has ended.
func (s *Series) fillTable(ctx context.Context) (ending string) {
	ending = s.playRest(ctx)
	s.confirmPostponed(ctx)
	return ending
}

// playRest is [Series.fillTable] without the confirmations that need a wait.
func (s *Series) playRest(ctx context.Context) (ending string) {
	s.isGoingOn = true
	s.postponesWaits = true
	s.early = nil
	if slices.ContainsFunc(s.furtherViolations, func(o *Outcome) bool { return o.isFaithful }) { // their scenes would wait again
		s.postponeFurtherViolations()
	}
	ending = s.findFurther(ctx)
	s.postponeFurtherViolations()
	s.startConfirmingPostponed(ctx)
	if failure, err := s.playWaiting(ctx); err != nil {
		ending = "The run could not go on: " + err.Error()
	} else if failure != nil && failure.Violated() {
		s.addFurther(ctx, failure)
	}
	if s.skippedScene != "" {
		ending += " The run has not tried what happens after " + s.skippedScene + ", because that is slow. It will after the fixes."
	}
	return ending
}

// findFurther adds findings until no plan is left or the time is over. It returns a sentence that says which of them it was.
func (s *Series) findFurther(ctx context.Context) (ending string) {
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	budget := s.Config.Work().Budget
	timer := time.AfterFunc(max(scenesTimeout, budget), cancel)
	defer timer.Stop()
	hasPlayedScenes := false
	s.afterScenes = sync.OnceFunc(func() {
		hasPlayedScenes = limited.Err() == nil
		timer.Reset(budget)
	})
	for {
		failure, err := s.findFailure(limited)
		if failure != nil && failure.Violated() {
			s.addFurther(limited, failure)
		}
		switch {
		case limited.Err() != nil && !hasPlayedScenes:
			return "The time ended before each fault was tried, so there may be further bugs."
		case limited.Err() != nil:
			return "Apart from that, the run found nothing before its time was over. A larger Budget tries more races."
		case err != nil:
			return "The run could not go on: " + err.Error()
		case failure == nil:
			return "Apart from that, the run found nothing."
		case !failure.Violated():
			return "The run could not go on: " + failure.Report.Limit
		}
	}
}

// settleFurther takes what a confirmation has left of a violation, and returns an outcome with which the run goes on.
func (s *Series) settleFurther(ctx context.Context, first Outcome, counts *Outcome) *Outcome {
	if counts.passed() {
		return counts
	}
	if counts.Violated() {
		s.addFurther(ctx, counts)
	} else {
		s.giveUpOnWithdrawn(&counts.Report)
	}
	first.hide(first.Report.Reasons[0].Wrong)
	return &first
}

func (s *Series) addFurther(ctx context.Context, failed *Outcome) {
	small := s.withoutBystanders(ctx, s.shrink(ctx, failed))
	if small == nil {
		s.explain(failed)
		return
	}
	r := s.Failure(small)
	r.Replay = fmt.Sprintf("%d of %d", min(small.runsAlone, 1), max(small.runsAlone, 1))
	s.tryServiceFacts(ctx, small, &r)
	f := s.findingOf(r)
	f.isConfirmed = small.IsProof() || small.runsAlone > 0
	s.addFinding(f)
}

// explain notes that a violation has turned out to be a known finding. Thousands of schedules may have the same causes, so from now
// on those count as known, too. Each scene gets its own controls.
func (s *Series) explain(o *Outcome) {
	if !o.Scene.Random {
		return
	}
	reason := o.Report.Reasons[0]
	s.findingsMu.Lock()
	defer s.findingsMu.Unlock()
	explained := finding{causes: rowOf(reason.MessageID, o.Log, "")}
	explained.Invariant = reason.Invariant
	s.explained = append(slices.Clip(s.explained), explained)
}

func (s *Series) isExplained(o *Outcome) bool {
	s.findingsMu.Lock()
	defer s.findingsMu.Unlock()
	return o.Scene.Random && slices.ContainsFunc(s.explained, func(f finding) bool { return f.covers(o) })
}

// hideIfKnown takes the verdict from an outcome that shows only a known finding, or whose confirmation is postponed. The run then
// goes on past it.
func (s *Series) hideIfKnown(o *Outcome) {
	if !s.isGoingOn || !o.Violated() {
		return
	}
	verdict := o.Report.Reasons[0].Wrong
	if o.isNewBeside(s.confirmedFindings()) && !s.isExplained(o) {
		if !s.postponesWaits || !o.needsWait() {
			return
		}
		s.postpone(o)
	}
	o.hide(verdict)
}

// postponeFurtherViolations takes those that ran beside the first finding.
func (s *Series) postponeFurtherViolations() {
	for _, o := range s.furtherViolations {
		s.setAside(o)
	}
	s.furtherViolations = nil
}

// setAside keeps a violation for the table, so that its scene does not run again.
func (s *Series) setAside(o *Outcome) {
	s.postpone(o)
	s.tally.hidden[o.Scene.Title] = o.Report.Reasons[0].Wrong
}

// withoutSlowScenes spares a red run the scenes that would multiply its time.
func (s *Series) withoutSlowScenes(batch []Scene) []Scene {
	return slices.DeleteFunc(slices.Clone(batch), func(scene Scene) bool {
		isSkipped := scene.IsSlow && s.isGoingOn
		if isSkipped {
			s.skippedScene = scene.Title
		}
		return isSkipped
	})
}

// hasResult reports whether a run that goes on can skip a scene.
func (s *Series) hasResult(scene Scene) bool {
	hasPassed := slices.Contains(s.report.HandWritten, scene.Title) || slices.Contains(s.excused, scene.Title)
	return s.isGoingOn && (hasPassed || s.tally.hidden[scene.Title] != "")
}
