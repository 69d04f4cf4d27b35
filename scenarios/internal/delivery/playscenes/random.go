package playscenes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// played is a plan that has ended.
type played struct {
	outcomes []Outcome
	err      error
}

// playRandom plays random plans until their budget is over, and then those that the least work lacks.
func (s *Series) playRandom(ctx context.Context) (*Outcome, error) {
	c := s.Config
	if c.NoRandomPlans {
		return nil, nil
	}
	if s.noRandom = s.slowest > randomTime(c) && c.Plans == 0 && c.HasTier(plan.Handwritten) && !c.Complete; s.noRandom {
		return nil, nil // one plan would take longer than all of them may
	}
	activity.Of(ctx).Enter("playing random plans")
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
		s.doubt(fmt.Sprintf("only %d of the %d plans that the test asks for ran, because the time ended", drawn.number, s.plansAsked()))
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
	latest time.Time // for those of the least work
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
	return now.Before(d.latest) && (d.number < asked || s.Config.Shard.IsFirst() && s.plansLacking() > running)
}

// plansLacking asks the table of the least work.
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
	ended, running := make(chan played), 0
	atOnce := max(s.AtOnce, d.lanes)
	if s.runsOneAtATime() || s.forbidden.Has(ParallelNamespaces) {
		atOnce = s.AtOnce
	}
	start := func() {
		if !s.drawsMore(d, running) {
			return
		}
		one := s.Draw(s.Config.Shard.PlanNumber(d.number))
		d.number, running = d.number+1, running+1
		s.lastDrawn = append(s.lastDrawn[max(0, len(s.lastDrawn)-2*atOnce):], one)
		go func() {
			outcomes, err := s.play(ctx, []Scene{one})
			ended <- played{outcomes, err}
		}()
	}
	for range atOnce {
		start()
	}
	var open []Outcome // from the first violation on
	var failed error
	for running > 0 {
		group := <-ended
		running--
		failed, open = errors.Join(failed, group.err), append(open, group.outcomes...)
		if failed != nil || slices.ContainsFunc(open, func(o Outcome) bool { return o.Violated() || o.isLeftOut() }) {
			continue
		}
		for i := range open {
			s.Add(&open[i])
		}
		open = nil
		start()
	}
	if ctx.Err() != nil { // the time of the test is over, and what it has shown so far counts
		if at := slices.IndexFunc(open, func(o Outcome) bool { return o.Violated() && !o.IsProof() }); at >= 0 {
			s.withdraw(&open[at], "The time of the test ended before the kit could look at that again")
		}
		open = slices.DeleteFunc(open, func(o Outcome) bool { return !o.IsProof() })
	} else if failed != nil {
		return nil, failed
	}
	return s.firstConfirmed(ctx, open)
}

// timeLeft is the time for random plans. The search takes up to half of it, unless the settings ask for a number of plans.
func (s *Series) timeLeft() time.Duration {
	all := randomTime(s.Config)
	if s.Config.Plans > 0 && s.Config.Duration == 0 {
		return all
	}
	if s.Config.Duration > 0 && s.OtherTier != "" { // its search follows
		return all / 2
	}
	return max(all-s.searched, all/2)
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
