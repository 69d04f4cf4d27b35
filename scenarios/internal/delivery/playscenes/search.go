package playscenes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Searcher is a [Player] that can enumerate schedules.
type Searcher interface {
	// Search returns a search that gives each outcome to judged; nil: the code makes no requests.
	Search(ctx context.Context, judged func(*Outcome) error) (*search.Search, error)
	// Tell names a plan by what happens in it.
	Tell(*plan.Plan) Scene
	// SharesConnections reports whether the workers have begun to use each other's connections.
	SharesConnections(context.Context) bool
}

var errSearchAgain = errors.New("playscenes: the schedules have changed")

// playSchedules returns the first schedule that fails.
func (s *Series) playSchedules(ctx context.Context) (failed *Outcome, err error) {
	searcher, searches := s.Player.(Searcher)
	if !searches {
		return nil, nil
	}
	activity.Of(ctx).Enter("trying each order of requests")
	var mu sync.Mutex
	schedules, err := searcher.Search(ctx, func(o *Outcome) (err error) {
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
	if schedules == nil || err != nil {
		return nil, err
	}
	schedules.Shard, schedules.Shards = s.Config.Shard.Number, s.Config.Shard.Of
	schedules.Least, schedules.Wider = searchTimes(s.Config, schedules.InRealTime)
	if schedules.Slow && s.Config.Duration == 0 {
		schedules.Least *= slowdown
	}
	schedules.First, schedules.Races = 2*schedules.Least, schedules.Least
	waitsInVain := s.forbidden.Has(Aged) && len(s.doubtsOfOneRow) > 0 // for a lease in each schedule, and no pass can be complete
	if s.Config.Complete && !waitsInVain {
		schedules.First = config.Uncapped
		schedules.Races = config.Uncapped
		schedules.Main = config.Uncapped
		if !slices.Contains(schedules.Later, true) || s.Config.Compared != nil {
			schedules.Least = config.Uncapped
		}
	}
	if s.runsOneAtATime() {
		schedules.AtOnce = 1
	}
	schedules.Excluded = activity.Of(ctx).StartTime
	began := time.Now()
	s.report.Search, err = schedules.Run(ctx)
	s.report.Notes = slices.Concat(s.report.Notes, search.Notes(s.report.Search))
	s.searchTime += time.Since(began)
	switch {
	case failed != nil:
		return failed, nil
	case errors.Is(err, errSearchAgain):
		return s.playSchedules(ctx)
	case ctx.Err() != nil: // the time of the test is over, and what it has shown so far counts
		s.report.Search.Why = note.Add(&s.report, checker.WorkMissing, "the time of the test ended")
		return nil, nil
	}
	return nil, err
}

func (s *Series) judgeSchedule(ctx context.Context, o *Outcome) (*Outcome, error) {
	if s.Config.Compared != nil {
		deliveries := slices.DeleteFunc(slices.Clone(o.Scene.Plan.Steps), func(step plan.Step) bool { return step.Verb != model.Deliver })
		s.Config.Compared.Outcome(o.Log, len(deliveries))
		return nil, nil
	}
	s.hideIfKnown(o)
	if !o.Violated() {
		s.count(o)
		return s.settleDoubt(ctx, o)
	}
	forbidden := s.forbidden
	again, err := s.confirm(ctx, o, nil)
	switch {
	case err != nil:
		return nil, err
	case !again.passed():
		return again, nil
	case s.forbidden != forbidden:
		return nil, errSearchAgain
	}
	return nil, nil
}

// searchTimes returns the time for the least bound of the search, and for the wider ones. The least bound rarely needs a whole
// budget, but gets several, so that a busy machine finds the same bugs. Schedules that wait in real time get one, because they
// would use them all. A larger budget never gets less time.
func searchTimes(c *config.Config, inRealTime bool) (least, wider time.Duration) {
	budget, usual := c.Work().Budget, config.DefaultBudget
	if c.Short {
		usual /= 2
	}
	switch {
	case c.Duration > 0:
		return c.Duration / 2, c.Duration / 2
	case inRealTime:
		return budget, budget / searchShare
	case c.Budget < config.DefaultBudget:
		return budget, min(budget/2, usual/searchShare)
	case c.Budget > config.DefaultBudget:
		return max(budget, 4*usual), budget / 2
	}
	return 4 * budget, budget / searchShare
}

const (
	// searchShare divides the budget, and gives the time for the wider bounds.
	searchShare = 6
	// slowdown is how many times longer a schedule takes on new Postgres backends than on reused ones.
	slowdown = 3
)
