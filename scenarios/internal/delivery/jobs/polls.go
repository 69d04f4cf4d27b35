package jobs

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// poll is a kind of request that an idle worker sends.
type poll struct {
	blocks bool // it waits at the server

	// The mutex of the profile guards the next fields.
	interval time.Duration // the longest pause between two; 0: it came once
	latest   time.Time
	writes   bool // although there is no job
	isSole   bool // only one of two workers sends it, such as their leader

	isOnlyAtStart     atomic.Bool // it did not come again while the kit watched, so it may belong to the start of a worker
	mayBeOfWebProcess atomic.Bool // the web process may have sent it, and not a separate job worker
	texts             kindSet
}

// pollOf returns nil if no idle worker sends this kind of request.
func (p *Profile) pollOf(kind string) *poll {
	found, _ := p.polls.Load(kind)
	known, _ := found.(*poll)
	return known
}

func (p *Profile) mayBePoll(kind string) bool { return p.pollOf(kind) != nil }

func (p *Profile) addPoll(kind string, blocks bool) *poll {
	found, _ := p.polls.LoadOrStore(kind, &poll{blocks: blocks})
	return found.(*poll)
}

// eachPoll yields the polls with their kinds.
func (p *Profile) eachPoll(yield func(string, *poll) bool) {
	for kind, found := range p.polls.Range {
		if !yield(kind.(string), found.(*poll)) {
			return
		}
	}
}

// isPoll reports whether an idle worker sends this request. A kind that comes only at the start may also be a request of the handler,
// so there the whole text has to match. For example, a starting Celery worker sends an LPUSH, and the handler enqueues with one.
func (p *Profile) isPoll(r *proxy.Request) bool {
	known := p.pollOf(statement.Kind(r))
	if known == nil {
		return false
	}
	return !known.isOnlyAtStart.Load() || known.texts.has(r.Text)
}

// learnRequest notes a request of an idle worker when it arrives, because one that blocks may never end. The caller holds mu.
func (p *Profile) learnRequest(at *instance.Stop, worker int) {
	r := at.Request
	known := p.addPoll(statement.Kind(r), statement.MayBlock(r))
	known.texts.add(r.Text)
	if at.Origin != instance.Portless {
		known.mayBeOfWebProcess.Store(true)
	}
	// All workers wait at a queue. A key at which only one worker waits is its private mailbox.
	for _, key := range statement.PoppedKeys(r) {
		first, isKnown := p.firstPopper[key]
		if !isKnown {
			p.firstPopper[key] = worker
		} else if first != worker {
			p.queues[key] = true
		}
	}
}

// learnReply notes the reply to an idle worker. previous is when that worker last sent the same kind. The caller holds mu.
func (p *Profile) learnReply(seen exchange, previous time.Time, writes bool) {
	p.idle[seen] = true // from now on, this request with this reply is a poll
	known := p.addPoll(seen.kind, false)
	known.latest = time.Now()
	known.writes = known.writes || writes
	if !previous.IsZero() {
		known.interval = max(known.interval, known.latest.Sub(previous))
	}
}

// pollIntervals returns the kinds of polls that keep coming, with their longest pauses. The caller holds mu.
func (p *Profile) pollIntervals() map[string]time.Duration {
	intervals := map[string]time.Duration{}
	for kind, known := range p.eachPoll {
		if known.blocks {
			intervals[kind] = instance.DefaultPatience // it has no pause, but the worker needs a moment to send the next one
		} else if known.interval > 0 {
			intervals[kind] = known.interval
		}
	}
	return intervals
}

// isSole reports whether a running worker may never send this poll. The caller holds mu.
func (p *Profile) isSole(kind string) bool {
	known := p.pollOf(kind)
	return known != nil && known.isSole
}

// blocks reports whether a poll waits at the server.
func (p *Profile) blocks(kind string) bool {
	known := p.pollOf(kind)
	return known != nil && known.blocks
}

// isSignOfLife reports whether an idle worker keeps writing with this poll. The caller holds mu.
func (p *Profile) isSignOfLife(kind string) bool {
	known := p.pollOf(kind)
	return known != nil && known.writes && !p.isClaim(kind)
}

// isPrivatePop reports whether a worker waits at none of the keys that all workers share. It then waits for an answer of its peers,
// as Celery does when it starts, and not for a job. The caller holds mu.
func (p *Profile) isPrivatePop(r *proxy.Request) bool {
	keys := statement.PoppedKeys(r)
	if len(p.queues) == 0 || keys == nil {
		return false
	}
	return !slices.ContainsFunc(keys, func(key string) bool { return p.queues[key] })
}

// pollsRarely reports whether a wait for the next claim is slow. The kit then skips that wait after a delivery without a write, which
// cannot have stored a job.
func (p *Profile) pollsRarely() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pollIntervals()[p.claim] > 2*instance.DefaultPatience
}

// hasCommonPoll reports whether each idle worker keeps sending some request.
func (p *Profile) hasCommonPoll() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for kind := range p.pollIntervals() {
		if !p.isSole(kind) {
			return true
		}
	}
	return false
}

// asksForJobs reports whether a request shows that a worker is ready. That is a pop at a queue if the workers have one, and otherwise
// the claim. While the kit knows neither, any poll counts.
func (p *Profile) asksForJobs(r *proxy.Request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	kind := statement.Kind(r)
	if len(p.queues) > 0 {
		return statement.PoppedKeys(r) != nil && !p.isPrivatePop(r)
	}
	if p.claim != "" && !p.isSole(p.claim) {
		return kind == p.claim
	}
	return statement.MayBlock(r) || p.pollIntervals()[kind] > 0
}
