package playscenes

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// played is a group of plans that has ended.
type played struct {
	outcomes []Outcome
	err      error
}

// playRandom plays random plans until the time is over. The next group starts when one ends, so a slow plan holds up no other. After
// a violation nothing starts any more, because it is confirmed alone.
func (s *Series) playRandom(ctx context.Context) (*Outcome, error) {
	if s.noRandom = s.slowest > randomTime(s.Config) && s.Config.Plans == 0 && s.Config.HasTier(plan.Handwritten); s.noRandom {
		return nil, nil // one plan would take longer than all of them may
	}
	until, ended := time.Now().Add(s.timeLeft()), make(chan played)
	number, running := 0, 0
	start := func() {
		group := s.drawGroup(number)
		if len(group) == 0 || time.Now().After(until) {
			return
		}
		number += len(group)
		running++
		go func() {
			outcomes, err := s.Play(ctx, group)
			ended <- played{outcomes, err}
		}()
	}
	for range s.AtOnce {
		start()
	}
	var open []Outcome // from the first violation on
	var failed error
	for ; running > 0; running-- {
		group := <-ended
		failed, open = errors.Join(failed, group.err), append(open, group.outcomes...)
		if failed != nil || slices.ContainsFunc(open, func(o Outcome) bool { return o.Violated() }) {
			continue
		}
		for i := range open {
			s.Add(&open[i])
		}
		open = nil
		s.tell()
		start()
	}
	if ctx.Err() != nil { // the time of the test is over, and what it has shown so far counts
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
	return max(all-s.searched, all/2)
}

// drawGroup draws the next plans; none: all that the settings ask for have run.
func (s *Series) drawGroup(number int) (group []scene.Scene) {
	for most := s.Config.Plans; len(group) < s.GroupSize && (most == 0 || number < most); number++ {
		group = append(group, s.Draw(s.Config.Shard.PlanNumber(number)))
	}
	return group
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
