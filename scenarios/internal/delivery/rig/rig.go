// Package rig is what the tests of handlers, consume loops and relays share. An [Entry] says how a message gets in, and how the kit
// sees it finished. The rig never asks which entry it serves.
//
// A [Rig] is one test: its lanes, its oracle, the times that it has measured, and its gaps. A [Run] is one plan with its log, and a
// [Supervisor] keeps the programs of that plan running.
package rig

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Rig is one test.
type Rig struct {
	*adapters.Harness
	Config  *config.Config
	Sender  observe.Sender
	Names   observe.Names
	Profile Profile
	Called  atomic.Bool // see [playscenes.Series.Called]
	// IsRed says that a violation is confirmed.
	IsRed atomic.Bool
	// PlansAtOnce is how many random plans run side by side.
	PlansAtOnce int
	// PlansHavePools says that a plan takes more connections than that of a handler.
	PlansHavePools bool

	statementNames sync.Map // by the kind of a request
	// InsteadOfPlans replaces the plans of a test that only wants to know the code, or to play its scenes. It is nil for a whole test.
	InsteadOfPlans func(*playscenes.Series) (checker.Report, error)
	// TestsHandler is [playscenes.Series.OfHandler].
	TestsHandler bool
	// Claimless says that a crashed worker leaves no claim.
	Claimless bool
	// SecondHasEffect says that a customer's second clean message has an announced effect, or one at a provider.
	SecondHasEffect bool
	// Occasional names the effects that only some clean messages had, by a rule that the kit does not know.
	Occasional []string

	// AgeingShortcut knows the SQL of the code and of the test.
	AgeingShortcut ageing.Shortcut

	Gaps
	lanes
	shortcuts
	watch

	rules   ageing.Rules // for the data of all lanes
	unmoved []observe.Unmoved

	pauses       atomic.Pointer[intime.Pauses] // nil during the set-up
	hasProcesses atomic.Bool
	recovery     recovery
	background   background

	meter *activity.Meter
	tier  plan.Tier
	code  sync.WaitGroup // calls of the team's programs that have not returned
}

// New returns the rig for plans of a tier.
func New(h *adapters.Harness, c *config.Config, tier plan.Tier) *Rig {
	r := &Rig{Harness: h, Config: c, tier: tier, Sender: observe.Sender{ID: c.MessageID, Body: c.MessageBody, Kinds: c.Events}}
	r.meter = new(activity.Meter)
	r.background.kept = map[RunKey]*Task{}
	for _, hook := range h.Hooks {
		r.AgeingShortcut.Add(hook.Query)
	}
	return r
}

// Errorf returns an error that names the test.
func (r *Rig) Errorf(format string, args ...any) error {
	return fmt.Errorf("scenarios: %s: %w", r.Name, fmt.Errorf(format, args...))
}
