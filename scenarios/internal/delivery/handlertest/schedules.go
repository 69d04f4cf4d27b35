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

// race is a start state with the two stepwise deliveries that begin in it.
type race struct {
	plan  *plan.Plan
	alike bool
	// twins are two messages about one event. They race without faults, because the log has one acknowledgement for both.
	twins bool
	// isLater says that its start state is none of the main ones.
	isLater bool
}

func (s *suite) sendsNoRequests() bool { return s.Upstream == "" && !s.clean.sendsHTTP }

// Search implements [playscenes.Searcher].
func (s *suite) Search(ctx context.Context, judged func(*playscenes.Outcome) error) (*search.Search, error) {
	if s.sendsNoRequests() {
		return nil, nil
	}
	if err := s.tryPostponedReuse(ctx); err != nil {
		return nil, err
	}
	if err := s.findUnchangedTables(ctx); err != nil {
		return nil, err
	}
	races, err := s.workload.races(ctx)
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
	faults := []plan.Fault{plan.Crash, plan.ServerError, plan.ReplyLost, plan.EffectRequestLost, plan.EffectReplyLost}
	if s.coverage.retriesConflicts.Load() { // else a conflict is one more server error
		faults = append(faults, plan.Conflict)
	}
	var later []bool
	for _, r := range races {
		later = append(later, r.isLater)
		for i, step := range r.plan.Steps {
			r.plan.Steps[i].SkipsIncidental = step.Stepwise && s.seen.hasIncidental.Load()
		}
	}
	var playing sync.RWMutex // a second look at a schedule may change what the suite believes
	play := func(ctx context.Context, schedule *search.Schedule) error {
		m := m.withIf(playscenes.SparedProcess, s.sparesProcesses())
		if m.isAlone() && atOnce > 1 && !schedule.IsRepeated() { // a repeated one may have strayed because of another lane
			m = m.with(playscenes.ParallelNamespaces)
		}
		playing.RLock()
		o, err := s.playSchedule(ctx, races[schedule.Start], schedule, faults, m)
		if playing.RUnlock(); err != nil {
			return err
		}
		if err := s.loop.endsSearch(o); err != nil {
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
	isSlow := !s.reusesBackends() && !s.startsSlowly() || s.defersWork || s.workers.starts.Load() > int64(quickStart) && !s.sparesProcesses()
	return &search.Search{Starts: len(races), Later: later, AtOnce: atOnce, InRealTime: !m.isAlone(), Insists: s.fetches, Slow: isSlow, Play: play}, nil
}

func (s *suite) playSchedule(ctx context.Context, r race, schedule *search.Schedule, faults []plan.Fault, m mode) (o *playscenes.Outcome, err error) {
	byRows, learned := m.isAlone() && s.Allowed().Has(playscenes.RestoredRows), s.goroutines.learned.Load()
	metStale := false
	if byRows {
		ctx = ageing.WithShortcut(ctx, &s.Shortcut)
	}
	defer func() {
		if err != nil {
			return
		}
		if s.Shortcut.Missed() {
			s.goroutines.learned.Add(1) // the schedules beside this one have missed it, too
		}
		o.Shortcuts |= playscenes.RestoredRows.If(byRows && s.Shortcut.WasTaken())
		if s.goroutines.learned.Load() != learned || metStale {
			schedule.PlayAgain()
		}
	}()
	err = s.execute(ctx, plan.With(r.plan, r.plan.Steps), m, func(ctx context.Context, x *execution) (err error) {
		if err = x.follow(ctx, r, schedule, faults); err == nil {
			o, err = x.judge(ctx, s.Tell(x.Plan))
		}
		metStale = x.metStale
		return err
	})
	return o, err
}

// follow makes the moves of a schedule, and writes them into the plan.
func (x *execution) follow(ctx context.Context, r race, schedule *search.Schedule, faults []plan.Fault) error {
	s := x.suite
	racers := slices.DeleteFunc(x.begun(), func(d *delivery) bool { return !d.step.Stepwise })
	choices := search.Choices{Alike: r.alike, LocksInMemory: s.Config.OneInstance, Repeats: s.clean.repeats * len(racers[0].parts)}
	for _, d := range racers {
		choices.Calls = append(choices.Calls, d.Call)
	}
	if c := s.Config.Compared; racers[0].consumer != racers[1].consumer && !s.defersWork && !s.goroutines.hasPeriodic.Load() && (c == nil || c.Reduces) {
		choices.Reducer = &search.Reducer{Anonymous: x.messages.Anonymous, IsLookup: s.lookups.has, Acknowledged: func(i int) bool {
			return slices.ContainsFunc(racers[i].parts, func(p part) bool { return racers[i].acknowledged(p) })
		}}
	}
	for acks := 0; ; {
		x.jobs.GoFirst(ctx)
		if !r.twins {
			choices.Faults, choices.LeaseCanEnd = faults, !s.Claimless && s.agesUnderWorker() && (!s.givesUp() || s.persists != nil) && x.canAge()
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
		if now := len(x.due()); now > acks && !r.twins && !s.defersWork && !s.isStory {
			if acks = now; x.isRepairable() {
				if err := x.crashIfEarly(ctx); err != nil {
					return err
				}
			}
		}
	}
}

// isRepairable reports whether a running delivery has a message that is already acknowledged.
func (x *execution) isRepairable() bool {
	return slices.ContainsFunc(x.running(), func(d *delivery) bool { return slices.ContainsFunc(x.due(), d.delivers) })
}

// crashIfEarly looks for the effect at its acknowledgement. If it is missing, the other worker would hide the loss, so it crashes.
func (x *execution) crashIfEarly(ctx context.Context) error {
	_, there, err := x.watched(ctx)
	if there && err == nil {
		there, err = x.suite.workload.hasEffects(ctx, x)
	}
	for _, d := range x.running() {
		if !there && err == nil {
			err = x.extend(ctx, plan.Step{Worker: d.step.Worker, Verb: plan.CrashStep})
		}
	}
	return err
}

// races lists each pair of deliveries from each start state.
func (s messageWorkload) races(ctx context.Context) (all []race, err error) {
	starts, err := s.startStates(ctx)
	const first, second = "w1 deliver k1 run=stepwise", "; w2 deliver k%d run=stepwise"
	for key := 1; key == 1 || key == 2 && s.loop.overlaps(false); key++ {
		all = append(all, race{plan: planOf(fmt.Sprintf(first+second, key)), alike: key == 2 || s.loop == nil || !s.loop.Acks}) // else one is marked as a redelivery
		for _, start := range starts {
			all = append(all, race{plan: planOf(fmt.Sprintf("%s; w2 deliver k1 run=stepwise; w3 deliver k%d run=stepwise", start, key)), alike: key == 1})
			r := &all[len(all)-1]
			r.isLater = r.plan.Steps[0].Fault != plan.NoFault && (key == 2 || r.plan.Steps[0].Point == "")
		}
		if s.Config.SharedHandler {
			all = append(all, race{plan: planOf(fmt.Sprintf(first+second+" process=shared", key))})
		}
	}
	if s.Config.ResendsEvents && s.loop.overlaps(true) {
		all = append(all, race{plan: planOf(first + "; w2 deliver k1 nonce=1 run=stepwise"), alike: true, twins: true})
	}
	if s.clean.takesBatches {
		all = append(all, race{plan: planOf("w1 deliver k1 batch=1 run=stepwise; w1 deliver k2 batch=1; w2 deliver k2 run=stepwise")})
	}
	return all, err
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
			d := x.begun()[0]
			state := d.leftBehind()
			if (d.consumer.IsDead() || d.consumer.IsCutOff()) && state != "" && (!s.Claimless || s.ages()) {
				state, steps = state+"aged", fmt.Sprintf("%s; clock by=%v", steps, s.times.lease*3/2)
			}
			if !known[state] {
				known[state], starts = true, append(starts, steps)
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
		if worked && r.Role == proxy.Statement && !statement.IsSessionLock(r.Text) && !stop.IsIncidental {
			open[r.Session] = append(open[r.Session], d.of.withoutIDs(r.Text))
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
