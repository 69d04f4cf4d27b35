package config

import (
	"fmt"
	"time"
)

// Work is how much a run does. The least work is counted, see checker.Report.Assess, and time only caps it.
type Work struct {
	Plans  int           // random ones; 0: the default of the entry
	Budget time.Duration // for them
	// Cap is the time for each part of the least work that the budget has left undone. It is zero if the user has sized the run.
	Cap time.Duration
}

const (
	// Uncapped is the cap of a run that demands a complete pass. Only its deadline ends it.
	Uncapped = 100 * 365 * 24 * time.Hour
	// capBudgets is for a run that the user has not sized.
	capBudgets = 18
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
	case !c.HasBudget && c.Plans == 0 && c.Duration == 0 && !c.Short && c.Shard.Of == 0:
		w.Cap = capBudgets * w.Budget
	}
	return w
}

func (c *Config) setComplete(value string) {
	if c.Complete = value == "1"; !c.Complete && value != "0" {
		c.fail(fmt.Errorf("EFFECTONCE_COMPLETE is %q; it must be 0 or 1", value))
	}
}
