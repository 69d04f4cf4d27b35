package handlertest

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// race is a start state with its racers: the two stepwise deliveries that begin in it.
type race struct {
	plan  *plan.Plan
	alike bool // the two deliveries are interchangeable; see [search.Choices]
	// isResentEvent says that the racers have one event under two message ids. They race without faults, because the log has one
	// acknowledgement for both.
	isResentEvent bool
	// isLater says that its start state is unusual, and is searched after the others.
	isLater    bool
	keepsLease bool // no move lets it end
}

// hasFaults is false for two racers in one process. No two of their schedules are equivalent, so faults would multiply the cost of a
// test. Scenes have their faults instead.
func (r race) hasFaults() bool { return !r.isResentEvent && !r.plan.SharesProcess() }

// searchTraits are what the search may assume about the code.
type searchTraits struct {
	// onlyRacersWrite says that no job changes the data between the requests of the racers, or after them.
	onlyRacersWrite bool
	lanes           int  // several pay if a schedule mostly waits
	isSlow          bool // see [search.Search.Slow]
}

// scheduler plays the schedules of one search.
type scheduler struct {
	*suite
	races  []race
	faults []plan.Fault
	mode   mode
	atOnce int // schedules
	traits searchTraits
	judged func(*playscenes.Outcome) error
	texts  map[string]bool // see [suite.cleanTexts]

	// playing is locked while a suspicious schedule gets a second look, because that look may forbid a shortcut.
	playing sync.RWMutex
}

func (s *suite) sendsNoRequests() bool { return s.Upstream == "" && !s.clean.sendsHTTP }

// Search implements [playscenes.Searcher].
func (s *suite) Search(ctx context.Context, judged func(*playscenes.Outcome) error) (*search.Search, error) {
	if s.sendsNoRequests() {
		return nil, nil
	}
	if err := s.work.prepareSearch(ctx); err != nil {
		return nil, err
	}
	if err := s.findUnchangedTables(ctx); err != nil {
		return nil, err
	}
	races, faults, err := s.whatToSearch(ctx)
	if err != nil {
		return nil, err
	}
	atOnce := consumersAtOnce / 2
	m := s.quickly().withIf(playscenes.Parallel, !s.isQuick()).forPurpose(searching)
	m.sparesJobWorker = true
	if m.isAlone() {
		if atOnce, err = s.openLanes(ctx, s.work.searchTraits().lanes); err != nil {
			return nil, err
		}
	}
	var later []bool
	for _, r := range races {
		later = append(later, r.isLater)
		for i, step := range r.plan.Steps {
			r.plan.Steps[i].SkipsIncidental = step.Stepwise && s.habits.hasIncidental.Load()
		}
	}
	player := &scheduler{
		suite:  s,
		races:  races,
		faults: faults,
		mode:   m,
		atOnce: atOnce,
		traits: s.work.searchTraits(),
		judged: judged,
		texts:  s.cleanTexts(),
	}
	return &search.Search{
		Starts:     len(races),
		Later:      later,
		AtOnce:     atOnce,
		LookAhead:  2 * (atOnce - 1),
		InRealTime: !m.isAlone(),
		Insists:    s.workers.fetch,
		Slow:       player.traits.isSlow,
		Play:       player.playAndReport,
	}, nil
}

// whatToSearch returns for a replay only the start and the faults of its schedule.
func (s *suite) whatToSearch(ctx context.Context) (races []race, faults []plan.Fault, err error) {
	if s.Config.Plan == "" {
		races, err = s.workload.races(ctx)
		return races, s.faultsOfSearch(), err
	}
	text, err := s.Config.PlanText()
	if err != nil {
		return nil, nil, err
	}
	p, err := plan.Parse(text)
	if err != nil {
		return nil, nil, err
	}
	start, moves := p.SplitSchedule()
	r := race{plan: start, keepsLease: true}
	for _, move := range moves {
		if move.Verb == plan.ClockStep {
			r.keepsLease = false
		}
		if move.Verb == plan.NextStep && move.Fault != plan.NoFault && !slices.Contains(faults, move.Fault) {
			faults = append(faults, move.Fault)
		}
	}
	return []race{r}, faults, nil
}

func (s *suite) faultsOfSearch() []plan.Fault {
	faults := []plan.Fault{plan.Crash, plan.ServerError, plan.ReplyLost, plan.EffectRequestLost}
	if s.clean.sendsHTTP { // the scenes have this fault for an announced effect
		faults = append(faults, plan.EffectReplyLost)
	}
	if s.coverage.retriesConflicts.Load() { // otherwise a conflict is just one more server error
		faults = append(faults, plan.Conflict)
	}
	return faults
}

// playAndReport is [search.Search.Play].
func (s *scheduler) playAndReport(ctx context.Context, schedule *search.Schedule) error {
	s.playing.RLock()
	o, err := s.playSchedule(ctx, schedule)
	s.playing.RUnlock()
	ranBesideOthers := s.atOnce > 1 && !schedule.IsRepeated()
	if errors.Is(err, errOpen) && ranBesideOthers && schedule.PlayAgain() {
		return nil
	}
	if err != nil {
		return err
	}
	if err := s.broker.whySearchEnds(o); err != nil {
		if schedule.PlayAgain() {
			return nil
		}
		return err
	}
	if o.Violated() || o.Doubtful {
		s.playing.Lock()
		defer s.playing.Unlock()
	}
	return s.judged(o)
}

// modeOfSchedule leaves out the shortcuts that have been forbidden since the search began.
func (s *scheduler) modeOfSchedule(schedule *search.Schedule) mode {
	m := s.mode.withIf(playscenes.SparedProcess, s.sparesProcesses())
	m = m.withIf(playscenes.AnyOffset, s.Allowed().Has(playscenes.AnyOffset))
	if m.isAlone() && s.atOnce > 1 && !schedule.IsRepeated() { // a repeated one may have strayed because of another lane
		m = m.with(playscenes.ParallelNamespaces)
	}
	return m
}

// playSchedule asks for the schedule once more if the kit has learned something meanwhile that changes its course.
func (s *scheduler) playSchedule(ctx context.Context, schedule *search.Schedule) (o *playscenes.Outcome, err error) {
	r := s.races[schedule.Start]
	m := s.modeOfSchedule(schedule)
	byRows := m.isAlone() && s.Allowed().Has(playscenes.RestoredRows)
	if byRows {
		ctx = ageing.WithShortcut(ctx, &s.AgeingShortcut)
	}
	lessonsBefore := s.goroutines.learned.Load()
	metStale := false
	err = s.execute(ctx, plan.With(r.plan, r.plan.Steps), m, func(ctx context.Context, x *execution) (err error) {
		if err = s.follow(ctx, x, schedule); err == nil {
			o, err = x.judge(ctx, s.Tell(x.Plan))
		}
		metStale = x.hadStaleConnection
		return err
	})
	if err != nil {
		return nil, err
	}

	if s.AgeingShortcut.Missed() {
		s.goroutines.learned.Add(1) // the schedules beside this one have missed it, too
	}
	o.Shortcuts |= playscenes.RestoredRows.If(byRows && s.AgeingShortcut.WasTaken())
	if s.goroutines.learned.Load() != lessonsBefore || metStale {
		schedule.PlayAgain()
	}
	return o, nil
}

// follow makes the moves of a schedule, and writes them into the plan.
func (s *scheduler) follow(ctx context.Context, x *execution, schedule *search.Schedule) error {
	r := s.races[schedule.Start]
	racers := slices.DeleteFunc(x.begunDeliveries(), func(d *delivery) bool { return !d.step.Stepwise })
	if len(racers) == 0 { // the start of a replayed plan has taken another course
		return nil
	}
	sharesMemory := s.Config.OneInstance || x.Plan.SharesProcess()
	choices := search.Choices{Alike: r.alike, LocksInMemory: sharesMemory, Repeats: s.clean.repeats * len(racers[0].parts)}
	choices.Name = func(r *proxy.Request) search.Name { return x.nameInSearch(r, s.texts) }
	for _, d := range racers {
		choices.Calls = append(choices.Calls, d.Call)
	}
	if s.traits.onlyRacersWrite {
		choices.Reducer = x.reducerFor(racers)
	}
	effectIsDueAtAck := s.traits.onlyRacersWrite && s.input.eachHasEffect && !r.isResentEvent
	if slices.ContainsFunc(s.Config.Accepted, excusesLossAfterCrash) { // the crash that shows an early ack would only excuse it
		effectIsDueAtAck = false
	}
	acks := 0
	for {
		x.jobs.GoFirst(ctx)
		if r.hasFaults() {
			choices.Faults = s.faults
			choices.LeaseCanEnd = !r.keepsLease && x.canEndLease()
		}
		move, more := schedule.Next(choices)
		if !more {
			return nil
		}
		step := move.Step(racers[move.Call].step.Worker)
		step.Sent = x.nameOfStop(racers[move.Call].Stop())
		if move.EndsLease {
			step = plan.Step{Verb: plan.ClockStep, By: s.times.lease * 3 / 2}
		}
		if err := x.extend(ctx, step); err != nil {
			return err
		}
		acksNow := len(x.dueMessages())
		if acksNow <= acks || !effectIsDueAtAck {
			continue
		}
		acks = acksNow
		if x.rivalCouldHideLoss() {
			if err := x.crashIfAckedEarly(ctx); err != nil {
				return err
			}
		}
	}
}

func excusesLossAfterCrash(a model.Acceptance) bool {
	return a.Risk == model.Lost.After(model.CrashedWorker) || a.Risk == model.Lost.After(model.CrashedWorker, model.Race)
}

// reducerFor returns what lets the search skip equivalent schedules. It returns nil if the racers can affect each other in other
// ways than by their own requests.
func (x *execution) reducerFor(racers []*delivery) *search.Reducer {
	s := x.suite
	if len(racers) != 2 { // a shrunk schedule may have one
		return nil
	}
	if racers[0].consumer == racers[1].consumer || s.goroutines.hasPeriodic.Load() {
		return nil
	}
	if compared := s.Config.Compared; compared != nil && !compared.Reduces {
		return nil
	}
	isAcknowledged := func(i int) bool { return slices.ContainsFunc(racers[i].parts, racers[i].acknowledged) }
	return &search.Reducer{Anonymous: x.messages.Anonymous, IsLookup: s.lookups.has, Acknowledged: isAcknowledged}
}

// canEndLease reports whether the next move of a schedule may age a lease away.
func (x *execution) canEndLease() bool {
	s := x.suite
	if s.Claimless || !s.agesUnderWorker() {
		return false
	}
	workerMaySurvive := !s.killsStalledWorkers() || s.placesWithoutTimeout != nil
	return workerMaySurvive && x.canAge()
}

// rivalCouldHideLoss reports whether a running delivery has a message that is already acknowledged.
func (x *execution) rivalCouldHideLoss() bool {
	return slices.ContainsFunc(x.running(), func(d *delivery) bool { return slices.ContainsFunc(x.dueMessages(), d.delivers) })
}

// crashIfAckedEarly looks for the effect at its acknowledgement. If it is missing, the other worker would hide the loss, so it crashes.
func (x *execution) crashIfAckedEarly(ctx context.Context) error {
	_, hasEffect, err := x.watched(ctx)
	if hasEffect && err == nil {
		hasEffect, err = x.hasEffects(ctx)
	}
	for _, d := range x.running() {
		if !hasEffect && err == nil {
			err = x.extend(ctx, plan.Step{Worker: d.step.Worker, Verb: plan.CrashStep})
		}
	}
	return err
}
