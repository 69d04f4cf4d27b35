package config

import (
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// ForScenes refuses the settings that have no meaning for tested, which is a handler or a consume loop. Otherwise the user would
// believe that they work.
func (c *Config) ForScenes(tested string) error {
	switch {
	case !c.HasTier(plan.Handwritten) && !c.HasTier(plan.Concurrent):
		return fmt.Errorf("Only and Without leave nothing to run; %s has two tiers: handwritten, its scenes, and concurrent, its random plans", tested)
	case len(c.Classes) > 0:
		return fmt.Errorf("Classes is for the chaos tier, which only a store has; for %s, choose tiers with Only", tested)
	case len(c.Require) > 0:
		return fmt.Errorf("Require names optional interfaces of a store, and %s has none", tested)
	case c.Workers == Processes:
		return fmt.Errorf("EFFECTONCE_WORKERS asks for worker processes, but the workers of %s are always goroutines", tested)
	}
	return nil
}

// ForStore refuses the settings that only a handler or a consume loop has.
func (c *Config) ForStore() error {
	if c.MessageID != nil || c.MessageBody != nil || c.DeferredWork+c.RedeliveryWindow > 0 || c.ResendsEvents || c.RenewsClaims || c.RecoversPanics || c.SharedHandler {
		return fmt.Errorf("IDs, Body, DeferredWork, RedeliveryWindow, ResendsEvents, RenewsClaims, RecoversPanics and SharedHandler are for a handler or a consume loop; a store states its facts in its Contract")
	}
	return nil
}
