package search

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Move is one step of a schedule: a call goes on to its next stop, or the leases end.
type Move struct {
	Call      int // its index
	Fault     plan.Fault
	EndsLease bool
	Statement int // see [plan.Step.Statement]
	Commands  int // of a pipeline, after which the other call moves
}

// Step returns the move of a call as a step of its worker.
func (m Move) Step(worker int) plan.Step {
	return plan.Step{Worker: worker, Verb: plan.NextStep, Fault: m.Fault, Statement: m.Statement, Commands: m.Commands}
}

// Choices says what the executor can do at this moment.
type Choices struct {
	Calls  []*instance.Call // stepwise, and settled
	Faults []plan.Fault     // tried at each stop that allows them
	// LeaseCanEnd offers the end of all leases as a fault.
	LeaseCanEnd bool
	// Alike says that the calls do the same, so that the first one begins.
	Alike bool
	// Repeats is how often an undisturbed call makes one request with one reply. A call that does it more often polls.
	Repeats int
	// LocksInMemory says that a call may wait for the other one inside their process.
	LocksInMemory bool
	// Reducer lets the search leave out schedules that are like others. It needs two calls that share no memory.
	Reducer *Reducer
}

// branch is the beginning of a schedule. The rest follows from it: no further preemption or fault.
type branch struct {
	start int
	moves []Move
	seen  uint64 // what the calls had done before the last move
	tries int    // how often it has run
	round int    // of its start state, see [pass.beginAgain]
	likeness
}

// Schedule leads one run. It follows its branch, and then notes each other move that the bound allows as a new branch.
type Schedule struct {
	Start int // the index of the start state

	branch
	left           bound // the preemptions and faults that remain
	taken          []Move
	last           int // the call that moved last; -1: none
	branches       []branch
	failing        []branch // see [Schedule.noteErrors]
	limited        bool     // the bound forbade a preemption
	faultForbidden bool     // the bound forbade a fault
	again          bool     // the executor wants another try
	strayed        string   // why the run is not the schedule that was asked for

	pasts     [2]past
	published int  // steps so far
	gaveUp    bool // see [Schedule.end]
}

// A run strays if it is not the schedule that was asked for. These are the reasons.
const (
	differs    = "the code made other requests when a schedule ran again"
	isSilent   = "a worker waited for something that the server did not report, such as a lock in the process"
	background = "a worker made requests in the background, such as a heartbeat or a sweeper"
	endless    = "a worker kept making requests"
)

// maxMoves ends a schedule of code that never stops. The report names that.
const maxMoves = 2000

// Next returns the move to make. If there is none, the executor lets all calls run to their end.
func (s *Schedule) Next(c Choices) (Move, bool) {
	depth := len(s.taken)
	s.strayed = whyIrregular(c, depth)
	if s.strayed != "" {
		return Move{}, false
	}
	if c.Reducer != nil {
		s.observe(c)
	}
	s.addLaterErrors(c)
	moves, stays := s.possible(c)
	seen := fingerprint(c.Calls)
	if depth < len(s.moves) {
		offered := s.moves[depth]
		offered.Statement = 0
		isLast := depth == len(s.moves)-1
		if !slices.Contains(moves, offered) || (isLast && seen != s.seen) {
			s.strayed = differs
			return Move{}, false
		}
		if isLast {
			s.noteErrors(c, s.moves[depth], moves, seen, stays)
		}
		return s.choose(c, s.moves[depth], stays), true
	}
	if len(moves) == 0 {
		s.end(c)
		return Move{}, false
	}
	for _, other := range moves[1:] {
		s.branches = append(s.branches, s.branchTo(c, other, seen, stays))
	}
	s.noteErrors(c, moves[0], moves, seen, stays)
	return s.choose(c, moves[0], stays), true
}

func (s *Schedule) branchTo(c Choices, m Move, seen uint64, stays bool) branch {
	return branch{start: s.Start, round: s.round, moves: append(slices.Clone(s.taken), m), seen: seen, likeness: s.like(c, m, stays)}
}

// choose is take with the bookkeeping of the reduction.
func (s *Schedule) choose(c Choices, m Move, stays bool) Move {
	if c.Reducer != nil {
		s.observeMove(c, m)
	}
	return s.take(m, stays)
}

// PlayAgain asks for another try of this schedule, and reports whether it gets one. Otherwise this one counts.
func (s *Schedule) PlayAgain() bool {
	s.again = s.tries+1 < maxTries
	return s.again
}

// IsRepeated reports whether an earlier try did not count.
func (s *Schedule) IsRepeated() bool { return s.tries > 0 }

// take appends a move, and charges it to the bound.
func (s *Schedule) take(m Move, stays bool) Move {
	s.taken = append(s.taken, m)
	if m.EndsLease || m.Fault != plan.NoFault {
		s.left.faults--
	}
	if m.Commands > 0 {
		s.left.faults = 0
	}
	if !m.EndsLease {
		if stays && m.Call != s.last {
			s.left.preemptions--
		}
		s.last = m.Call
	}
	return m
}

// possible lists the moves within the bound; the first one costs nothing. stays says that the last call could go on,
// so that a move of the other one is a preemption.
func (s *Schedule) possible(c Choices) (moves []Move, stays bool) {
	stops := make([]*instance.Stop, len(c.Calls))
	for i, call := range c.Calls {
		if !Polls(call, c.Repeats) { // it learns nothing new until another call has moved
			stops[i] = call.Stop()
		}
	}
	offersFaults := len(c.Faults) > 0 || c.LeaseCanEnd
	if offersFaults && s.left.faults == 0 {
		s.faultForbidden = true
	}
	stays = s.last >= 0 && stops[s.last] != nil
	looksUp := stays && s.skipsPreemptionAt(c, stops[s.last])
	for n := range stops {
		i := (max(s.last, 0) + n) % len(stops)
		switch {
		case stops[i] == nil:
			continue
		case c.Alike && s.last < 0 && len(moves) > 0: // the first call begins
			continue
		case looksUp && i != s.last, s.hasJustSplit(i):
			continue
		case stays && i != s.last && s.left.preemptions == 0:
			s.limited = true
			continue
		}
		moves = append(moves, Move{Call: i})
		moves = append(moves, s.splits(stops, i, stays)...)
		for _, f := range c.Faults {
			if s.left.faults > 0 && stops[i].Allows(f) {
				moves = append(moves, Move{Call: i, Fault: f})
			}
		}
	}
	underWay := s.last >= 0 && len(moves) > 0
	if underWay && c.LeaseCanEnd && s.left.faults > 0 {
		moves = append(moves, Move{EndsLease: true})
	}
	return moves, stays
}

// skipsPreemptionAt reports whether a stop is a lookup, before which the reduction allows no preemption.
func (s *Schedule) skipsPreemptionAt(c Choices, stop *instance.Stop) bool {
	if len(s.taken) < len(s.moves) {
		// A branch is followed all the same. It may come from a new connection, whose first request only prepared the lookup.
		return false
	}
	return c.Reducer != nil && stop.Request != nil && c.Reducer.IsLookup(stop.Request)
}

// whyIrregular returns why the calls cannot be enumerated; empty: they can.
func whyIrregular(c Choices, depth int) string {
	calls := c.Calls
	switch {
	case depth >= maxMoves:
		return endless
	case slices.ContainsFunc(calls, (*instance.Call).HasUnclear):
		return background
	case !c.LocksInMemory && slices.ContainsFunc(calls, func(c *instance.Call) bool { return c.State() == instance.Silent }):
		return isSilent
	}
	return ""
}

// Polls reports whether a call has had the same reply to its last request again and again. One repeat is a double check or a retry.
func Polls(c *instance.Call, usual int) bool {
	trace := c.Trace()
	return len(trace) > 0 && !c.Instance.InTransaction() && countRepeats(trace, trace[len(trace)-1]) > max(usual, 1)+1
}

// Repeats returns [Choices.Repeats] for the trace of an undisturbed call.
func Repeats(trace []*instance.Stop) (most int) {
	for _, s := range trace {
		most = max(most, countRepeats(trace, s))
	}
	return most
}

func countRepeats(trace []*instance.Stop, like *instance.Stop) (n int) {
	for _, s := range trace {
		if s.Request.Text == like.Request.Text && s.Reply.Summary == like.Reply.Summary {
			n++
		}
	}
	return n
}

// fingerprint sums up what the calls have done. It leaves out keys and values, because each run has its own.
func fingerprint(calls []*instance.Call) (h uint64) {
	for _, c := range calls {
		h = plan.HashText(h+uint64(c.State()), "call")
		if c.State() == instance.Dead {
			continue
		}
		for _, s := range c.Trace() {
			if s.IsPreamble() || s.Request.Role == proxy.Rollback {
				continue
			}
			// A driver sends a script as EVALSHA or as EVAL, depending on whether Redis knows it.
			verb := strings.Replace(statement.Verb(s.Request.Text), "EVALSHA", "EVAL", 1)
			h = plan.HashText(h, verb)
		}
	}
	return h
}
