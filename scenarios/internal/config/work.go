package config

import (
	"fmt"
	"time"
)

// Work is how much a run does. A complete pass needs a least amount of work, see checker.Report.Assess. That work is measured by
// counts, and time only caps it.
type Work struct {
	Plans  int           // how many random plans run; 0: the default of the entry
	Budget time.Duration // the time for the random plans
	// Cap is the extra time for each part of the least work that is still missing after the budget. It is zero if the user has
	// sized the run.
	Cap time.Duration
}

const (
	// Uncapped is the cap of a run that demands a complete pass. Only its deadline ends it.
	Uncapped = 100 * 365 * 24 * time.Hour
	// budgetsPerCap is the cap of a run that allows a partial pass and has no size, as a multiple of its budget.
	budgetsPerCap = 18
)

// Work reads the settings that size a run.
func (c *Config) Work() Work {
	w := Work{Plans: c.Plans, Budget: c.Budget}
	if c.Short {
		w.Budget /= 2
	}
	switch {
	case c.Complete:
		w.Cap = Uncapped
	case !c.isSizedByUser():
		w.Cap = budgetsPerCap * w.Budget
	}
	return w
}

// isSizedByUser reports whether a setting says how much the run does.
func (c *Config) isSizedByUser() bool {
	hasLimit := c.HasBudget || c.Plans != 0 || c.Duration != 0
	isShard := c.Shard.Of != 0
	return hasLimit || c.Short || isShard
}

// limitsWork reports whether the user has asked for less than a whole test.
func (c *Config) limitsWork() bool {
	choosesPlans := c.NoRandomPlans || c.Plan != ""
	return c.isSizedByUser() || c.CutsWork() || choosesPlans
}

// DemandComplete either demands a complete pass, or allows a partial one.
func (c *Config) DemandComplete(isDemanded bool) {
	c.Complete = isDemanded
	c.AllowsPartial = !isDemanded
}

func (c *Config) setComplete(value string) {
	c.DemandComplete(value == "1")
	if value != "0" && value != "1" {
		c.fail(fmt.Errorf("EFFECTONCE_COMPLETE is %q; it must be 0 or 1", value))
	}
}

// CutsWork reports whether the test chooses tiers or fault classes.
func (c *Config) CutsWork() bool { return len(c.Only)+len(c.Without)+len(c.Classes) > 0 }
