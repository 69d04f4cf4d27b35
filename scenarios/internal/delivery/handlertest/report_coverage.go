package handlertest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// coverage collects what a pass does not prove.
type coverage struct {
	guessed          atomic.Int64 // plans in which a timer decided that a worker waits
	crashed          atomic.Bool  // the server
	sharedServer     atomic.Bool  // other tests have kept a plan from crashing it
	retriesConflicts atomic.Bool
	// endedInNextRequest says that a context which was to end after a provider's call has ended only during the next request.
	endedInNextRequest atomic.Bool
	doubted            sync.Map // the doubts that [execution.checkFirstOnlyEffects] has raised
}

func (s *suite) noteFault(f plan.Fault, fired, retried bool) {
	reach := rig.Met
	if !fired {
		reach = rig.Planned
	} else if retried {
		reach = rig.Hidden
	}
	s.NoteFault(string(f), reach)
}

// Describe implements [rig.Entry].
func (s *suite) Describe(r *checker.Report) {
	s.keepEarlyEvidence(r)
	s.describeHandler()
	s.describeWrapper()
	s.qualifyRows()
	s.NotCheckedIf(len(s.Config.Events) > 0, "events about two things at once; a test without Events has them")
	s.jobs.Describe(s.clean.worksAtOnce)
}

func (s *suite) keepEarlyEvidence(r *checker.Report) {
	if r.Verdict != checker.Violated {
		r.KeepEvidence(&s.clean.seenEarly)
	}
}

func (s *suite) describeHandler() {
	if !s.ages() && s.Upstream != "" {
		s.Observe("leases ended in real time, because " + s.whyNotAged())
	}
	if n := s.coverage.guessed.Load(); n > 0 {
		s.Observe(fmt.Sprintf("plans in which a timer decided that a worker waits, because no server reported a lock: %d", n))
	}
	c := s.Config
	cameTo := func(f plan.Fault) rig.Reach { return s.ReachOf(string(f)) }
	s.NotCheckedIf(s.Upstream == "", "the handler runs in the test process without a server, so no request was lost")
	hasServer := s.Upstream != "" && !s.hasOnlyFile()
	s.UntestedIf(instance.UsesFile(s.Harness), "on a file: a power cut, an outage, and rows that stay open and keep their lock")
	s.UntestedIf(hasServer && !s.coverage.crashed.Load(), "a crash of the server, because "+s.whyNoServerCrash())
	s.NotCheckedIf(hasServer, fmt.Sprintf("an outage of more than %v, which may outlast the handler's own retries", s.times.outage()))
	s.NotCheckedIf(s.clean.sendsHTTP, rig.OtherAnswers)
	s.NotCheckedIf(s.workers.isOneProcess, "two instances of the service at once, as during a deployment")
	s.NotCheckedIf(s.clean.sharesLock && !c.OneInstance, "races between processes, because all workers seem to share a lock in the test process; create it in the function that opens the handler")
	s.NotCheckedIf(cameTo(plan.Panic) == rig.Planned && !s.clean.sharesLock, "a panic in the effect, because the handler's goroutine does not call the kit there")
	s.NotCheckedIf(s.clean.sharesLock && !s.survivesPanics(), "a panic, because a lock in a variable of the package would outlive it")
	s.NotCheckedIf(cameTo(plan.ReplyLost) == rig.Hidden, "an error for a lost reply, because the driver sent each request again")
	s.NotCheckedIf(cameTo(plan.EffectRequestLost) == rig.Planned, "what happens when "+instance.Tell(plan.EffectRequestLost)+", because no delivery came to it")
	s.NotCheckedIf(c.RedeliveryWindow > s.longestPause() && !s.ages(), "the RedeliveryWindow, because the data cannot be aged")
	s.UnmetIf(c.RedeliveryWindow > shortWait && s.ages() && s.Unmoved() != "", note.TimeNotAged, "the RedeliveryWindow, because "+s.Unmoved())
	s.UnmetIf(s.Drift() != "", note.WatchDrifts, "old data, because "+s.Drift())
	_ = s.AskOracle(s.deliverCleanly, func(o *observe.Oracle) error {
		s.UnmetIf(c.MayRepeat && o.HasTotal(), note.RepeatsCancelOut, rig.CancelOut)
		return nil
	})
	s.NotCheckedIf(s.startsProcesses(), "more requests at once than the pool of a process has connections")
	s.NotCheckedIf(s.Upstream != "", "a fault at a request that only a new worker makes, such as a lazy load")
	s.NotChecked(s.gapsOfSearch()...)
}

// qualifyRows says what the rows of the table rest on.
func (s *suite) qualifyRows() {
	s.QualifyIf(s.hasCaller() && !s.http.isMiddleware.Load(), model.Shutdown, "a caller's timeout counts, too")
	s.QualifyIf(s.coverage.endedInNextRequest.Load(), model.Shutdown, "not tried between an effect and the next request, where the client has no hook")
	missedPanic := s.survivesPanics() && s.ReachOf(string(plan.Panic)) == rig.Planned
	s.QualifyIf(missedPanic, model.FailedWork, "not tried with a panic")
	inMemory := s.Upstream == "" && !s.startsProcesses()
	s.QualifyIf(inMemory, model.CrashedWorker, "only if memory and files survive the crash, and the code still cleans up, as it did here")
	if keys := s.collidingKeys(); keys != nil && !s.choosesKeys() {
		s.NotChecked(fmt.Sprintf("the id %s, which may name a record of <id>, because this test needs UUIDs", keys[0]))
	}
}

func (s *suite) kindOfClaim() playscenes.Claim {
	switch {
	case s.workers.doJobs:
		return playscenes.ClaimOfQueue
	case s.Claimless, s.loop != nil:
		return playscenes.NoClaim
	}
	return playscenes.ClaimOfCode
}

// findSurvivingMemory is for a service with one instance. Its records in memory end with its process, but the kit's crash ends only
// what the function that opens the handler has made.
func (s *suite) findSurvivingMemory(ctx context.Context) error {
	if !s.Config.OneInstance || s.Upstream != "" || s.startsProcesses() {
		return nil
	}
	p := planOf("w1 deliver k1 fault=crash point=after-complete; w1 deliver k1")
	return s.execute(ctx, p, s.quickly(), func(_ context.Context, x *execution) error {
		if x.begunDeliveries()[0].effectsSoFar() > 0 && x.lastDelivery().effectsSoFar() == 0 {
			s.LeaveUntried(model.CrashedWorker, "the records outlived the kit's crash; if they are in memory, make them inside open")
		}
		return nil
	})
}

func (s *suite) gapsOfSearch() (gaps []string) {
	if s.goroutines.hasPeriodic.Load() {
		gaps = append(gaps, "the orders of a heartbeat's or a poll's requests, which the search lets pass as they come")
	}
	if s.goroutines.sendsTogether.Load() {
		gaps = append(gaps, "other orders of the requests that one delivery sends side by side; the search sorts them by their text")
	}
	agesOnlyAtRest := s.ages() && !s.agesUnderWorker()
	mustWaitForLease := !s.ages() && !s.Claimless && s.Upstream != ""
	if agesOnlyAtRest || mustWaitForLease {
		gaps = append(gaps, "a lease that ends inside an enumerated schedule; scenes and random plans let it end in real time")
	}
	return gaps
}
