package playscenes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// played is a plan that has ended.
type played struct {
	outcomes []Outcome
	err      error
}

// playRandom plays random plans until their budget is over. It goes on if a complete pass needs more of them.
func (s *Series) playRandom(ctx context.Context) (*Outcome, error) {
	c := s.Config
	if c.NoRandomPlans {
		return nil, nil
	}
	isAskedFor := c.Plans != 0 || !c.HasTier(plan.Handwritten) || c.Complete
	s.skippedRandom = s.longestWait > randomTime(c) && !isAskedFor
	if s.skippedRandom {
		return nil, nil // one plan would take longer than all of them may
	}
	activity.Of(ctx).Enter("trying random faults")
	lanes, err := s.openLanes(ctx)
	if err != nil {
		return nil, err
	}
	drawn := &drawing{lanes: lanes, until: time.Now().Add(s.timeLeft()), latest: time.Now().Add(c.Work().Cap)}
	if !c.Complete { // one plan may wait for seconds
		drawn.latest = time.Now().Add(min(c.Work().Cap, max(c.Budget, s.DrawsFor)))
	}
	for ctx.Err() == nil && s.drawsMore(drawn, 0) {
		if failed, err := s.playUntilViolation(ctx, drawn); failed != nil || err != nil {
			return failed, err
		}
	}
	if drawn.number < s.plansAsked() {
		s.doubt(note.ShortBudget, fmt.Sprintf("only %d of the %d plans that the test asks for ran, because the time ended", drawn.number, s.plansAsked()))
	}
	return nil, nil
}

// Spreader is a [Player] whose random plans each need the data to themselves.
type Spreader interface {
	// SpreadRandom returns in how many lanes they run from now on.
	SpreadRandom(context.Context) (int, error)
}

func (s *Series) openLanes(ctx context.Context) (int, error) {
	player, spreads := s.Player.(Spreader)
	if !spreads || s.runsOneAtATime() {
		return 1, nil
	}
	lanes, err := player.SpreadRandom(ctx)
	if ctx.Err() != nil { // the time of the test is over, and what it has shown so far counts
		return 1, nil
	}
	return lanes, err
}

// drawing is how far the random plans have come.
type drawing struct {
	lanes  int
	number int
	until  time.Time // the end of their budget
	latest time.Time // the end for the plans that the test asks for, or that a complete pass needs
}

// plansAsked is zero if the time decides. A duration replaces a number.
func (s *Series) plansAsked() int {
	if s.Config.Duration > 0 {
		return 0
	}
	return s.Config.Plans
}

// drawsMore reports whether one more plan begins beside those that run.
func (s *Series) drawsMore(d *drawing, running int) bool {
	now, asked := time.Now(), s.plansAsked()
	if now.Before(d.until) && (asked == 0 || d.number < asked) {
		return true
	}
	if !now.Before(d.latest) {
		return false
	}
	if d.number < asked {
		return true
	}
	for _, scene := range s.waiting {
		if scene.isDrawn {
			running++
		}
	}
	return s.Config.Shard.IsFirst() && s.plansLacking() > running
}

// plansLacking returns how many more random plans a complete pass needs.
func (s *Series) plansLacking() int {
	r := s.report
	r.Assess()
	for _, lack := range r.Shortfalls {
		if lack.Tier == string(plan.Concurrent) {
			return lack.Missing
		}
	}
	return 0
}

// playUntilViolation begins the next plan when one ends, so a slow plan holds up no other. After a violation nothing starts any
// more, because it is confirmed alone.
func (s *Series) playUntilViolation(ctx context.Context, d *drawing) (*Outcome, error) {
	ended := make(chan played)
	onWait := IsDropped
	if s.Config.Plans > 0 || s.Config.Duration > 0 {
		onWait = WaitsInPlace
	}
	running := 0
	atOnce := max(s.AtOnce, d.lanes)
	if s.runsOneAtATime() || s.forbidden.Has(ParallelNamespaces) {
		atOnce = s.AtOnce
	}
	start := func() {
		if !s.drawsMore(d, running) {
			return
		}
		scene := s.Draw(s.Config.Shard.PlanNumber(d.number))
		scene.isDrawn = true
		d.number++
		running++
		s.lastDrawn = append(s.lastDrawn[max(0, len(s.lastDrawn)-2*atOnce):], scene)
		go func() {
			outcomes, playErr := s.play(ctx, []Scene{scene}, onWait)
			ended <- played{outcomes, playErr}
		}()
	}
	for range atOnce {
		start()
	}
	var pending []Outcome // from the first violation on
	var err error
	for running > 0 {
		group := <-ended
		running--
		err = errors.Join(err, group.err)
		pending = append(pending, s.setWaitingAside(group.outcomes)...)
		if err != nil || slices.ContainsFunc(pending, func(o Outcome) bool { return o.Violated() || o.isLeftOut() }) {
			continue
		}
		for i := range pending {
			s.Add(&pending[i])
		}
		pending = nil
		start()
	}
	if ctx.Err() != nil { // the time of the test is over, and what it has shown so far counts
		if at := slices.IndexFunc(pending, func(o Outcome) bool { return o.Violated() && !o.IsProof() }); at >= 0 {
			s.withdraw(&pending[at], note.Deadline, "The time of the test ended before the kit could look at that again")
		}
		pending = slices.DeleteFunc(pending, func(o Outcome) bool { return !o.IsProof() })
	} else if err != nil {
		return nil, err
	}
	hasWaited := slices.ContainsFunc(pending, func(o Outcome) bool { return o.HasWaited() })
	hasProof := slices.ContainsFunc(pending, func(o Outcome) bool { return o.IsProof() })
	if hasWaited && !hasProof && !s.isGoingOn { // such a plan cannot shrink, and a scene beside it may show the same bug
		if failed, err := s.playWaiting(ctx); failed != nil || err != nil {
			return failed, err
		}
	}
	return s.firstConfirmed(ctx, pending)
}

// timeLeft is the time for random plans. The search takes up to half of it, unless the settings ask for a number of plans.
func (s *Series) timeLeft() time.Duration {
	total := randomTime(s.Config)
	if s.Config.Plans > 0 && s.Config.Duration == 0 {
		return total
	}
	if s.Config.Duration > 0 && s.OtherTier != "" { // its search follows
		return total / 2
	}
	return max(total-s.searchTime, total/2)
}

// randomShare is the part of the budget that random plans get. The scenes find most mistakes, so there are fewer random
// plans than for a store.
const randomShare = 4

func randomTime(c *config.Config) time.Duration {
	if c.Duration > 0 {
		return c.Duration
	}
	if c.Short {
		return c.Budget / randomShare / 2
	}
	return c.Budget / randomShare
}
