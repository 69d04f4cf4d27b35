package handlertest

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file connects package jobs to the test of a handler.

// testOfJobs implements [jobs.Test].
type testOfJobs struct{ s *suite }

func (t testOfJobs) Story(firstWords string) string { return t.s.story(firstWords) }
func (t testOfJobs) IsOwnEffect(name string) bool   { return slices.Contains(t.s.clean.ownEffects, name) }
func (t testOfJobs) WhyNotAged() string             { return t.s.whyNotAged() }
func (t testOfJobs) StartsProcesses() bool          { return t.s.startsProcesses() }
func (t testOfJobs) IsOneProcess() bool             { return t.s.workers.isOneProcess }

func (t testOfJobs) MentionsWatchedTable(text string) bool {
	return t.s.mentionsEffectTable(text)
}

func (t testOfJobs) Probe(ctx context.Context, p *plan.Plan, j jobs.Mode, look func(context.Context, *jobs.Tracker) error) error {
	m := t.s.quickly().withIf(playscenes.ReusedWorkers, !j.NewWorkers)
	if j.NewSessions {
		m = mode{}
	}
	m.jobPurpose = j.Purpose
	m.patience = j.Patience
	m.keepsNewWorkers = j.NewWorkers
	if j.Purpose == jobs.LearningPolls { // reused backends have not been tried yet
		m = m.withIf(playscenes.ReusedBackends, false)
	}
	return t.s.execute(ctx, p, m, func(ctx context.Context, x *execution) error { return look(ctx, x.jobs) })
}

func (m mode) ofJobs() jobs.Mode {
	return jobs.Mode{
		Purpose:        m.jobPurpose,
		Patience:       m.patience,
		NewWorkers:     m.needsNewWorkers(),
		HoldsStalled:   m.control == playscenes.HoldsStalled,
		WaitsLong:      m.control == playscenes.WaitsLong,
		LeavesLongWait: m.waitsInBackground,
		IsBesideOthers: m.may(playscenes.ParallelNamespaces),
	}
}

// executionOfJobs implements [jobs.Execution].
type executionOfJobs struct{ x *execution }

func (e executionOfJobs) Extend(ctx context.Context, step plan.Step) error {
	return e.x.extend(ctx, step)
}
func (e executionOfJobs) Compare(ctx context.Context) (bool, error) { return e.x.compare(ctx) }
func (e executionOfJobs) StartWorkers(ctx context.Context, n int) error {
	return e.x.startWorkers(ctx, n)
}
func (e executionOfJobs) NamesWatchedKey(stop *instance.Stop) bool { return e.x.namesWatchedKey(stop) }

func (e executionOfJobs) LogForAll(what deliverylog.Step, detail string) {
	e.x.logForAll(what, detail)
}
func (e executionOfJobs) LogCrash(i *instance.Instance, place string) {
	e.x.logCrashOfDeliveries(i, place)
}

func (e executionOfJobs) LetTimePass(ctx context.Context, d time.Duration) error {
	return e.x.letTimePass(ctx, d)
}

func (e executionOfJobs) Deliveries() (deliveries []jobs.Delivery) {
	for _, d := range e.x.begunDeliveries() {
		deliveries = append(deliveries, deliveryOfJobs{d})
	}
	return deliveries
}

func (e executionOfJobs) AddWorker(ctx context.Context) (started bool, err error) {
	if e.x.locksBlockStart() {
		return false, nil
	}
	_, err = e.x.start(ctx, len(e.x.consumers)+1, 0)
	return err == nil, err
}

// deliveryOfJobs implements [jobs.Delivery].
type deliveryOfJobs struct{ d *delivery }

func (j deliveryOfJobs) HandlerCall() *instance.Call { return j.d.Call }
func (j deliveryOfJobs) PlanStep() *plan.Step        { return &j.d.step }
func (j deliveryOfJobs) Began() time.Duration        { return j.d.began() }

func (j deliveryOfJobs) HasFired() bool {
	return rig.Locked(&j.d.mu, func() bool { return j.d.hasFired })
}

func (j deliveryOfJobs) Fire() bool {
	j.d.mu.Lock()
	defer j.d.mu.Unlock()
	isFirst := !j.d.hasFired
	j.d.hasFired = true
	return isFirst
}

// startWorkers starts the first n workers, and each one that has crashed.
func (x *execution) startWorkers(ctx context.Context, n int) error {
	for worker := 1; worker <= len(x.consumers); worker++ {
		if worker > n && x.consumers[worker-1] == nil {
			continue
		}
		if _, err := x.consumer(ctx, &plan.Step{Worker: worker}); err != nil {
			return err
		}
	}
	return nil
}

// consumersOf returns the consumers to which the processes of some job workers belong.
func (x *execution) consumersOf(processes []*jobs.Process) (consumers []*consumer) {
	for _, process := range processes {
		c, _ := x.jobConsumers.Load(process)
		consumers = append(consumers, c.(*consumer))
	}
	return consumers
}

// awaitJobs calls look until the deferred work is done, and logs it if a job is overdue.
func (x *execution) awaitJobs(ctx context.Context, look func() (jobs.Progress, error)) error {
	overdue, err := x.jobs.Settle(ctx, look)
	if overdue == "" {
		return err
	}
	if due := x.dueMessages(); len(due) > 0 {
		x.logFor(due[0], deliverylog.JobOverdue, overdue)
	}
	return err
}

// awaitAcks compares the data again if the entries of a stream have needed more time.
func (x *execution) awaitAcks(ctx context.Context) error {
	hasWaited, err := x.jobs.AwaitAcks(ctx)
	if hasWaited && err == nil {
		_, err = x.compare(ctx)
	}
	return err
}

// findWorkAtOnce is for a test whose clean messages show no job. Either the background work only recovers from faults, or it
// uses a client that the kit cannot see. In the first case, the delivery itself has written each watched table.
func (s *suite) findWorkAtOnce(ctx context.Context) error {
	if !s.workers.doJobs || s.jobs.StopsPerJob() > 0 {
		return nil
	}
	return s.execute(ctx, plan.With(planOf("w1 deliver k1"), nil), s.quickly(), func(ctx context.Context, x *execution) error {
		tables, err := x.WatchedTables(ctx, func() error {
			if err := x.extend(ctx, plan.Step{Worker: 1, Verb: model.Deliver, Key: 1}); err != nil {
				return err
			}
			_, err := x.compare(ctx)
			return err
		})
		if err != nil {
			return err
		}
		d := x.lastDelivery()
		writes := slices.DeleteFunc(d.Trace(), func(stop *instance.Stop) bool { return !search.MayHaveWritten(stop) })
		isWrittenElsewhere := func(table string) bool {
			return !slices.ContainsFunc(writes, func(stop *instance.Stop) bool { return statement.Mentions(stop.Request.Text, table) })
		}
		hasOwnEffect := tables != nil || d.effectsSoFar() > 0 || slices.ContainsFunc(writes, x.namesWatchedKey)
		s.clean.worksAtOnce = hasOwnEffect && !slices.ContainsFunc(tables, isWrittenElsewhere)
		return nil
	})
}

// namesWatchedKey reports whether a request to Redis has the key that a watching command reads for the first message.
func (x *execution) namesWatchedKey(stop *instance.Stop) bool {
	return stop.Request.Protocol == proxy.Redis && slices.ContainsFunc(x.suite.Hooks, func(h adapters.Hook) bool {
		words := strings.Fields(strings.ReplaceAll(h.Query, "$1", x.messages.All[0].Event))
		return h.Role == adapters.Watches && len(words) > 1 && stop.Request.Index([]byte("\n"+words[1]+"\r")) >= 0
	})
}

// learnFromSnapshots tells the oracle which watched columns a job changes together.
func (x *execution) learnFromSnapshots() error {
	states, err := x.jobs.EndSnapshots()
	if states == nil || err != nil {
		return err
	}
	return x.suite.AskOracle(x.suite.deliverCleanly, func(o *observe.Oracle) error {
		o.LearnGroups(states)
		return nil
	})
}
