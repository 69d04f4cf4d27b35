package playscenes

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
)

// Searcher is a [Player] that can enumerate schedules.
type Searcher interface {
	// Search returns a search that gives each outcome to judged; nil: the code makes no requests.
	Search(ctx context.Context, judged func(*Outcome) error) (*search.Search, error)
	// Distrust is told of a suspect violation that did not happen again. It reports whether one of its own shortcuts explains that,
	// and then stops taking it.
	Distrust(*Outcome) bool
}

var errSearchAgain = errors.New("playscenes: the schedules have changed")

// playSchedules returns the first schedule that fails.
func (s *Series) playSchedules(ctx context.Context) (failed *Outcome, err error) {
	searcher, searches := s.Player.(Searcher)
	if !searches {
		return nil, nil
	}
	var mu sync.Mutex
	all, err := searcher.Search(ctx, func(o *Outcome) (err error) {
		mu.Lock()
		defer mu.Unlock()
		if failed == nil {
			failed, err = s.judgeSchedule(ctx, o)
		}
		if failed != nil {
			return search.ErrFound
		}
		return err
	})
	if all == nil || err != nil {
		return nil, err
	}
	all.Shard, all.Shards = s.Config.Shard.Number, s.Config.Shard.Of
	all.Least, all.Wider = searchTimes(s.Config, all.AtOnce > 1)
	all.First, all.Races = 2*all.Least, all.Least
	began := time.Now()
	s.report.Search, err = all.Run(ctx)
	s.searched += time.Since(began)
	switch {
	case failed != nil:
		return failed, nil
	case errors.Is(err, errSearchAgain):
		return s.playSchedules(ctx)
	case ctx.Err() != nil: // the time of the test is over, and what it has shown so far counts
		s.report.Search.Why = "the time of the test ended"
		return nil, nil
	}
	return nil, err
}

func (s *Series) judgeSchedule(ctx context.Context, o *Outcome) (*Outcome, error) {
	if s.tell(); !o.Violated() {
		s.count(o)
		return nil, nil
	}
	again, err := s.confirm(ctx, o)
	switch {
	case err != nil:
		return nil, err
	case !again.passed():
		return again, nil
	case o.Aged:
		return nil, errSearchAgain
	}
	return nil, nil
}

// searchTimes gives the first bound several budgets, so that a busy machine finds the same bugs. It rarely needs one. Schedules that
// wait in real time would use them all.
func searchTimes(c *config.Config, waits bool) (least, wider time.Duration) {
	budget := c.Budget
	if c.Short {
		budget /= 2
	}
	switch {
	case c.Duration > 0:
		return c.Duration / 2, c.Duration / 2
	case waits:
		return budget, budget / searchShare
	case c.Budget != config.DefaultBudget:
		return budget, budget / 2
	}
	return 4 * budget, budget / searchShare
}

const searchShare = 6
