package handlertest

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// profile is what clean deliveries show of the handler.
type profile struct {
	requests          []request
	paths             []path   // apart from that of a new message
	repeats           int      // see [search.Choices]
	effectNames       []string // that each message has, beside the watched ones
	ownEffects        []string // that are expected for each of several messages, and not once for all
	firstOnlyEffects  []string // effects that only a customer's first message has
	sharedEffects     []string // that one message may have for the others, so that they may share a key
	logins            []string // requests to a provider that only a new worker makes
	effectRequest     string   // the request that writes a watched effect; empty: there is none
	watchedTables     []string // that the work of a message changes
	effectStops       int      // how many effects a delivery comes to
	usualEffects      int      // how many of them every clean delivery has come to
	sendsHTTP         bool
	hasExternalEffect bool
	namesEffects      bool // an announced effect has a name
	takesBatches      bool
	worksAtOnce       bool                // although the test has jobs; see [suite.findWorkAtOnce]
	sharesLock        bool                // all workers take one lock in the test process
	duplicateSleeps   bool                // a duplicate sleeps while another worker has the message
	remembersData     bool                // a worker keeps something of the data, such as the id of a row, so a restore would break it
	needsWarmUp       bool                // a new consumer makes other requests than a used one
	deliveryTime      time.Duration       // of the fastest clean delivery
	workTime          time.Duration       // the part of it in which the handler works or sleeps without a request
	changes           int                 // how often the watched data changes from the acknowledgement on
	deliveries        []cleanDelivery     // the first one at each place of an order
	rows              []observe.CleanRows // by table
	prepared          []int               // numbers of messages for which the oracle is ready

	wrapperTraits

	seenEarly checker.Report // has the steps of clean deliveries that went wrong
}

type request struct {
	name, text, reply string
	inTransaction     bool // of an SQL server
	errors            []instance.ServerError
	sent              plan.RequestName
	isOccasional      bool // another clean delivery lacked it
	leavesLocks       bool // some SQL transaction of the delivery is open after its reply
	isOnFile          bool
	isOnKitsClient    bool
	whyNoTimeout      string
	onlyReads         bool
}

func (s *suite) tryShortcuts(ctx context.Context) error {
	if _, err := s.tryReuse(ctx); err != nil {
		return err
	}
	return s.tryRestore(ctx)
}

// learnCleanWork finds out what deliveries and their jobs do if nothing goes wrong.
func (s *suite) learnCleanWork(ctx context.Context) error {
	if err := s.jobs.LearnStops(ctx, s.keepsJobWorkers()); err != nil {
		return err
	}
	if err := s.workload.learn(ctx); err != nil || !s.jobs.EffectsDiffered() {
		return err
	}
	return s.jobs.LearnStops(ctx, s.keepsJobWorkers())
}

// learn makes clean deliveries through one consumer, and notes what they have in common.
func (s messageWorkload) learn(ctx context.Context) error {
	var traces [3][]request
	var effects [3]int
	deliveryTime, workTime := hangTimeout, hangTimeout
	for i := range traces {
		err := s.execute(ctx, planOf("w1 deliver k1"), s.quickly(), func(ctx context.Context, x *execution) error {
			d := x.begunDeliveries()[0]
			traces[i], effects[i] = x.requestsOf(d), d.effectsSoFar()
			workTime = min(workTime, x.longestSilence()-x.Group.Lost)
			deliveryTime = min(deliveryTime, x.Now())
			s.clean.repeats = search.Repeats(d.Trace())
			announced := x.find(1, deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten)
			if slices.ContainsFunc(announced, func(e deliverylog.Event) bool { return e.Detail != "" }) {
				s.clean.namesEffects = true
			}
			d.mu.Lock()
			defer d.mu.Unlock()
			s.clean.takesBatches = d.hasReturned.Load() && d.batch.taken
			s.clean.isWrapper = d.isOfWrapper.Load()
			s.clean.effectStops = d.effects
			s.clean.sendsHTTP = d.calledProvider
			s.clean.hasExternalEffect = d.hasExternalEffect
			return nil
		})
		if err != nil {
			return err
		}
	}
	s.clean.usualEffects = slices.Min(effects[:])
	if err := s.learnEffects(ctx); err != nil {
		return err
	}
	s.clean.deliveryTime, s.clean.workTime = deliveryTime, workTime
	s.clean.requests = traces[2]
	markOccasional(s.clean.requests, traces[0], traces[1])
	s.clean.needsWarmUp = len(traces[0]) != len(traces[2]) && !s.isSerial()
	if err := s.findEffectRequest(ctx); err != nil {
		return err
	}
	if err := s.findWorkAtOnce(ctx); err != nil {
		return err
	}
	if err := s.learnResults(ctx); err != nil {
		return err
	}
	if err := s.watchDuplicate(ctx); err != nil {
		return err
	}
	return s.findSharedLock(ctx, stalls+"; w2 deliver k1")
}

func (x *execution) requestsOf(d *delivery) (requests []request) {
	names := rig.RequestNames{}
	open := map[int]bool{} // by connection
	for _, stop := range d.Trace() {
		r := stop.Request
		open[r.Connection] = stop.Reply.InTransaction && r.Protocol != proxy.Redis
		requests = append(requests, request{
			name: statement.Name(r), text: x.withoutIDs(r.Text), reply: stop.Reply.Summary, sent: names.Next(x.Run, r),
			inTransaction: r.InTransaction && r.Protocol != proxy.Redis, errors: stop.ServerErrors(),
			leavesLocks: slices.Contains(slices.Collect(maps.Values(open)), true), isOnFile: stop.IsOnFile(), isOnKitsClient: stop.IsOnKitsClient,
			onlyReads: r.Role == proxy.Read, whyNoTimeout: stop.WhyNoTimeout(),
		})
	}
	return requests
}

func markOccasional(requests []request, others ...[]request) {
	for i, r := range requests {
		for _, trace := range others {
			if !slices.ContainsFunc(trace, func(other request) bool { return other.sent == r.sent }) {
				requests[i].isOccasional = true
			}
		}
	}
}

// findSharedLock finds out whether all workers take one lock in the test process. The steps end with a stalled delivery and its
// rival. The rival waits for such a lock if it falls silent without waiting for a server, and does not wake up by itself.
func (s *suite) findSharedLock(ctx context.Context, steps string) error {
	return s.execute(ctx, planOf(steps), s.quickly(), func(ctx context.Context, x *execution) error {
		first, second := x.begunDeliveries()[len(x.begunDeliveries())-2], x.lastDelivery()
		s.clean.sharesLock = second.State() == instance.Silent && second.hasStoppedEarly()
		_, isIdle := second.progress()
		isSilent := second.State() == instance.Silent && isIdle
		wasRefused := isSilent && len(second.Trace()) > 0 && search.Repeats(second.Trace()) <= max(s.clean.repeats, 1)
		maySleep := wasRefused && !s.Config.OneInstance && !s.program.isCrashedWhenSilent()
		if maySleep && x.awaitWakeUp(ctx, []*delivery{second}) {
			s.clean.sharesLock, s.clean.duplicateSleeps = false, true
		}
		return errors.Join(x.letGo(ctx, first, plan.NoFault), x.letGo(ctx, second, plan.NoFault))
	})
}

// hasStoppedEarly reports whether a delivery has all of its replies, but has sent fewer requests than a clean one. It is true
// for a handler without a server.
func (d *delivery) hasStoppedEarly() bool {
	p := d.consumer.Proxy
	if p == nil {
		return true
	}
	return p.Unanswered() == 0 && len(d.Trace()) < len(d.execution.suite.clean.requests)
}

// warmUp has a new consumer handle a message that no plan judges, so that it fills its caches. It returns nil if that did not begin.
func (s *suite) warmUp(ctx context.Context, c *consumer) *delivery {
	x := s.newExecution(planOf(s.story("")), c.lane, s.sideBySide())
	x.consumers[0] = c
	c.execution.Store(x)
	if c.lane.Data.Seed(ctx, x.messages) == nil {
		_ = x.takeSteps(ctx) // the plan meets the same error
	}
	if len(x.begunDeliveries()) == 0 {
		return nil
	}
	return x.lastDelivery()
}

// mentionsEffectTable reports whether a statement names a table that shows the effect.
func (s *suite) mentionsEffectTable(text string) bool {
	if !s.Watches() {
		return statement.IsApplyTx(text)
	}
	return slices.ContainsFunc(s.clean.watchedTables, func(table string) bool { return statement.Mentions(text, table) })
}

// findEffectRequest finds the request of an effect that has no points of its own. It takes a delivery step by step until the effect
// shows. The last write to a watched table is the effect then, or else the last write of all.
func (s *suite) findEffectRequest(ctx context.Context) error {
	announcesEffects := !s.Watches() && s.clean.effectStops > 0
	if announcesEffects || s.Upstream == "" {
		return nil
	}
	var writes, tables []string
	err := s.execute(ctx, planOf("w1 deliver k1 run=stepwise"), s.quickly(), func(ctx context.Context, x *execution) (err error) {
		tables, err = x.WatchedTables(ctx, func() error {
			d := x.begunDeliveries()[0]
			x.jobs.BeginSnapshots(ctx)
			defer x.jobs.EndSnapshots()
			sent, err := x.stepThrough(ctx, d)
			if err != nil {
				return err
			}
			for _, stop := range d.Trace()[:sent] {
				if stop.Request.Role == proxy.Statement && !stop.IsIncidental {
					writes = append(writes, x.withoutIDs(stop.Request.Text))
				}
			}
			if err := x.settle(ctx); err != nil {
				return err
			}
			return x.learnFromSnapshots()
		})
		return err
	})
	s.clean.watchedTables = tables
	watched := slices.DeleteFunc(slices.Clone(writes), func(text string) bool { return !s.mentionsEffectTable(text) })
	writes = append(writes, watched...) // so that the last write is a watched one, if there is any
	if len(writes) > 0 {
		s.clean.effectRequest = writes[len(writes)-1]
		s.clean.effectStops++
		if slices.ContainsFunc(s.clean.requests, func(r request) bool { return r.text == s.clean.effectRequest && !r.isOccasional }) {
			s.clean.usualEffects++
		}
	}
	return err
}

// stepThrough tells the oracle what the watches show between the requests of a delivery. It returns how many requests it took until
// they showed anything.
func (x *execution) stepThrough(ctx context.Context, d *delivery) (sent int, err error) {
	now, err := x.Lane.Data.Read(ctx, x.messages)
	steps := []observe.Result{now}
	for err == nil && d.State() == instance.Parked {
		if err = x.extend(ctx, plan.Step{Worker: 1, Verb: plan.NextStep}); err == nil && !d.consumer.InTransaction() {
			now, err = x.Lane.Data.Read(ctx, x.messages)
			if sent == 0 && !now.Equal(steps[0]) {
				sent = len(d.Trace())
			}
			steps = append(steps, now)
			x.jobs.TakeSnapshot()
		}
	}
	if err != nil || !x.suite.Watches() {
		return len(d.Trace()), err
	}
	return cmp.Or(sent, len(d.Trace())), x.suite.AskOracle(x.suite.deliverCleanly, func(o *observe.Oracle) error {
		o.LearnSteps(steps)
		return nil
	})
}

func (s *suite) watchDuplicate(ctx context.Context) error {
	if !s.Watches() {
		return nil
	}
	return s.execute(ctx, planOf("w1 deliver k1"), s.quickly(), func(ctx context.Context, x *execution) error {
		if _, err := x.compare(ctx); err != nil { // which waits for deferred work
			return err
		}
		return x.WatchDuplicate(ctx, x.messages, func() error {
			err := x.extend(ctx, plan.Step{Worker: 2, Verb: model.Deliver, Key: 1})
			_, compareErr := x.compare(ctx)
			return errors.Join(err, compareErr)
		})
	})
}
