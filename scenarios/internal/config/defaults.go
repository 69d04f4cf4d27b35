package config

import (
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
)

// DefaultBudget is the time for random plans in one test.
const DefaultBudget = 10 * time.Second

// HandlerLease is short enough to end in real time. The kit assumes it if a lease is neither declared nor measured.
const HandlerLease = 500 * time.Millisecond

// maxMessages bounds the delivery experiment, because judging a longer history takes minutes.
const maxMessages = 100_000

// ProcessorTimeout is how long a plan that was late waits until other work leaves it a processor.
func (c *Config) ProcessorTimeout() time.Duration {
	if c.Complete {
		return max(c.Budget, 2*time.Minute) // parallel tests end, but a machine may stay busy
	}
	return c.Work().Budget
}

// MachineIsBusy reads the meter of the machine's load.
func (c *Config) MachineIsBusy() bool {
	if c.IsBusy != nil {
		return c.IsBusy()
	}
	return c.quota.IsThrottled() || intime.MachineIsBusy()
}
