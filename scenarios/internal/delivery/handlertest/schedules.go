package handlertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// race is a start state with its racers: the two stepwise deliveries that begin in it.
type race struct {
	plan  *plan.Plan
	alike bool // the two deliveries are interchangeable; see [search.Choices]
	// isResentEvent says that the racers have one event under two message ids. They race without faults, because the log has one
	// acknowledgement for both.
	isResentEvent bool
	// isLater says that its start state is none of the main ones.
	isLater bool
	// effectIsDueAtAck says that a message must have had its effect as soon as one racer acknowledges it.
	effectIsDueAtAck bool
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
	races, err := s.work.races(ctx)
	if err != nil {
		return nil, err
	}
	atOnce := consumersAtOnce / 2
	m := s.quickly().withIf(playscenes.Parallel, !s.isQuick()).forPurpose(searching)
	m.sparesJobWorker = true
	if m.isAlone() {
		if atOnce, err = s.lanesOfSchedules(ctx); err != nil {
			return nil, err
		}
	}
	faults := s.faultsOfSearch()
	var later []bool
	for _, r := range races {
		later = append(later, r.isLater)
		for i, step := range r.plan.Steps {
			r.plan.Steps[i].SkipsIncidental = step.Stepwise && s.habits.hasIncidental.Load()
		}
	}
	var playing sync.RWMutex // a second look at a schedule may change what the suite believes
	play := func(ctx context.Context, schedule *search.Schedule) error {
		m := m.withIf(playscenes.SparedProcess, s.sparesProcesses())
		if m.isAlone() && atOnce > 1 && !schedule.IsRepeated() { // a repeated one may have strayed because of another lane
			m = m.with(playscenes.ParallelNamespaces)
		}
		playing.RLock()
		m = m.withIf(playscenes.AnyOffset, s.Allowed().Has(playscenes.AnyOffset)) // such a look may have forbidden it
		o, err := s.playSchedule(ctx, races[schedule.Start], schedule, faults, m)
		playing.RUnlock()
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
			playing.Lock()
			defer playing.Unlock()
		}
		return judged(o)
	}
	return &search.Search{
		Starts: len(races), Later: later, AtOnce: atOnce, InRealTime: !m.isAlone(), Insists: s.workers.fetch, Slow: s.work.hasSlowSchedules(), Play: play,
	}, nil
}

func (s *suite) faultsOfSearch() []plan.Fault {
	faults := []plan.Fault{plan.Crash, plan.ServerError, plan.ReplyLost, plan.EffectRequestLost, plan.EffectReplyLost}
	if s.coverage.retriesConflicts.Load() { // otherwise a conflict is just one more server error
		faults = append(faults, plan.Conflict)
	}
	return faults
}

func (s *suite) playSchedule(ctx context.Context, r race, schedule *search.Schedule, faults []plan.Fault, m mode) (o *playscenes.Outcome, err error) {
	byRows := m.isAlone() && s.Allowed().Has(playscenes.RestoredRows)
	learned := s.goroutines.learned.Load()
	metStale := false
	if byRows {
		ctx = ageing.WithShortcut(ctx, &s.AgeingShortcut)
	}
	defer func() {
		if err != nil {
			return
		}
		if s.AgeingShortcut.Missed() {
			s.goroutines.learned.Add(1) // the schedules beside this one have missed it, too
		}
		o.Shortcuts |= playscenes.RestoredRows.If(byRows && s.AgeingShortcut.WasTaken())
		if s.goroutines.learned.Load() != learned || metStale {
			schedule.PlayAgain()
		}
	}()
	err = s.execute(ctx, plan.With(r.plan, r.plan.Steps), m, func(ctx context.Context, x *execution) (err error) {
		if err = x.follow(ctx, r, schedule, faults); err == nil {
			o, err = x.judge(ctx, s.Tell(x.Plan))
		}
		metStale = x.hadStaleConnection
		return err
	})
	return o, err
}

// follow makes the moves of a schedule, and writes them into the plan.
func (x *execution) follow(ctx context.Context, r race, schedule *search.Schedule, faults []plan.Fault) error {
	s := x.suite
	racers := slices.DeleteFunc(x.begunDeliveries(), func(d *delivery) bool { return !d.step.Stepwise })
	choices := search.Choices{Alike: r.alike, LocksInMemory: s.Config.OneInstance, Repeats: s.clean.repeats * len(racers[0].parts)}
	for _, d := range racers {
		choices.Calls = append(choices.Calls, d.Call)
	}
	choices.Reducer = s.work.reducerFor(x, racers)
	acks := 0
	for {
		x.jobs.GoFirst(ctx)
		if !r.isResentEvent {
			choices.Faults = faults
			choices.LeaseCanEnd = x.canEndLease()
		}
		move, more := schedule.Next(choices)
		if !more {
			return nil
		}
		step := move.Step(racers[move.Call].step.Worker)
		if move.EndsLease {
			step = plan.Step{Verb: plan.ClockStep, By: s.times.lease * 3 / 2}
		}
		if err := x.extend(ctx, step); err != nil {
			return err
		}
		acksNow := len(x.dueMessages())
		if acksNow <= acks || !r.effectIsDueAtAck {
			continue
		}
		acks = acksNow
		if x.isRepairable() {
			if err := x.crashIfAckedEarly(ctx); err != nil {
				return err
			}
		}
	}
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

// isRepairable reports whether a running delivery has a message that is already acknowledged.
func (x *execution) isRepairable() bool {
	return slices.ContainsFunc(x.running(), func(d *delivery) bool { return slices.ContainsFunc(x.dueMessages(), d.delivers) })
}

// crashIfAckedEarly looks for the effect at its acknowledgement. If it is missing, the other worker would hide the loss, so it crashes.
func (x *execution) crashIfAckedEarly(ctx context.Context) error {
	_, hasEffect, err := x.watched(ctx)
	if hasEffect && err == nil {
		hasEffect, err = x.suite.workload.hasEffects(ctx, x)
	}
	for _, d := range x.running() {
		if !hasEffect && err == nil {
			err = x.extend(ctx, plan.Step{Worker: d.step.Worker, Verb: plan.CrashStep})
		}
	}
	return err
}

// races lists each pair of deliveries from each start state.
func (s messageWorkload) races(ctx context.Context) (races []race, err error) {
	starts, err := s.startStates(ctx)
	const first, second = "w1 deliver k1 run=stepwise", "; w2 deliver k%d run=stepwise"
	keys := []int{1} // of the second racer
	if s.broker.overlaps(false) {
		keys = append(keys, 2)
	}
	for _, key := range keys {
		marksRedelivery := key == 1 && s.broker.marksRedelivery() // then the two deliveries differ
		races = append(races, race{plan: planOf(fmt.Sprintf(first+second, key)), alike: !marksRedelivery})
		for _, start := range starts {
			races = append(races, race{plan: planOf(fmt.Sprintf("%s; w2 deliver k1 run=stepwise; w3 deliver k%d run=stepwise", start, key)), alike: key == 1})
			r := &races[len(races)-1]
			r.isLater = r.plan.Steps[0].Fault != plan.NoFault && (key == 2 || r.plan.Steps[0].Point == "")
		}
		if s.Config.SharedHandler {
			races = append(races, race{plan: planOf(fmt.Sprintf(first+second+" process=shared", key))})
		}
	}
	if s.Config.ResendsEvents && s.broker.overlaps(true) {
		races = append(races, race{plan: planOf(first + "; w2 deliver k1 nonce=1 run=stepwise"), alike: true, isResentEvent: true})
	}
	if s.clean.takesBatches {
		races = append(races, race{plan: planOf("w1 deliver k1 batch=1 run=stepwise; w1 deliver k2 batch=1; w2 deliver k2 run=stepwise")})
	}
	return races, err
}

// startStates returns the steps to each distinct state that one delivery can leave, apart from that of a new message.
func (s messageWorkload) startStates(ctx context.Context) (starts []string, err error) {
	ways := []string{"w1 deliver k1", effectFails, "w1 deliver k1 fault=crash point=before-effect"}
	for k, r := range s.clean.requests {
		ways = append(ways, fmt.Sprintf("w1 deliver k1 fault=crash request=%d%s", k+1, s.wordsOf(r)))
	}
	known := map[string]bool{"": true}
	m := s.quickly().withIf(playscenes.SparedProcess, s.sparesProcesses()) // as in the schedules
	m.sparesJobWorker = true
	if s.jobs.WaitAtQueue() {
		m.purpose = searching
	}
	for _, steps := range ways {
		err := s.execute(ctx, planOf(steps), m, func(_ context.Context, x *execution) error {
			d := x.begunDeliveries()[0]
			state := d.leftBehind()
			hasCrashed := d.consumer.IsDead() || d.consumer.IsCutOff()
			leftWritesAtCrash := hasCrashed && state != ""
			if leftWritesAtCrash && (!s.Claimless || s.ages()) {
				state += "aged"
				steps = fmt.Sprintf("%s; clock by=%v", steps, s.times.lease*3/2)
			}
			if !known[state] {
				known[state] = true
				starts = append(starts, steps)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return starts, nil
}

// leftBehind lists the writes of a delivery that its servers have kept.
func (d *delivery) leftBehind() string {
	var kept []string
	open := map[uint32][]string{} // by session
	for _, stop := range d.Trace() {
		r, reply := stop.Request, stop.Reply
		worked := reply.Executed && !reply.Failed && !reply.Lost
		isWrite := worked && r.Role == proxy.Statement && !statement.IsSessionLock(r.Text)
		if isWrite && !stop.IsIncidental {
			open[r.Session] = append(open[r.Session], d.execution.withoutIDs(r.Text))
		}
		if !reply.InTransaction {
			if worked && r.Role != proxy.Rollback {
				kept = append(kept, open[r.Session]...)
			}
			delete(open, r.Session)
		}
	}
	if d.did(model.Acknowledged) {
		kept = append(kept, "done")
	}
	return strings.Join(kept, "\n")
}
