package campaign

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// firstSchedule is above the number of every other plan.
const firstSchedule = 2_000_000

// pairSearch enumerates the orders of the requests of two calls on one record.
type pairSearch struct {
	*Campaign
	pairs       []handwritten.Pair
	onlyCallsOf *plan.Plan // a replayed schedule; nil: the search has all pairs
	repeats     int        // see [search.Choices]
	atOnce      int
	skipsAtomic bool // see [pairFaults]
	lastNumber  atomic.Int64
	pool        pool // of the phase that runs
	total       *Totals

	mu     sync.Mutex          // for the schedules of the pair search
	hasGap map[model.Kind]bool // for each kind of call that the search has seen: it has sent more than one statement
	faults *pairFaults         // of the latest search
}

// searchesOnServer counts the search to the hand-written tier, because it is the same in every run. Each shard has a part of it.
func (g *Campaign) searchesOnServer() bool {
	isChosen := slices.Contains(g.Config.ChosenTiers(), plan.Handwritten) && !slices.Contains(g.Config.Without, plan.Stepped)
	return isChosen && g.Target.Upstream != "" && g.Config.OnlyScenes == nil
}

// inPool gives a phase of the search its sandboxes.
func (s *pairSearch) inPool(run func(ctx context.Context, until time.Time) error) phaseFunc {
	return func(ctx context.Context, total *Totals, until time.Time) error {
		s.total = total
		s.pool = s.newPool(s.atOnce)
		err := run(ctx, until)
		return errors.Join(err, s.pool.close(ctx))
	}
}

func (s *pairSearch) searchPairs(ctx context.Context, until time.Time) error {
	s.total.soFar.Search = &checker.Search{Workers: 2, Why: timeIsOver}
	commits, err := s.learnDelivery(ctx)
	if err != nil {
		return err
	}
	s.skipsAtomic = s.Config.Shard.Of <= 1 // another shard may have the first pair
	pairs := handwritten.Pairs(s.Planner.Profile, commits)
	if s.onlyCallsOf != nil {
		pairs = slices.DeleteFunc(pairs, func(p handwritten.Pair) bool { return !hasCallsOf(p, s.onlyCallsOf) })
	}
	err = s.searchWithRetries(ctx, pairs, until)
	if err != nil || !s.Config.Shard.IsFirst() {
		return err
	}
	if s.total.soFar.Search.Completed != nil {
		s.total.soFar.Observed = append(s.total.soFar.Observed, s.faults.leftOut()...)
	}
	return nil
}

// searchWithRetries repeats an incomplete search: first with one schedule at a time, and then without the pairs that prune.
func (s *pairSearch) searchWithRetries(ctx context.Context, pairs []handwritten.Pair, until time.Time) error {
	if err := s.searchAll(ctx, pairs, until); err != nil {
		return err
	}
	mayRetrySerially := s.Config.Complete && !s.Target.RealTime() && s.atOnce > 1
	if mayRetrySerially && search.Strayed(s.total.soFar.Search) {
		s.atOnce = 1 // namespaces may share a lock, as they do with MySQL's GET_LOCK
		if err := s.searchAll(ctx, pairs, until); err != nil {
			return err
		}
	}
	if s.total.soFar.Search.Completed != nil {
		return nil
	}
	hasTime := ctx.Err() == nil && time.Now().Before(until)
	if !hasTime || !slices.ContainsFunc(pairs, prunes) {
		return nil
	}
	// The requests of a Prune may depend on all other records. That must not end the search of the other calls.
	s.total.addGaps("all schedules with a Prune: " + s.total.soFar.Search.Why)
	return s.searchAll(ctx, slices.DeleteFunc(pairs, prunes), until)
}

// hasCallsOf reports whether a pair has each kind of call that a schedule makes stepwise.
func hasCallsOf(pair handwritten.Pair, schedule *plan.Plan) bool {
	steps := slices.Concat(pair.Before.Steps, pair.LeaseEnd, pair.Then)
	return !slices.ContainsFunc(schedule.Steps, func(call plan.Step) bool {
		return call.Stepwise && !slices.ContainsFunc(steps, func(s plan.Step) bool { return s.Stepwise && s.Verb == call.Verb })
	})
}

func prunes(p handwritten.Pair) bool { return hasPrune(p.Before.Steps) }

// searchAll searches this shard's part of the pairs. until is the deadline for the schedules without faults.
func (s *pairSearch) searchAll(ctx context.Context, pairs []handwritten.Pair, until time.Time) (err error) {
	s.pairs = nil
	shard := s.Config.Shard
	takesAll := shard.Of == 0 || len(s.Config.ChosenTiers()) == 1 // with one tier, only the first shard runs
	for i, pair := range pairs {
		if takesAll || i%shard.Of == shard.Number-1 {
			s.pairs = append(s.pairs, pair)
		}
	}
	s.faults = newPairFaults(len(s.pairs), s.skipsAtomic)
	bounded := search.Search{Starts: len(s.pairs), Play: s.playSchedule, AtOnce: s.atOnce, Insists: s.Config.Complete, First: time.Until(until)}
	s.timing().limitSearch(&bounded)
	s.total.soFar.Search, err = bounded.Run(ctx)
	s.total.soFar.Search.Starts = len(pairs)
	if !errors.Is(err, errMissedRetry) {
		return err
	}
	s.skipsAtomic = false
	return s.searchAll(ctx, pairs, until)
}

// learnDelivery steps through one delivery to an inbox or a consumer. It returns the commits for [handwritten.Pairs].
func (s *pairSearch) learnDelivery(ctx context.Context) (commits []int, err error) {
	if s.Planner.Profile.OneCall == "" {
		return nil, nil
	}
	_, err = s.lead(ctx, handwritten.OneDelivery(s.Planner.Profile), func(x *run.Execution, take func(...plan.Step) bool) {
		call := x.Calls()[0]
		for steps := 1; take(plan.Step{Worker: 1, Verb: plan.NextStep}) && call.Stop() != nil; steps++ {
			trace := call.Trace()
			mayHaveWritten := len(trace) > 0 && trace[len(trace)-1].Request.Role != proxy.Read
			if mayHaveWritten && !call.Instance.InTransaction() {
				commits = append(commits, steps)
			}
		}
		s.repeats = search.Repeats(call.Trace())
	})
	return commits, err
}

func (s *pairSearch) playSchedule(ctx context.Context, schedule *search.Schedule) error {
	pair := s.pairs[schedule.Start]
	leader := func(x *run.Execution, take func(...plan.Step) bool) {
		s.followSchedule(schedule, pair, x, take)
		take(pair.After...)
	}
	addsPrune := hasPrune(slices.Concat(pair.LeaseEnd, pair.Then, pair.After))
	r, err := s.leadWith(ctx, pair.Before, playOptions{leader: leader, addsNoPrune: !addsPrune})
	if err != nil {
		return err
	}
	if s.hasMissedRetry() {
		return errMissedRetry
	}
	if !s.isLateRace(r) {
		return nil
	}
	if !schedule.PlayAgain() { // the search needs a run in time to branch from
		s.total.addGaps(slowSchedules)
		return nil
	}
	if !schedule.IsRepeated() || s.repeater.IsIdle() {
		return nil
	}
	// The search has few tries and cannot wait for a processor, so the same moves also run as a fixed race.
	moves := r.Taken[len(pair.Before.Steps):]
	return s.leadInTime(ctx, pair.Before, slowSchedules, func(_ *run.Execution, take func(...plan.Step) bool) { take(moves...) })
}

// errMissedRetry ends a search at once, so that little of it has to run again.
var errMissedRetry = errors.New("campaign: an atomic call goes on after its fault")

func (s *pairSearch) hasMissedRetry() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.faults.missedRetry()
}

// followSchedule makes the moves of a schedule, until it has none left or the run is over.
func (s *pairSearch) followSchedule(schedule *search.Schedule, pair handwritten.Pair, x *run.Execution, take func(...plan.Step) bool) {
	if slices.Contains(x.Calls(), nil) {
		return // a worker without a claim makes no call
	}
	const secondCall = 1 // an index of x.Calls
	for {
		if pair.Then != nil && x.Calls()[secondCall].IsOver() {
			if !take(pair.Then...) {
				return
			}
			pair.Then = nil
			continue
		}
		move, more := schedule.Next(s.choices(schedule.Start, x))
		if !more {
			return
		}
		if move.Call == secondCall && pair.LeaseEnd != nil {
			if !take(pair.LeaseEnd...) {
				return
			}
			pair.LeaseEnd = nil
		}
		if !take(move.Step(move.Call + 1)) {
			return
		}
	}
}

// choices also notes which calls have sent several statements.
func (s *pairSearch) choices(start int, x *run.Execution) search.Choices {
	s.mu.Lock()
	defer s.mu.Unlock()
	var calls [2]parkedCall
	for i, call := range x.Calls() {
		kind, hasGap := x.LatestCall(i+1).Kind, hasSeveralStatements(call)
		s.hasGap[kind] = s.hasGap[kind] || hasGap // false is stored too, to note that the call was seen
		calls[i] = parkedCall{Call: call, kind: kind, isRepeated: s.pairs[start].IsRepeated[i]}
	}
	s.faults.observe(start, calls)
	c := search.Choices{Calls: x.Calls(), Alike: s.pairs[start].Alike, Repeats: s.repeats}
	switch {
	case !s.faults.pairs[start].areNeeded:
	case s.Planner.Profile.OnFile:
		c.Faults = []plan.Fault{plan.ServerError, plan.Crash}
	default:
		c.Faults = []plan.Fault{plan.ReplyLost, plan.ServerError}
		if s.Planner.Profile.OneCall != "" {
			c.Faults = append(c.Faults, plan.RequestLost, plan.Crash)
		}
	}
	return c
}

func hasSeveralStatements(c *instance.Call) bool {
	stop := c.Stop()
	if stop == nil {
		return false
	}
	if len(c.Trace()) > 0 {
		return true
	}
	return stop.Request != nil && len(stop.Request.Failable) > 1
}

// lead plays a plan and the steps that a leader adds to it, with messages of its own.
func (s *pairSearch) lead(ctx context.Context, start *plan.Plan, leader run.Leader) (*run.Result, error) {
	return s.leadWith(ctx, start, playOptions{leader: leader})
}

func (s *pairSearch) leadWith(ctx context.Context, start *plan.Plan, o playOptions) (*run.Result, error) {
	p := plan.With(start, start.Steps)
	p.Keys = slices.Clone(p.Keys)
	generate.InsertPlanNumber(p, firstSchedule+int(s.lastNumber.Add(1)))
	b := <-s.pool
	defer func() { s.pool <- b }()
	played, err := s.play(ctx, b, p, o)
	if err != nil {
		return nil, err
	}
	s.noteLockWaits(played.Result.History)
	s.total.addRaces(played, 1)
	if !played.Passed() {
		return nil, failedPlan{played}
	}
	return played.Result, nil
}

const lockWaitsGuessed = "Blocked is not set: the search guessed from time which requests wait for a lock, so it may have missed orders"

func (s *pairSearch) noteLockWaits(h *history.History) {
	if slices.ContainsFunc(h.Situations, func(c history.SituationCount) bool { return c.Name == run.GuessedLockWait }) {
		s.total.addGaps(lockWaitsGuessed)
	}
	if slices.ContainsFunc(h.Situations, func(c history.SituationCount) bool { return c.Name == run.AgedAfterTransaction }) {
		s.total.addGaps("a lease or a TTL that ends while a transaction holds locks, because locked data cannot age")
	}
}
