package target

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Target is the store, inbox or consumer under test. It is the harness, with the questions that the kit asks about it.
type Target struct {
	*adapters.Harness
	// Intercept stands between the plans and a handle's methods. It is nil unless the store is spoiled on purpose.
	Intercept func(adapters.Env, Caller) Caller
	// LeftOut are the parts that earlier findings need. A violation that follows one of them does not count again.
	LeftOut []Optional
	// Harmless are the risky calls that need no excuse in this store.
	Harmless []history.HarmlessCall
	// RepliesForRecord are what the server says to a completion only if that finds a record.
	RepliesForRecord map[model.Kind][]string
	// Ages says that plans make the server's data older instead of waiting. So much of each clock step is Awaited all the same.
	Ages    bool
	Awaited time.Duration
	// AgesLeases says that the plans need no real time at all.
	AgesLeases   bool
	AgesOneByOne bool
}

// Under returns the target with another contract.
func (t Target) Under(c model.Contract) Target {
	t.Harness = new(*t.Harness)
	t.Contract = c
	return t
}

// Accepting returns the target with further accepted risks.
func (t Target) Accepting(risks ...model.Acceptance) Target {
	c := t.Contract
	c.Accepted = slices.Concat(c.Accepted, risks)
	return t.Under(c)
}

// FailingOpen is the cell of a store that reports success if its server fails.
const FailingOpen model.Risk = "DoubledAfterStoreError"

// FailsOpen reports whether the test accepts [FailingOpen].
func (t Target) FailsOpen() bool { return t.Contract.Accepts(FailingOpen) }

// WithoutAgeing returns the target for plans that wait.
func (t Target) WithoutAgeing() Target {
	t.Ages, t.AgesLeases = false, false
	return t
}

// RealTime reports whether plans have to wait in real time, because the server's clock decides and cannot be advanced. Ageing cannot
// replace the waits for a short lease, because it moves by whole seconds.
func (t Target) RealTime() bool {
	return t.Contract.Clock == model.ServerClock && t.Advance == nil && t.FakeClock == nil && !t.AgesLeases
}

// OpenHandle opens one worker's store, inbox or consumer, and finds out what it can do.
func (t Target) OpenHandle(ctx context.Context, env adapters.Env) (handle any, found Capabilities, err error) {
	switch {
	case t.OpenInbox != nil:
		var inbox model.Inbox
		if inbox, err = t.OpenInbox(ctx, env); inbox != nil {
			handle, found = inbox, capabilitiesOfInbox(inbox)
		}
	case t.OpenConsumer != nil:
		var consumer adapters.Consumer
		if consumer, err = t.OpenConsumer(ctx, env); consumer != nil {
			handle, found = consumer, capabilitiesOfConsumer(consumer)
		}
	default:
		var store model.Store
		if store, err = t.Open(ctx, env); store != nil {
			handle, found = store, capabilitiesOfStore(store)
		}
	}
	if err == nil && handle == nil {
		err = errors.New("the harness returned neither a store nor an error")
	}
	found.keepNamedFunctions(handle)
	return handle, found, err
}

// OutcomeOf returns what an error says about a call. The harness may know more about its driver's errors than the kit.
func (t Target) OutcomeOf(err error) model.Outcome {
	if t.Outcome != nil && err != nil {
		return t.Outcome(err)
	}
	return model.OutcomeOf(err)
}

// Facts describes the target in one line. A worker process prints it, so that the kit notices if the process opens
// something else.
func (t Target) Facts(found *Capabilities) string {
	names, _ := t.OptionalInterfaces(found)
	return fmt.Sprintf("capabilities: %s; facts: %s; waits: %v", OrNone(names), OrNone(history.FactsOf(t.Contract)), t.RealTime())
}
