package handlertest

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// jobProfile is what idle workers and clean jobs show.
type jobProfile struct {
	polls            sync.Map // the kinds of requests of an idle worker, with a *poll
	kinds, ofHandler sync.Map // those of jobs, and those of deliveries
	// pollApart says that only processes without a port poll, and runApart that the handler's requests come from another one. Then
	// the origin of a request tells whose it is, and not its kind. Behind a front proxy or a pooler, it does not.
	pollApart, runApart atomic.Bool
	outlastsCutOff      atomic.Bool // see [execution.rejoin]

	mu        sync.Mutex
	idle      map[exchange]bool
	beats     map[exchange]bool // see [withoutCounts]
	poppedBy  map[string]int    // the first worker that has waited at a key
	queues    map[string]bool   // the keys at which both have waited
	stops     []jobStop         // that each clean job has, and then those that a duplicate's has
	first     int               // how many of them belong to the first one
	takeover  []jobStop         // after a crash at the stop crashesAt, each kind once
	crashesAt int
	repeats   int // of one kind among them, at most
	works     time.Duration
	// claim is the poll that finds a job as soon as that is stored; empty: there is none.
	claim string

	// The goroutine of the test owns the rest.
	lease time.Duration // after which the job of a crashed worker is done; 0: at once, or never
	// needsStart says that workers look for such jobs when they start, and later too rarely to wait for it in each plan.
	needsStart      bool
	effectsDiffered bool        // between two clean jobs
	areSlow         atomic.Bool // one has needed more time than DeferredWork
	maySitIdle      atomic.Bool // a new worker has not asked for jobs
	mayKeepWorkers  bool        // see [suite.tryKeepingWorkers]
	areUnaged       atomic.Bool // one has stayed undone, and ageing cannot show that it always will
}

// jobStop is a request or an effect of a job.
type jobStop struct {
	kind, name              string
	isEffect, inTransaction bool
	errors                  []instance.ServerError
	isPrompt                bool          // no such poll has missed the job
	after                   time.Duration // the stop before it
}

// isClaim reports whether jobs begin with this kind of request. It needs mu.
func (j *jobProfile) isClaim(kind string) bool { return len(j.stops) > 0 && kind == j.stops[0].kind }

// knowsClaim reports whether a poll can show that no job is left.
func (j *jobProfile) knowsClaim() bool {
	return rig.Locked(&j.mu, func() bool { return j.claim != "" })
}

// pollsRarely reports whether jobs come from a poll that is worth no wait after a delivery without a write.
func (j *jobProfile) pollsRarely() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.recurring()[j.claim] > 2*instance.DefaultPatience
}

// sends reports whether an effect is a job's.
func (j *jobProfile) sends(effect string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return countOf(j.stops, "effect "+effect) > 0
}

// poll is a kind of request that an idle worker sends.
type poll struct {
	every  time.Duration // the longest pause between two; 0: it came once
	last   time.Time
	blocks bool // it waits at the server
	writes bool // although there is no job
	isSole bool // only one of two workers sends it, such as their leader

	isOfStart     atomic.Bool // or too rare to have come again
	texts         sync.Map
	mayBeOfServer atomic.Bool
}

// isPoll reports whether an idle worker sends this request. Of a Redis command that it sends only when it starts, the keys count, too:
// Celery answers its peers with the LPUSH by which a handler enqueues.
func (j *jobProfile) isPoll(r *proxy.Request) bool {
	found, is := j.polls.Load(statement.Kind(r))
	return is && (!found.(*poll).isOfStart.Load() || has(&found.(*poll).texts, r.Text))
}

// notePoll needs mu.
func (j *jobProfile) notePoll(seen exchange, before time.Time, writes bool) {
	j.idle[seen] = true
	found, _ := j.polls.LoadOrStore(seen.kind, &poll{})
	p := found.(*poll)
	if p.last, p.writes = time.Now(), p.writes || writes; !before.IsZero() {
		p.every = max(p.every, p.last.Sub(before))
	}
}

// recurring returns the kinds of polls that keep coming, with their longest pauses. It needs mu.
func (j *jobProfile) recurring() map[string]time.Duration {
	all := map[string]time.Duration{}
	for kind, found := range j.polls.Range {
		if p := found.(*poll); p.blocks {
			all[kind.(string)] = instance.DefaultPatience
		} else if p.every > 0 {
			all[kind.(string)] = p.every
		}
	}
	return all
}

// isSole reports whether a worker that runs may never send this poll. It needs mu.
func (j *jobProfile) isSole(kind string) bool {
	found, is := j.polls.Load(kind)
	return is && found.(*poll).isSole
}

// blocks reports whether a poll waits at the server.
func (j *jobProfile) blocks(kind string) bool {
	found, is := j.polls.Load(kind)
	return is && found.(*poll).blocks
}

// isSignOfLife reports whether an idle worker keeps writing with this poll. It needs mu.
func (j *jobProfile) isSignOfLife(kind string) bool {
	found, is := j.polls.Load(kind)
	return is && found.(*poll).writes && !j.isClaim(kind)
}

// watchesIdleFor shows a poll with a pause of one second three times.
const watchesIdleFor = 3200 * time.Millisecond

// prepare watches two workers that have nothing to do.
func (s jobWorkload) prepare(ctx context.Context) error {
	if s.Upstream == "" {
		return nil
	}
	m := s.quickly().withIf(playscenes.ReusedBackends, false).forPurpose(learningPolls)
	lasts := min(s.Config.DeferredWork, watchesIdleFor)
	s.jobs.mayKeepWorkers = s.starts.Load() > 0 && s.loop == nil && s.First.Data.Restores()
	return s.execute(ctx, plan.With(planOf("w1 deliver k1"), nil), m, func(ctx context.Context, x *execution) error {
		if err := x.staff(ctx, len(x.consumers)); err != nil {
			return err
		}
		loadsWithin := min(s.Config.DeferredWork, pollsWithin)
		if x.used[0].HasPortless() {
			loadsWithin = pollsWithin
		}
		x.Poll(ctx, func(w *timeout.Stopwatch) bool {
			return s.starts.Load() == 0 || s.jobs.hasSeenIdleWorkers() || w.Total > loadsWithin
		})
		timeout.Pause(ctx, lasts)
		s.jobs.mu.Lock()
		defer s.jobs.mu.Unlock()
		for kind, found := range s.jobs.polls.Range {
			p := found.(*poll)
			if time.Since(p.last) > max(lasts/2, 2*p.every) { // it belongs to the start
				p.every = 0
			}
			p.isOfStart.Store(p.every == 0 && !p.blocks)
			p.isSole = !p.blocks && slices.ContainsFunc(x.backgrounds, func(b *background) bool { return b.polled[kind.(string)].IsZero() })
		}
		s.jobs.pollApart.Store(s.jobs.areAllPollsPortless())
		x.areJobsDone, x.hasLooked = true, true
		return nil
	})
}

// areAllPollsPortless is false if there is no poll. It needs mu.
func (j *jobProfile) areAllPollsPortless() bool {
	recurring := j.recurring()
	for kind := range recurring {
		if found, _ := j.polls.Load(kind); found.(*poll).mayBeOfServer.Load() {
			return false
		}
	}
	return len(recurring) > 0
}

func (s jobWorkload) learn(ctx context.Context) error {
	if err := s.learnJobs(ctx); err != nil {
		return err
	}
	if err := s.workload.learn(ctx); err != nil || !s.jobs.effectsDiffered {
		return err
	}
	return s.learnJobs(ctx) // now the kit knows which parts of their names are generated
}

// learnJobs finds the stops that two clean jobs have in common. Others may come from a rare timer.
func (s jobWorkload) learnJobs(ctx context.Context) error {
	s.jobs.ofHandler.Clear() // no poll was held back so far, so a job may have run beside a delivery
	var runs [2][]jobStop
	first := 0
	passed := func(ctx context.Context, x *execution) ([]jobStop, error) {
		_, err := x.compare(ctx)
		timeout.Pause(ctx, min(s.Config.DeferredWork, marksWithin))
		err = cmp.Or(err, x.restJobs(ctx))
		return rig.Locked(&s.jobs.mu, func() []jobStop { return slices.Clone(x.passed) }), err
	}
	m := s.quickly().forPurpose(learningJobs)
	m.keepsNewWorkers = true
	for i := range runs {
		m = m.withIf(playscenes.ReusedWorkers, i > 0 || !s.keepsJobWorkers()) // a new worker and a kept one may differ
		err := s.execute(ctx, planOf(s.story("")), m, func(ctx context.Context, x *execution) (err error) {
			if runs[i], err = passed(ctx, x); err != nil {
				return err
			}
			first = len(runs[i])
			if err = x.extend(ctx, plan.Step{Worker: 1, Verb: model.Deliver, Key: 1}); err == nil {
				runs[i], err = passed(ctx, x)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	j := &s.jobs
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stops, j.first, j.claim = nil, 0, ""
	j.effectsDiffered = slices.ContainsFunc(runs[1], func(stop jobStop) bool { return stop.isEffect && countOf(runs[0], stop.kind) == 0 })
	for i, stop := range runs[1] {
		if n := countOf(runs[1][:i+1], stop.kind); n <= countOf(runs[0], stop.kind) && (n <= loggedRepeats || j.recurring()[stop.kind] == 0) {
			if j.stops, j.repeats = append(j.stops, stop), max(j.repeats, n); i < first {
				j.first, j.works = len(j.stops), max(j.works, stop.after)
			}
		}
	}
	if len(j.stops) > 0 && j.recurring()[j.stops[0].kind] > 0 && runs[0][0].isPrompt && j.stops[0].isPrompt {
		j.claim = j.stops[0].kind
	}
	return nil
}

// marksWithin is for a queue that collects its finished jobs, and marks them together.
const marksWithin = time.Second
