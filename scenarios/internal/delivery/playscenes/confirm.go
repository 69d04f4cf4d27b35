package playscenes

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// confirmation makes the reruns that [next] asks for.
type confirmation struct {
	series *Series
	first  *Outcome // has the violation
	beside []Scene  // ran beside it

	replay    *Outcome // of the latest run alone
	otherPlan *Outcome // see otherPlanCounts
}

// suspicionOf completes "waiting until …".
func suspicionOf(o *Outcome) string {
	if !o.Violated() {
		return "a violation is confirmed or refuted"
	}
	return fmt.Sprintf("it is sure whether a message is %s when %s", o.Report.Reasons[0].Wrong, o.Log.Scene)
}

// confirm runs a failed plan again until the evidence decides, and returns the outcome that counts.
func (s *Series) confirm(ctx context.Context, first *Outcome, beside []Scene) (*Outcome, error) {
	defer activity.Of(ctx).Wait(suspicionOf(first))()
	c := &confirmation{series: s, first: first, beside: beside}
	asSeen := *first
	counts, err := c.run(ctx)
	// A search that ends with an error can still pass, so the violation has to leave a doubt.
	if err != nil && (first.IsProof() || ctx.Err() != nil) {
		s.withdraw(first, note.Deadline, "The test ended before the kit could look at that again")
	}
	if err == nil && s.isGoingOn {
		return s.settleFurther(ctx, asSeen, counts), nil
	}
	return counts, err
}

func (c *confirmation) run(ctx context.Context) (*Outcome, error) {
	s := c.series
	e := s.evidenceOf(c.first)
	if !s.needsRerun(c.first) {
		c.replay = c.first
		e.reruns = []rerun{{kind: alone, result: resultOf(c.first)}}
	}
	for {
		step := next(e)
		s.examined |= step.cause &^ Aged // plans may still age the data while no worker is at work
		if s.isGoingOn && e.isProved && step.doubt != "" {
			step.forbidden &^= SpeedOnly // wrong code often fails by chance, so that is no reason to slow down
		}
		if step.forbidden != NoShortcuts {
			s.forbid(c.first, step.forbidden)
		}
		if step.doubt != "" {
			s.withdraw(c.first, step.kind, step.doubt)
		}
		if step.ending != 0 {
			return c.conclude(ctx, step, e.count(alone))
		}

		var err error
		step.rerun.result, err = c.play(ctx, step.rerun)
		if err != nil {
			return nil, err
		}
		e.reruns = append(e.reruns, step.rerun)
	}
}

func (c *confirmation) conclude(ctx context.Context, last step, runsAlone int) (*Outcome, error) {
	switch last.ending {
	case replayCounts:
		c.replay.runsAlone = runsAlone
		return c.series.reproduceLossByCrash(ctx, c.replay)
	case violationStands:
		return c.first, nil
	case otherPlanCounts:
		return c.otherPlan, nil
	case goOn:
		return c.replay, nil
	}
	c.first.isUnconfirmed = last.ending == staysUnconfirmed
	return c.first.inconclusive(c.first.violationSentence() + " " + last.limit), nil
}

func (c *confirmation) play(ctx context.Context, r rerun) (result, error) {
	s := c.series
	switch r.kind {
	case alone:
		return c.playAlone(ctx)
	case patiently:
		return c.playPatiently(ctx)
	case withLongWait:
		return c.playWithLongWait(ctx)
	case withWarmWorkers:
		fails, err := s.failsUnder(ctx, WarmsWorkers, c.first, ReusedWorkers)
		return failedIf(fails), err
	case withTwoWorkers:
		searcher, canTell := s.Player.(Searcher)
		return failedIf(canTell && searcher.SharesConnections(ctx)), nil
	case allScenes:
		return c.playAllScenes(ctx)
	case sideBySide:
		return c.playSideBySide(ctx)
	}
	return c.playWithShortcuts(ctx, r), nil
}

func failedIf(fails bool) result {
	if fails {
		return failed
	}
	return passed
}

func (c *confirmation) playAlone(ctx context.Context) (_ result, err error) {
	c.replay, err = c.series.PlayAlone(ctx, c.first.Scene, NoShortcuts)
	if err != nil {
		return notRun, err
	}
	c.series.keepWithdrawn(c.replay)
	if c.replay.Doubtful {
		c.series.withdraw(c.first, note.BusyMachine, rerunsWereLate)
	}
	return resultOf(c.replay), nil
}

func resultOf(o *Outcome) result {
	if o.Violated() && !o.IsProof() {
		return timedOut
	}
	return failedIf(o.Violated())
}

func (c *confirmation) playPatiently(ctx context.Context) (_ result, err error) {
	if c.series.goesPastSuspicion {
		if fails := c.series.startConfirming(ctx, c.replay); fails != nil {
			return notRun, suspectedTimeout{c.replay, fails}
		}
	}
	c.replay, err = c.series.withPatience(ctx, c.replay)
	if err != nil {
		return notRun, err
	}
	c.series.keepWithdrawn(c.replay)
	return failedIf(!c.replay.passed()), nil
}

// withPatience looks again at a message that did not end in time. A proved violation is no question of time.
func (s *Series) withPatience(ctx context.Context, o *Outcome) (*Outcome, error) {
	if o.IsProof() {
		return o, nil
	}
	patient, err := s.PlayPatiently(callsite.Record(ctx), o)
	if err != nil {
		return patient, err
	}
	return patient, s.controlCrash(ctx, patient)
}

// playWithShortcuts returns no error, because a shortcut may be the cause of that, too.
func (c *confirmation) playWithShortcuts(ctx context.Context, r rerun) result {
	control, err := c.series.PlayAlone(ctx, c.first.Scene, r.allowed)
	switch {
	case err != nil:
		return broken
	case r.kind == withSuspects:
		return failedIf(c.first.recursIn(control))
	}
	return failedIf(control.Violated())
}

// recursIn reports whether another run has failed, too. Only the same violation explains a proved one.
func (o *Outcome) recursIn(again *Outcome) bool {
	if !o.IsProof() {
		return again.Violated()
	}
	return again.IsProof() && again.Report.Reasons[0].Invariant == o.Report.Reasons[0].Invariant
}

// playAllScenes ends with the failed plan, which may be no scene.
func (c *confirmation) playAllScenes(ctx context.Context) (result, error) {
	batches, err := c.series.chosenScenes()
	if err != nil {
		return notRun, err
	}
	for _, batch := range append(batches, []Scene{c.first.Scene}) {
		outcomes, err := c.series.play(ctx, batch, WaitsInPlace)
		if err != nil {
			return notRun, err
		}
		for i := range outcomes {
			if err := c.series.playIfLeftOut(ctx, &outcomes[i]); err != nil {
				return notRun, err
			}
		}
		if ended, err := c.confirmEach(ctx, outcomes); ended == failed || err != nil {
			return ended, err
		}
	}
	return passed, nil
}

// playIfLeftOut plays a scene that the player has left out after a violation, because that one may be taken back.
func (s *Series) playIfLeftOut(ctx context.Context, o *Outcome) error {
	if !o.isLeftOut() {
		return nil
	}
	played, err := s.PlayAlone(ctx, o.Scene, NoShortcuts)
	if err == nil {
		*o = *played
	}
	return err
}

// playSideBySide is the last run of plans side by side: from here on, they run one at a time.
func (c *confirmation) playSideBySide(ctx context.Context) (result, error) {
	s := c.series
	s.examined |= Parallel
	s.AtOnce = 1
	s.report.Observed = append(s.report.Observed, "plans ran one at a time, after one had failed beside others and passed alone")
	outcomes, err := s.Play(ctx, slices.Concat(c.beside, s.lastDrawn))
	if err != nil {
		return notRun, err
	}
	return c.confirmEach(ctx, outcomes)
}

// runsOneAtATime reports whether plans may disturb each other.
func (s *Series) runsOneAtATime() bool { return s.examined.Has(Parallel) }

// confirmEach returns the result of a rerun of several plans. A violation in it counts like any other.
func (c *confirmation) confirmEach(ctx context.Context, outcomes []Outcome) (result, error) {
	ended := passed
	for i := range outcomes {
		o := &outcomes[i]
		c.series.keepWithdrawn(o)
		if !o.Violated() {
			continue
		}
		if !o.IsProof() {
			ended = timedOut
		}
		counts, err := c.series.confirm(ctx, o, nil)
		if err != nil {
			return notRun, err
		}
		if !counts.passed() {
			c.otherPlan = counts
			return failed, nil
		}
	}
	return ended, nil
}
