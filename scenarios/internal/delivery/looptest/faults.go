package looptest

import (
	"context"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// faultKind is one way to break a loop. The faults of a single call come from package instance, and those of a broker from the broker.
type faultKind struct {
	// inject happens at a place in the handling of the message. It returns what package instance is to do there.
	inject func(context.Context, place) plan.Fault
	// corrupt changes the message before it is published.
	corrupt func(*message)

	parks        bool                  // the delivery is parked while inject runs
	isPersistent bool                  // it happens at every delivery
	failsHandler bool                  // the handler gets an error, which must not be confused with a shutdown
	rebalances   bool                  // see [faultState.mayRebalance]
	answer       adapters.CommitAnswer // to the commit that passes the message
}

// kindsOf returns the faults that a loop can have beyond those of package instance.
func kindsOf(l *adapters.Loop) map[plan.Fault]faultKind {
	kinds := map[plan.Fault]faultKind{
		plan.HandlerFailed:    {inject: failHandler, failsHandler: true},
		plan.Poisoned:         {inject: failHandler, failsHandler: true, isPersistent: true},
		plan.FailsUntilLimit:  {inject: failHandler, failsHandler: true, isPersistent: true},
		plan.BrokerRefuses:    {}, // see [execution.atBrokerRequest]
		plan.BrokerReplyLost:  {},
		plan.FailsForEver:     {inject: failHandler, isPersistent: true, corrupt: func(m *message) { m.defect = "its handler always fails" }},
		plan.Undecodable:      {inject: failHandler, isPersistent: true, corrupt: corruptBody},
		plan.EmptyBody:        {inject: failHandler, isPersistent: true, corrupt: func(m *message) { m.Body, m.defect = nil, "its body is empty" }},
		plan.ContextCancelled: {inject: shutDown},
		plan.Stall:            {inject: letOthersOvertake, parks: true},
		plan.CrashOncePassed:  {inject: crashOncePassed, parks: true},
		plan.MessageArrives:   {inject: letAnotherArrive, parks: true},
		plan.ServerKilled:     {inject: crashServer, parks: true},
		plan.InstanceJoins:    {inject: letAnotherJoin, rebalances: true},
		plan.SessionOver:      {inject: endSession, rebalances: true},
		plan.TakenOver:        {inject: letAnotherTakeOver, parks: true},
		plan.CommitRefused:    {answer: adapters.RefuseCommit},
		plan.CommitReplyLost:  {answer: adapters.LoseCommitReply},
		plan.OffsetsReset:     {}, // see [execution.resetOffsets]
	}
	for _, f := range l.Faults {
		if f.Inject != nil {
			kinds[plan.BrokerFault(string(f.Name))] = faultKind{inject: disturb(f), rebalances: f.Redelivers}
		}
	}
	return kinds
}

// fault is one fault that waits at a message. The mutex of the execution guards what changes.
type fault struct {
	plan.Step
	faultKind
	left    int // how often it still happens
	fired   bool
	request plan.RequestName // at which it was last due
	hit     func() bool      // whether it changed anything; nil: it did
}

func (s *suite) faultOf(step plan.Step) (*fault, error) {
	k, known := s.kinds[step.Fault]
	if !known && instance.Tell(step.Fault) != "" && step.Fault != plan.CutOff { // a loop's plan has no step that would end a cut-off
		k, known = faultKind{inject: injectInCall}, true
	}
	if !known {
		return nil, s.Errorf("the plan has the fault %q, which this loop and its broker cannot have", step.Fault)
	}
	if step.Point == plan.AfterCommit {
		k = faultKind{answer: adapters.LoseCommitReply}
	}
	return &fault{Step: step, faultKind: k, left: max(1, step.Rounds), fired: k.corrupt != nil}, nil
}

// isArmed reports whether a fault can still happen. A corrupt message stays corrupt. The caller holds x.Mu.
func (x *execution) isArmed(f *fault) bool {
	if f.corrupt != nil {
		return true
	}
	return f.left > 0 && !x.faultsDisabled
}

// fire counts a fault that happens now. The caller holds x.Mu.
func (x *execution) fire(f *fault) {
	if !f.isPersistent {
		f.left--
	}
	if !f.isPersistent || !f.fired {
		x.faultsFired++
	}
	f.fired = true
	if f.rebalances {
		x.mayRebalance = true
	}
}

// repair ends the lasting faults that have begun. The caller holds x.Mu.
func (x *execution) repair() {
	for _, m := range x.messages {
		for _, f := range m.faults {
			isOngoing := f.isPersistent && f.fired && f.left > 0
			if isOngoing && f.corrupt == nil {
				f.left = 0
				x.Move()
				clear(x.eventCounts)
			}
		}
	}
}
