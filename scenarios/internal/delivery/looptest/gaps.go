package looptest

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func (f *fault) name() string {
	if f.Point == plan.AfterCommit {
		return fmt.Sprintf("%s %s", f.Fault, f.Point)
	}
	return string(f.Fault)
}

// ruleOutFault is for a fault that the broker refuses. The summary names the fault once, and not each of its scenes.
func (x *execution) ruleOutFault(f *fault, why string) {
	x.suite.CannotTry(f.name(), why)
	x.RuleOut(why)
}

// noteFault reports whether a fault of a finished plan has happened.
func (s *suite) noteFault(f *fault) (happened bool) {
	reach := rig.Planned
	happened = f.fired && (f.hit == nil || f.hit())
	if happened {
		reach = rig.Met
	}
	s.NoteFault(f.name(), reach)
	return happened
}

// Describe implements [rig.Entry].
func (s *suite) Describe(*checker.Report) {
	c := s.Config
	if !s.buffersMessages {
		s.Observe(fmt.Sprintf("recovery time %v: a loop that leaves a message waiting for longer is stuck (option RecoversWithin)", s.recoveryTime()))
	}
	hasRequests := s.requests > 0 || len(s.requestsOfFirstMessage()) > 0
	s.UnmetIf(s.Upstream != "" && !hasRequests, note.OtherClient, "faults of the database, because the kit saw no request that belongs to a message")
	s.UnmetIf(s.watch != nil && c.KeepsOrder, note.WatchWithoutOrder, "the order of watched effects; InOrder sees only those through Apply, ApplyTx and the provider")
	s.UnmetIf(s.watchesTotal() && c.MayRepeat, note.RepeatsCancelOut, rig.CancelOut)
	s.UnmetIf(observe.Has(s.Harness, adapters.CleansUp) && !s.canAge, note.NoAgeing, "the cleanup job, because the data cannot be aged")
	s.UnmetIf(c.RedeliveryWindow > 0 && !s.canAge, note.NoAgeing, "the RedeliveryWindow, because the data cannot be aged")
	s.UnmetIf(c.RedeliveryWindow > 0 && s.Unmoved() != "", note.TimeNotAged, "the RedeliveryWindow, because "+s.Unmoved())
	s.UnmetIf((c.RedeliveryWindow > 0 || s.hasLongLease()) && s.Drift() != "", note.WatchDrifts, "old data, because "+s.Drift())

	s.NotCheckedIf(s.skipsPoison, "the effect of a message that failed more than once, because the loop skips such a message and keeps no dead letter")
	s.NotCheckedIf(s.ReachOf(string(plan.Poisoned)) == rig.Met && !s.makesDeadLetters.Load() && !s.skipsPoison, "a dead letter: the loop put no message aside, although one failed again and again; "+
		"if it should, does the place for dead letters exist, and are the retries short in the test?")
	if s.buffersMessages {
		s.NotAsked("RecoversWithin", fmt.Sprintf("a loop that stops, because this one holds messages back for %v even when nothing fails", s.recoveryTime()))
	}
	s.UntestedIf(s.Upstream != "" && !s.CanCrashServer(), "a crash of the database, because the kit does not control its server")
	s.NotCheckedIf(s.Upstream != "", fmt.Sprintf("an outage of more than %v, which may outlast the loop's own retries", outageDuration))
	s.NotCheckedIf(s.Upstream != "", "a fault that outlasts the driver's retries while a rival comes; the test of a handler has that")
	s.NotCheckedIf(s.watch != nil && s.watch.sendsNoIDs, "faults at exactly the message that a plan names, because the loop sends no id to its database")
	s.NotCheckedIf(c.DeferredWork > 0, "faults in the deferred work itself; the test of a handler has them")
	s.NotCheckedIf(c.DeferredWork > 0, "a backlog, because DeferredWork does not say how long its jobs may take")
	s.NotCheckedIf(s.sendsHTTP.Load(), rig.OtherAnswers)
	s.NotCheckedIf(s.sharesOffsets, "plans side by side, because the loop keeps offsets that do not tell the plans' topics apart; if they lack the topic's name and it reads several topics, it loses messages")
	s.NotCheckedIf(!s.hasSchedules(), "schedules, because the loop makes no request to a server of the test")
	s.NotChecked(s.brokerNeverDoes...)
	s.QualifyIf(s.sendsHTTP.Load(), model.Shutdown, "not tried between a provider's response and the next request")
	s.QualifyIf(s.mayHaveClaims(), model.ExpiredLease, "not tried with the lease of a claim in the database")
	s.QualifyIf(!c.RecoversPanics, model.FailedWork, "not tried with a panic")
	for _, cause := range []model.Cause{model.FailedWork, model.Shutdown, model.CrashedWorker, model.StoreError} {
		s.QualifyIf(s.mayHaveClaims(), cause, "not tried after a claim's lease has ended")
	}
	s.qualifyRequestsWithoutID()
	s.ListMissedFaults("the loop never came to that point")
}

// nameLease puts the broker's deadline into the row of the lease, whatever its result is.
func (s *suite) nameLease(table checker.Table) {
	for i := range table {
		if row := &table[i]; row.When == rows.When(model.ExpiredLease) && s.brokerLease != "" {
			row.Why = strings.TrimPrefix(row.Why+"; the lease is "+s.brokerLease, "; ")
		}
	}
}

// simplifiedBroker is an [adapters.Broker] that lacks something of a real one.
type simplifiedBroker interface{ NeverDoes() []string }
