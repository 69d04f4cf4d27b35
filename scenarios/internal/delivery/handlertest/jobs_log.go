package handlertest

import (
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file writes the requests, effects and faults of jobs into the log.

// logStop keeps polls out of the log.
func (b *background) logStop(e instance.Event) {
	x, known, r := b.of, &b.of.suite.jobs, e.Stop.Request
	hasBegun, isBeside := len(x.begun()) > 0, len(x.running()) > 0
	if e.What == model.WorkerCrashed {
		b.noteFault(e)
		x.logCrashOfDeliveries(e.Stop.Call.Instance)
		return
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	if r != nil && x.namedBy(r) > 0 {
		b.latest = x.namedBy(r)
	}
	if r != nil && statement.MayBlock(r) { // it was sent before there was a job
		e.At = time.Now()
	}
	switch {
	case e.What == model.Statement && !b.isProgress(e.Stop, hasBegun, isBeside):
		x.Mu.Lock()
		defer x.Mu.Unlock()
		x.SkipStatement(e.Stop)
	case !hasBegun, e.What == model.Retried: // the next poll is no retry
	case e.What == model.Statement || e.What == model.WaitsForLock:
		b.log(b.latest, e)
	case e.Stop.Fault == plan.NoFault && len(b.jobs) == 0: // a poll has met the fault of a delivery
	default:
		b.logForAll(e)
	}
}

// isProgress notes a request that has ended, and reports whether it belongs to a job.
func (b *background) isProgress(stop *instance.Stop, hasBegun, isBeside bool) bool {
	x, known, r := b.of, &b.of.suite.jobs, stop.Request
	kind, arrived := statement.Kind(r), b.arrived[stop]
	seen := exchange{kind, stop.Reply.Summary}
	isBeat := known.beats[withoutCounts(stop)] && x.namedBy(r) == 0
	delete(b.arrived, stop)
	b.sent[kind] = arrived
	if x.purpose == learningPolls {
		writes := search.MayHaveWritten(stop) && !statement.FoundNothing(seen.reply)
		known.notePoll(seen, b.polled[kind], writes)
		if kind == "PUBLISH" || writes && kind == "MULTI" {
			known.beats[withoutCounts(stop)] = true
		}
	}
	isOutsideJob := len(b.jobs) == 0 || statement.MayBlock(r) || len(known.stops) > 0 && countOf(known.stops, kind) == 0
	if isOutsideJob && statement.FoundNothing(seen.reply) && x.namedBy(r) == 0 {
		known.idle[seen] = true // it is too rare for the kit to have seen it
	}
	wasInJob := b.inJob[r.Connection]
	isEnd := r.Role == proxy.Begin || r.Role == proxy.Rollback || r.Role == proxy.Commit
	isPoll := known.idle[seen] || isBeat
	if statement.PoppedKeys(r) != nil && !statement.FoundNothing(seen.reply) && !stop.Reply.Lost && len(known.queues) > 0 {
		isPoll = known.isPrivatePop(r)
	}
	isJob := hasBegun && (wasInJob || stop.Fault != plan.NoFault || !isEnd && !isPoll)
	if b.inJob[r.Connection] = isJob && stop.Reply.InTransaction; !isJob {
		b.polled[kind] = arrived
		return false
	}
	if b.beginsAnew(kind) {
		clear(b.jobs)
	}
	if !isBeside && !isEnd {
		known.kinds.Store(kind, true)
	}
	if b.repeats[seen]++; b.repeats[seen] > loggedRepeats*len(x.numbers)*max(known.repeats, 1) && stop.Fault == plan.NoFault && x.purpose != learningJobs {
		return false
	}
	if kindOfJobStop(stop) != "" {
		b.pass(jobStop{
			kind: kind, name: statement.NameWithTable(r), errors: stop.ServerErrors(),
			inTransaction: r.InTransaction && r.Protocol != proxy.Redis, isPrompt: statement.MayBlock(r) || b.polled[kind].Before(x.stirredAt),
		})
	}
	b.stir()
	return true
}

// withoutCounts is the same for each heartbeat on Redis, whose reply counts the jobs so far or the workers that listen.
func withoutCounts(stop *instance.Stop) exchange {
	parts := strings.Split(stop.Reply.Summary, ", ")
	for i, part := range parts {
		if _, err := strconv.Atoi(part); err == nil {
			parts[i] = "a number"
		}
	}
	return exchange{statement.Kind(stop.Request), strings.Join(parts, ", ")}
}

// beginsAnew notes a job's request, and reports whether it is a claim that the time so far has not ended.
func (b *background) beginsAnew(kind string) bool {
	known := &b.of.suite.jobs
	isOver := b.isAged.Swap(false) || b.hasGivenUp
	if !known.isClaim(kind) {
		b.hasGivenUp = b.hasGivenUp || b.failedLate && !has(&known.polls, kind)
		return false
	}
	b.failedLate, b.hasGivenUp = false, false
	return isOver
}

func (b *background) pass(s jobStop) {
	if x := b.of; len(x.passed) > 0 && !b.movedAt.IsZero() {
		s.after = time.Since(x.stirredAt)
	}
	b.of.passed = append(b.of.passed, s)
	b.stir()
}

func (b *background) stir() {
	b.isAtWork.Store(true)
	b.movedAt = time.Now()
	b.of.stirredAt = b.movedAt
}

// job returns the number of this worker's job for a message, and begins it in the log.
func (b *background) job(message int, at time.Time) int {
	x := b.of
	if b.latest = message; b.jobs[message] == 0 {
		b.jobs[message] = firstJob + x.jobs
		x.jobs++
		b.log(message, instance.Event{At: at, What: model.JobBegins})
		if b.outage != "" {
			b.log(message, instance.Event{At: at, What: model.NetworkBroken, Detail: b.outage})
		}
		if b.consumer.IsShuttingDown() {
			b.log(message, instance.Event{At: at, What: model.ContextEnded})
		}
	}
	return b.jobs[message]
}

func (b *background) log(message int, e instance.Event) {
	x := b.of
	if e.At.Before(b.loggedAt) { // a job has to begin before its other events
		e.At = b.loggedAt
	}
	if b.jobs[message] == 0 {
		b.loggedAt = e.At
	}
	to := model.DeliveryEvent{Message: message, Delivery: b.job(message, e.At), Worker: b.worker}
	e.Detail = x.messages.Anonymous(e.Detail)
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.AddStop(to, e)
	added := &x.Events[len(x.Events)-1]
	added.At = max(added.At, x.Events[0].At) // a slow poll may be older than the first delivery
}

// logForAll is for a fault, because the kit cannot always tell whose job it has hit.
func (b *background) logForAll(e instance.Event) {
	b.stir()
	latest := b.latest
	for message := 1; message <= len(b.of.numbers); message++ {
		if b.jobs[message] > 0 || message == latest {
			b.log(message, e)
		}
	}
	b.latest = latest
}

// noteFault tells the jobs of a worker what has happened to all of it. b may be nil.
func (b *background) noteFault(e instance.Event) {
	if b == nil {
		return
	}
	hasBegun := len(b.of.begun()) > 0
	b.of.suite.jobs.mu.Lock()
	defer b.of.suite.jobs.mu.Unlock()
	if hasBegun && (len(b.jobs) > 0 || e.Stop != nil && e.Stop.Call == b.Call && e.Stop.Fault != plan.NoFault) {
		b.logForAll(e)
	}
	if e.What == model.NetworkBroken {
		b.outage = e.Detail
	}
}

// closeJobs lets a duplicate begin new jobs in the log, if the first one has ended without a fault. A later fault then excuses no repeat.
func (x *execution) closeJobs() {
	known := &x.suite.jobs
	if !x.suite.defersWork || len(x.begun()) != 1 || x.mayHaveBrokenJob() {
		return
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	for _, b := range x.backgrounds {
		if known.first > 0 && len(x.passed) >= known.first && !x.suite.isStory {
			clear(b.jobs)
		}
	}
}

// counter counts the effects of a job. message is 0 if its request names none.
func (b *background) counter(message int) observe.Counter {
	x, s := b.of, b.of.suite
	s.jobs.mu.Lock()
	defer s.jobs.mu.Unlock()
	if message == 0 {
		message = b.latest
	}
	b.latest = message
	return observe.Counter{
		Harness: s.Harness, Namespace: x.Lane.Namespace, Keys: &x.Keys, Names: &s.Names, Called: &s.Called, At: b.At,
		Message: message,
		Log: func(what model.DeliveryStep, detail string) {
			s.jobs.mu.Lock()
			defer s.jobs.mu.Unlock()
			b.stir()
			b.log(message, instance.Event{At: time.Now(), What: what, Detail: detail})
		},
	}
}

// lastAtWork returns the background that has probably called the kit; nil: none has a job.
func (x *execution) lastAtWork() (last *background) {
	x.suite.jobs.mu.Lock()
	defer x.suite.jobs.mu.Unlock()
	for _, b := range x.backgrounds {
		if !b.movedAt.IsZero() && (last == nil || b.movedAt.After(last.movedAt)) {
			last = b
		}
	}
	return last
}
