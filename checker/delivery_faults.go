package checker

import (
	"slices"
	"sort"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file applies the events that concern many deliveries at once. Only the first event of a kind changes a delivery,
// so each list is emptied after use.

// breakage is a crash, a lost request, a lost reply or a server error.
type breakage struct {
	at     time.Duration
	line   int
	spares int // a message that logs this fault itself; 0: none
}

// workerFaults is what the deliveries of one worker share.
type workerFaults struct {
	broken    []breakage            // in a loop these hit each open delivery, because one request can finish a batch
	retried   map[time.Duration]int // the line of the retry that worked, by the time of its fault
	running   []*delivery           // begun since the loop last ended
	connected map[int][]*delivery   // by message: begun since the network last broke
}

// sharedFaults lists the deliveries that a later event can still change.
type sharedFaults struct {
	workers    map[int]*workerFaults
	sinceCrash []*delivery
	disturbed  int                // so many messages have met a crash of the server
	movedJobs  map[*delivery]bool // since time last passed
}

func (s *sharedFaults) of(worker int) *workerFaults {
	if s.workers[worker] == nil {
		s.workers[worker] = &workerFaults{retried: map[time.Duration]int{}, connected: map[int][]*delivery{}}
	}
	return s.workers[worker]
}

func (s *sharedFaults) begin(d *delivery, message int) {
	w := s.of(d.worker)
	d.shared, d.sharedFrom = w, len(w.broken)
	w.running = append(w.running, d)
	w.connected[message] = append(w.connected[message], d)
	s.sinceCrash = append(s.sinceCrash, d)
}

func (s *sharedFaults) serverCrashed(all []*message, at time.Duration) {
	for _, m := range all[s.disturbed:] {
		m.disturbed = true
	}
	cutOff(s.sinceCrash, at)
	s.disturbed, s.sinceCrash = len(all), nil
}

func cutOff(all []*delivery, at time.Duration) {
	for _, d := range all {
		if d.returned == never {
			d.cutOff = min(d.cutOff, at)
		}
	}
}

// outlastJobs notes that time has passed under the jobs that stand still, or have not come to their effect. Their claims
// may have ended.
func (s *sharedFaults) outlastJobs(at time.Duration) {
	for d := range s.movedJobs {
		last, _ := d.last(model.LateRequest, model.StandsBefore, model.StandsAfter, model.Continues, model.EffectApplied)
		if last.What != model.EffectApplied && (last.What != model.Continues || !d.has(model.EffectApplied)) {
			d.cutOff = min(d.cutOff, at)
		}
	}
	s.movedJobs = map[*delivery]bool{}
}

// noteInLoop notes what concerns all deliveries that the worker has not finished.
func (w *workerFaults) noteInLoop(e *model.DeliveryEvent, line int) {
	switch e.What {
	case model.LostRequest, model.LostReply, model.ServerError:
		w.broken = append(w.broken, breakage{at: e.At, line: line, spares: e.Message})
	case model.NetworkBroken:
		for message, deliveries := range w.connected {
			if message != e.Message {
				cutOff(deliveries, e.At)
			}
		}
		w.connected = map[int][]*delivery{e.Message: w.connected[e.Message]}
	case model.WorkerCrashed:
		w.broken = append(w.broken, breakage{at: e.At, line: line})
		w.endAll(e.At)
	case model.LoopReturned:
		w.endAll(e.At)
	}
}

func (w *workerFaults) endAll(at time.Duration) {
	for _, d := range w.running {
		if d.returned == never {
			d.finish(at)
		}
	}
	w.running = nil
}

// finish ends a delivery. Later faults of its worker miss it.
func (d *delivery) finish(at time.Duration) {
	d.returned = at
	d.sharedTo = min(d.sharedTo, len(d.shared.broken))
}

// noteRetry is for a retry that has worked. A request that the server got exactly once excuses nothing, also for the
// other messages of its worker.
func (d *delivery) noteRetry(line int) {
	fault, found := d.last(model.LostRequest, model.LostReply, model.ServerError)
	if found && fault.What != model.LostReply {
		d.shared.retried[fault.At] = line
	}
}

func (d *delivery) brokenBetween(from, to time.Duration) bool {
	counts := func(b breakage) bool { return b.spares != d.events[0].Message && d.shared.retried[b.at] < b.line }
	ofWorker := d.shared.broken[d.sharedFrom:min(d.sharedTo, len(d.shared.broken))]
	return slices.ContainsFunc(breakagesBetween(d.broken, from, to), counts) ||
		slices.ContainsFunc(breakagesBetween(ofWorker, from, to), counts)
}

func breakagesBetween(all []breakage, from, to time.Duration) []breakage {
	all = all[sort.Search(len(all), func(i int) bool { return all[i].at >= from }):]
	return all[:sort.Search(len(all), func(i int) bool { return all[i].at > to })]
}
