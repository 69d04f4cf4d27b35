// Package search enumerates the orders in which the requests of two calls reach the server, with faults among them.
//
// It is a depth-first search: each schedule runs the real code from its start state, and leaves only a few hashes for the
// reduction. Preemptions and faults are bounded, and the bounds grow in order. The bound
// is a heuristic, so the report states it.
package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Search is the search of one test.
type Search struct {
	Starts int // how many start states there are: states of the data from which the calls begin
	// Play reaches the schedule's start state, begins the calls, makes the moves that [Schedule.Next] returns, and judges the
	// outcome. If it returns an error, the search ends; [ErrFound] is for a violation.
	Play   func(context.Context, *Schedule) error
	AtOnce int // schedules; above 1 only if they share no data
	// LookAhead is how many further schedules may begin in the lanes that become free while the oldest one waits.
	LookAhead int
	// InRealTime says that schedules wait for their leases. The caller then allows less time.
	InRealTime bool
	// Insists begins a start state again if a schedule keeps straying. Something rare, such as a sweeper or a pause, may have
	// disturbed the schedule that it branched from.
	Insists bool
	// Slow says that each crash costs a new process, or that schedules wait for jobs. The caller then allows more time.
	Slow bool

	// Least is the time for the bound that every test should complete: one preemption and one fault. Wider bounds run until the
	// whole search has taken Wider.
	Least, Wider time.Duration
	// First is the time for one preemption without a fault, if that is longer than Least.
	First time.Duration
	// Races is the time for two preemptions without a fault, before the first bound with one. A racy takeover often needs them.
	Races time.Duration
	// Later marks the start states whose number grows with the code. The others, the main ones, get their fault first. Main is the
	// time for that, if it is longer than Least. The others get that time, too, if the main ones had few schedules.
	Later []bool
	Main  time.Duration
	// Excluded returns the time so far that does not count for one preemption and for the races; nil: all time counts.
	Excluded func() time.Duration
	// Shard, from 1, is the part of Shards that this run plays. Both are zero without shards.
	Shard, Shards int

	unsteady       []Name // the requests at which a branch was dropped
	titles         map[Name]string
	interleaved    bool          // in some schedule both calls have moved
	excludedBefore time.Duration // what Excluded returned when the search began
}

func (s *Search) excluded() time.Duration {
	if s.Excluded == nil {
		return 0
	}
	return s.Excluded()
}

// now is a clock that stands still during excluded time.
func (s *Search) now() time.Time { return time.Now().Add(s.excludedBefore - s.excluded()) }

// isLate reports whether the time of the pass is over. A wider bound is optional, so excluded time does not extend it.
func (p *pass) isLate() bool {
	if p.preemptions == 1 || p.faults == 0 {
		return p.now().After(p.until)
	}
	return time.Now().After(p.until)
}

// ErrFound ends a search at a violation.
var ErrFound = errors.New("search: a schedule failed")

// bound limits a schedule. A preemption is a move of one call while the call that moved last could go on.
type bound struct{ preemptions, faults int }

// bounds begin without a fault, because that finds the simplest counterexample at a tenth of the cost.
func bounds() []bound { return []bound{{1, 0}, {1, 1}, {2, 1}, {3, 1}, {3, 2}, {4, 2}, {5, 3}} }

const (
	// maxTries is how often a schedule may stray. A busy machine can end a real lease or delay a reply.
	maxTries = 3
	// maxRounds is how often a search that insists begins one start state.
	maxRounds = 8
	// maxStrayed schedules of one bound show that the code cannot be enumerated, if they are a tenth of it.
	maxStrayed = 4
	// fewSchedules is a number of schedules that take only seconds.
	fewSchedules = 1000

	scheduleFailed = "a schedule failed"
	timeIsOver     = "the time budget ended"
	notInterleaved = "the kit never had a request of each worker to put in order"
)

// Run searches until the time is over. The result counts also with an error.
func (s *Search) Run(ctx context.Context) (*checker.Search, error) {
	result := &checker.Search{Workers: 2, Starts: s.Starts}
	defer func() { result.Unsteady = s.unsteadyTitles() }()
	started := time.Now()
	s.excludedBefore = s.excluded()
	var last *pass
	starts := make([]explored, s.Starts)
	for _, b := range bounds() {
		isLeast := b == bound{preemptions: 1, faults: 1} // see [Search.Least]
		hasRaces := isLeast && s.Races > 0
		if hasRaces && (last != nil || s.Later != nil) {
			if err := s.race(ctx, result, slices.Clone(starts)); err != nil {
				return result, err
			}
		}
		p := &pass{Search: s, bound: b, until: started.Add(s.timeFor(b)), starts: starts}
		if isLeast && slices.Contains(s.Later, true) {
			if goesOn, err := p.runMain(ctx, result, started.Add(s.Main)); !goesOn {
				return result, err
			}
		}
		var err error
		if last != nil && last.exhausts(b) {
			p.played, p.skipped = last.played, last.skipped
		} else {
			err = p.run(ctx)
		}
		reached := p.reached()
		isComplete := err == nil && p.why == ""
		if isComplete && !s.interleaved && s.Starts > 0 {
			result.Why = notInterleaved
			return result, nil
		}
		if isComplete {
			result.Completed = reached
			last = p
			continue
		}
		result.Unfinished, result.Why = reached, cmp.Or(p.why, scheduleFailed)
		if err != nil || len(p.open) > 0 || b.faults > 0 {
			return result, err
		}
		last = nil // a few schedules strayed; those with a fault are still worth their time
	}
	return result, nil
}

// timeFor returns how long after the start of the search a bound has to end.
func (s *Search) timeFor(b bound) time.Duration {
	switch {
	case b.faults == 0:
		return max(s.First, s.Least, s.Wider)
	case b.preemptions == 1:
		return max(s.Least, s.Wider)
	}
	return s.Wider
}

// exhausts reports whether a wider bound would play the same schedules, because it only adds preemptions and the pass lacked none.
func (p *pass) exhausts(wider bound) bool {
	return !p.limited && p.faults == wider.faults && p.Shards <= 1
}

func (p *pass) reached() *checker.SearchBound {
	return &checker.SearchBound{Preemptions: p.preemptions, Faults: p.faults, Schedules: p.played, Skipped: p.skipped}
}

// runMain plays the main start states, and leaves the others to the next run of the pass.
func (p *pass) runMain(ctx context.Context, result *checker.Search, until time.Time) (goesOn bool, err error) {
	usual := p.until
	main := 0
	p.leftOut = slices.Clone(p.Later)
	if until.After(usual) {
		p.until = until
	}
	err = p.run(ctx)
	for start, isLater := range p.Later {
		p.leftOut[start] = !isLater
		if !isLater {
			main++
		}
	}
	reached := p.reached()
	if p.played > fewSchedules {
		p.until = usual
	}
	switch {
	case err != nil || len(p.open) > 0:
		result.Unfinished, result.Why = reached, cmp.Or(p.why, scheduleFailed)
		return false, err
	case p.why == "" && p.interleaved:
		result.Main = reached
		result.MainStarts = main
	}
	return true, nil
}

// race plays two preemptions without a fault. The result names that bound only if it is complete.
func (s *Search) race(ctx context.Context, result *checker.Search, starts []explored) error {
	p := &pass{Search: s, bound: bound{2, 0}, until: s.now().Add(s.Races), starts: starts}
	err := p.run(ctx)
	if err == nil && p.why == "" {
		result.Faultless = &checker.SearchBound{Preemptions: p.preemptions, Schedules: p.played, Skipped: p.skipped}
	}
	result.WhyNotFaultless = p.why
	return err
}

// Notes has the kind of each reason that a search has given for its end.
func Notes(s *checker.Search) []checker.Note {
	if s == nil {
		return nil
	}
	reasons := []checker.Note{
		note.New(checker.WorkMissing, timeIsOver),
		note.New(note.OtherClient, notInterleaved),
		note.New(note.UnsteadyRequests, differs),
		note.New(note.LockInProcess, isSilent),
		note.New(note.BackgroundWork, background),
		note.New(note.BackgroundWork, endless),
	}
	return slices.DeleteFunc(reasons, func(n checker.Note) bool { return n.Text != s.Why && n.Text != s.WhyNotFaultless })
}

// Gap says what a report has to list as not checked; empty: the search has completed one preemption and one fault.
func Gap(s *checker.Search) string {
	if s.Completed != nil && s.Completed.Faults > 0 {
		return ""
	}
	if s.Main != nil {
		return fmt.Sprintf("all schedules with 1 preemption and a second fault, from the other %d start states that a fault has left, because %s", s.Starts-s.MainStarts, s.Why)
	}
	return "all schedules with 1 preemption and 1 fault, because " + s.Why + "; random plans stand in for the rest"
}

// Strayed reports whether a search has left out schedules because they did not repeat.
func Strayed(s *checker.Search) bool {
	missedLeastBound := s.Completed == nil || s.Completed.Faults == 0
	return s.Unsteady != "" || s.Why == differs && missedLeastBound
}
