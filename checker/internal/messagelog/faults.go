package messagelog

import (
	"slices"
	"sort"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file applies the events that concern many deliveries at once. Only the first event of a kind changes a delivery,
// so each list is emptied after use.

// loggedFault is a crash, a lost request, a lost reply or a server error.
type loggedFault struct {
	at            time.Duration
	line          int
	exceptMessage int // a message that logs this fault itself, or 0
}

// workerFaults is what the deliveries of one worker share.
type workerFaults struct {
	broken    []loggedFault         // in a loop these hit each open delivery, because one request can finish a batch
	retried   map[time.Duration]int // the line of the retry that worked, by the time of its fault
	running   []*Delivery           // begun since the loop last ended
	connected map[int][]*Delivery   // by message: begun since the network last broke
}

// sharedFaults lists the deliveries that a later event can still change.
type sharedFaults struct {
	workers    map[int]*workerFaults
	sinceCrash []*Delivery
	disturbed  int                // how many messages existed at the last server crash
	activeJobs map[*Delivery]bool // the jobs that had an event since time last passed
}

func (s *sharedFaults) of(worker int) *workerFaults {
	if s.workers[worker] == nil {
		s.workers[worker] = &workerFaults{retried: map[time.Duration]int{}, connected: map[int][]*Delivery{}}
	}
	return s.workers[worker]
}

func (s *sharedFaults) begin(d *Delivery, message int) {
	w := s.of(d.Worker)
	d.shared = w
	d.sharedFrom = len(w.broken)
	w.running = append(w.running, d)
	w.connected[message] = append(w.connected[message], d)
	s.sinceCrash = append(s.sinceCrash, d)
}

func (s *sharedFaults) serverCrashed(messages []*Message, at time.Duration) {
	for _, m := range messages[s.disturbed:] {
		m.Disturbed = true
	}
	s.disturbed = len(messages)
	cutOff(s.sinceCrash, at)
	s.sinceCrash = nil
}

// cutOff notes that the deliveries which are still open have lost their server.
func cutOff(deliveries []*Delivery, at time.Duration) {
	for _, d := range deliveries {
		if d.Returned == Never {
			d.CutOff = min(d.CutOff, at)
		}
	}
}

// timePassed cuts off the jobs that are paused or have not reached their effect, because their claims may have expired meanwhile.
func (s *sharedFaults) timePassed(at time.Duration) {
	for d := range s.activeJobs {
		last, _ := d.Last(deliverylog.LateRequest, deliverylog.StandsBefore, deliverylog.StandsAfter, deliverylog.Continues, deliverylog.EffectApplied)
		isPastEffect := last.What == deliverylog.EffectApplied || (last.What == deliverylog.Continues && d.Has(deliverylog.EffectApplied))
		if !isPastEffect {
			d.CutOff = min(d.CutOff, at)
		}
		if last, _ := d.Last(deliverylog.Statement, deliverylog.EffectApplied); last.What == deliverylog.EffectApplied {
			d.agedAfterEffect = append(d.agedAfterEffect, at)
		}
	}
	s.activeJobs = map[*Delivery]bool{}
}

// noteInLoop notes what concerns all deliveries that the worker has not finished.
func (w *workerFaults) noteInLoop(e *deliverylog.Event, line int) {
	switch e.What {
	case deliverylog.LostRequest, deliverylog.LostReply, deliverylog.ServerError:
		w.broken = append(w.broken, loggedFault{at: e.At, line: line, exceptMessage: e.Message})
	case deliverylog.NetworkBroken:
		for message, deliveries := range w.connected {
			if message != e.Message {
				cutOff(deliveries, e.At)
			}
		}
		w.connected = map[int][]*Delivery{e.Message: w.connected[e.Message]}
	case deliverylog.WorkerCrashed:
		w.broken = append(w.broken, loggedFault{at: e.At, line: line})
		w.endAll(e.At)
	case deliverylog.LoopReturned:
		w.endAll(e.At)
	}
}

func (w *workerFaults) endAll(at time.Duration) {
	for _, d := range w.running {
		if d.Returned == Never {
			d.finish(at)
		}
	}
	w.running = nil
}

// finish ends a delivery. Later faults of its worker miss it.
func (d *Delivery) finish(at time.Duration) {
	d.Returned = at
	d.sharedTo = min(d.sharedTo, len(d.shared.broken))
}

// noteRetry is for a retry that has worked. A request that the server got exactly once excuses nothing, also for the
// other messages of its worker.
func (d *Delivery) noteRetry(line int) {
	fault, found := d.Last(deliverylog.LostRequest, deliverylog.LostReply, deliverylog.ServerError)
	if found && fault.What != deliverylog.LostReply {
		d.shared.retried[fault.At] = line
	}
}

// brokenBetween reports whether a fault hit the delivery or its worker in [from, to], and no retry made up for it.
func (d *Delivery) brokenBetween(from, to time.Duration) bool {
	counts := func(b loggedFault) bool {
		return b.exceptMessage != d.Events[0].Message && d.shared.retried[b.at] < b.line
	}
	ofWorker := d.shared.broken[d.sharedFrom:min(d.sharedTo, len(d.shared.broken))]
	return slices.ContainsFunc(faultsBetween(d.broken, from, to), counts) ||
		slices.ContainsFunc(faultsBetween(ofWorker, from, to), counts)
}

// faultsBetween needs the faults in the order of their times.
func faultsBetween(faults []loggedFault, from, to time.Duration) []loggedFault {
	start := sort.Search(len(faults), func(i int) bool { return faults[i].at >= from })
	faults = faults[start:]
	end := sort.Search(len(faults), func(i int) bool { return faults[i].at > to })
	return faults[:end]
}
