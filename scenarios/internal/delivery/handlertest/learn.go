package handlertest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// profile is what clean deliveries show of the handler.
type profile struct {
	requests      []request
	repeats       int      // see [search.Choices]
	effectNames   []string // that each message has, beside the watched ones
	welcomes      []string // effects that only a customer's first message has
	sharedEffects []string // that one message may have for the others, so that they may share a key
	logins        []string // requests to a provider that only a new worker makes
	effectRequest string   // the request that writes a watched effect; empty: there is none
	effectStops   int      // how many effects a delivery comes to
	usualEffects  int      // and each one does
	sendsHTTP     bool
	namesEffects  bool // an announced effect has a name
	takesBatches  bool
	sharesLock    bool          // all workers take one lock in the test process
	sleeps        bool          // a duplicate does, while another worker has the message
	remembersData bool          // a worker keeps something of the data, such as the id of a row, so a restore would break it
	warmsUp       bool          // a new consumer makes other requests than a used one
	takes         time.Duration // one delivery
	works         time.Duration // the part of it in which the handler waits by itself
	changes       int           // how often the watched data changes from the acknowledgement on
	prepared      []int         // numbers of messages for which the oracle is ready

	seenEarly checker.Report // has the steps of clean deliveries that went wrong
}

type request struct {
	name, text, reply string
	inTransaction     bool // of an SQL server
	errors            []instance.ServerError
	sent              plan.RequestName
	isOccasional      bool // another clean delivery lacked it
}

// slowDelivery is longer than a delivery takes that only talks to its servers.
const slowDelivery = 50 * time.Millisecond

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
	takes, works := hangsAfter, hangsAfter
	for i := range traces {
		err := s.execute(ctx, planOf("w1 deliver k1"), s.quickly(), func(ctx context.Context, x *execution) error {
			d := x.begun()[0]
			traces[i], effects[i] = x.requestsOf(d), d.effectsSoFar()
			works = min(works, x.longestSilence()-x.Group.Lost)
			takes, s.clean.repeats = min(takes, x.Now()), search.Repeats(d.Trace())
			s.clean.namesEffects = s.clean.namesEffects || slices.ContainsFunc(x.find(1, model.EffectApplied, model.KeyedEffect, model.EffectWritten), func(e model.DeliveryEvent) bool { return e.Detail != "" })
			d.mu.Lock()
			defer d.mu.Unlock()
			s.clean.takesBatches, s.clean.effectStops, s.clean.sendsHTTP = d.over.Load() && d.batch.taken, d.effects, d.remote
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
	s.clean.takes, s.clean.works, s.clean.requests = takes, works, traces[2]
	markOccasional(s.clean.requests, traces[0], traces[1])
	s.clean.warmsUp = len(traces[0]) != len(traces[2]) && !s.isSerial()
	if err := s.findEffectRequest(ctx); err != nil {
		return err
	}
	if err := s.watchDuplicate(ctx); err != nil {
		return err
	}
	return s.findSharedLock(ctx, stalls+"; w2 deliver k1")
}

func (x *execution) requestsOf(d *delivery) (all []request) {
	names := rig.RequestNames{}
	for _, stop := range d.Trace() {
		r := stop.Request
		all = append(all, request{
			name: statement.Name(r), text: x.withoutIDs(r.Text), reply: stop.Reply.Summary, sent: names.Next(x.Run, r),
			inTransaction: r.InTransaction && r.Protocol != proxy.Redis, errors: stop.ServerErrors(),
		})
	}
	return all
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

// findSharedLock takes steps that end with a stalled delivery, and a second one beside it.
func (s *suite) findSharedLock(ctx context.Context, steps string) error {
	return s.execute(ctx, planOf(steps), s.quickly(), func(ctx context.Context, x *execution) error {
		first, second := x.begun()[len(x.begun())-2], x.last()
		p := second.consumer.Proxy
		s.clean.sharesLock = second.State() == instance.Silent && (p == nil || p.Unanswered() == 0 && len(second.Trace()) < len(s.clean.requests))
		_, isIdle := second.progress()
		wasRefused := second.State() == instance.Silent && isIdle && len(second.Trace()) > 0 && search.Repeats(second.Trace()) <= max(s.clean.repeats, 1)
		if wasRefused && !s.Config.OneInstance && s.loop == nil && x.outwait(ctx, []*delivery{second}) {
			s.clean.sharesLock, s.clean.sleeps = false, true
		}
		return errors.Join(x.letGo(ctx, first, plan.NoFault), x.letGo(ctx, second, plan.NoFault))
	})
}

// warmUp has a new consumer handle a message that no plan judges, so that it fills its caches. It returns nil if that did not begin.
func (s *suite) warmUp(ctx context.Context, c *consumer) *delivery {
	x := s.newExecution(planOf(s.story("")), c.lane, s.sideBySide())
	x.consumers[0] = c
	c.serves.Store(x)
	if c.lane.Data.Seed(ctx, x.messages) == nil {
		_ = x.takeSteps(ctx) // the plan meets the same error
	}
	if len(x.begun()) == 0 {
		return nil
	}
	return x.last()
}

// findEffectRequest finds the request of an effect that has no points of its own. It takes a delivery step by step until the effect
// shows. The last write to a watched table is the effect then, or else the last write of all.
func (s *suite) findEffectRequest(ctx context.Context) error {
	if !s.Watches() && s.clean.effectStops > 0 || s.Upstream == "" {
		return nil
	}
	var writes, tables []string
	err := s.execute(ctx, planOf("w1 deliver k1 run=stepwise"), s.quickly(), func(ctx context.Context, x *execution) (err error) {
		tables, err = x.WatchedTables(ctx, func() error {
			d := x.begun()[0]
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
	if !s.Watches() {
		tables = []string{"effectonce", "effectonce_effects"}
	}
	watched := slices.DeleteFunc(slices.Clone(writes), func(text string) bool {
		return !slices.ContainsFunc(tables, func(table string) bool { return statement.Mentions(text, table) })
	})
	if writes = append(writes, watched...); len(writes) > 0 {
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
			if now, err = x.Lane.Data.Read(ctx, x.messages); sent == 0 && !now.Equal(steps[0]) {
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
			_, comparing := x.compare(ctx)
			return errors.Join(err, comparing)
		})
	})
}
