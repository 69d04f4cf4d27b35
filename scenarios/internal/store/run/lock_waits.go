package run

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// lockGuessDelay is when a request counts as waiting for a lock if the harness cannot ask the server. A wrong guess changes the
// order of a schedule, and never a verdict.
const lockGuessDelay = 25 * time.Millisecond

// GuessedLockWait is the situation of a plan that needed that guess.
const GuessedLockWait = "lock wait guessed"

// withLockWaits returns a copy of the harness. If the harness has no Blocked, the copy gets one that guesses.
func (x *Execution) withLockWaits() *adapters.Harness {
	h := *x.Sandbox.Target.Harness
	if h.Blocked != nil {
		return &h
	}
	h.Blocked = func(context.Context, uint32) ([]uint32, error) {
		alreadyBlocked := slices.ContainsFunc(x.gated.open, func(c *gatedCall) bool { return c.State() == instance.Blocked })
		if !x.parkedWithLocks() {
			return nil, nil
		}
		if !alreadyBlocked && time.Since(x.gated.moved) < lockGuessDelay {
			return nil, nil
		}
		x.Log.Reach(GuessedLockWait)
		return []uint32{0}, nil
	}
	return &h
}

func (x *Execution) parkedWithLocks() bool {
	return slices.ContainsFunc(x.gated.open, func(c *gatedCall) bool { return MayHoldLocks(c.Call) })
}

// MayHoldLocks reports whether a call is parked in an SQL transaction that has done more than read.
func MayHoldLocks(c *instance.Call) bool {
	for _, s := range slices.Backward(c.Trace()) {
		if !s.Reply.InTransaction || s.Request.Protocol == proxy.Redis {
			break
		}
		if s.Request.Role == proxy.Statement && !s.IsPreamble() {
			return c.State() == instance.Parked
		}
	}
	return false
}

// keptWaiting reports whether a call that has just returned may have given up on a lock that the plan held for unnaturally
// long: by a lock timeout, or after its last try.
func (x *Execution) keptWaiting(trace []*instance.Stop) bool {
	if x.parkedWithLocks() {
		return true
	}
	return len(x.gated.open) > 0 && search.Repeats(trace) > 1
}

// Polls reports whether a call gets the same reply again and again.
func Polls(c *instance.Call) bool { return search.Repeats(c.Trace()) > 2 }

// lostConflict reports whether a call has failed in favour of another one. The message then comes again, so a store with its own
// functions need not retry. Before the work, any error will do. After it, only a deadlock or a serialization failure does, because
// the work is repeated. A call that ran alone has no such excuse.
func (x *Execution) lostConflict(c *call, o *history.Operation) bool {
	if !c.handle.NeedsClaim || o.Answer.Outcome == model.OK {
		return false
	}
	if !c.gated && x.Plan.Tier == plan.Stepped {
		return false // the call ran alone
	}
	// These are SQLSTATEs, as they end the text of an error.
	const serializationFailure, deadlock = "40001)", "40P01)"
	rolledBack := strings.Contains(o.Answer.Error, serializationFailure) || strings.Contains(o.Answer.Error, deadlock)
	if rolledBack && x.Sandbox.Target.Upstream != "" {
		return true
	}
	if x.Sandbox.Target.File != nil && strings.Contains(o.Answer.Error, "database is locked") {
		return true // SQLite's form of both, and a call for any message can cause it
	}
	isBeforeWork := o.Kind.Claims() || o.Kind == model.ApplyOnce
	return isBeforeWork && x.Log.hadRival(o)
}
