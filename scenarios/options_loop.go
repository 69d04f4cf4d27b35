package scenarios

import (
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// RecoversWithin is how long a consume loop or a relay may be silent while a message waits and nothing is broken. After that it fails.
// The default is 40 seconds, or twice the [HandlerLease] if that is longer. Raise it above your longest back-off; lower it to fail sooner.
//
// On NATS and RabbitMQ, a message is NEVER ENDS if it stays unacknowledged for this time while the loop acknowledges later ones.
//
// For a handler it is how long the kit holds a worker, to see whether that gives up before its lease ends. With [DeferredWork]
// it is also how long a job may wait for a sweeper or a retry after a fault; by default 65 seconds.
func RecoversWithin(d time.Duration) Option { return func(c *config.Config) { c.SetRecovery(d) } }

// Outlasts is how long a writer may take to commit, and a broker may be down, without a relay losing an event. The kit waits so long in
// real time. Without this option it waits 10 seconds, and a loss only makes the test inconclusive, because your test may have shorter
// intervals than production.
func Outlasts(d time.Duration) Option {
	return func(c *config.Config) { c.SetTime("Outlasts", d, &c.Loop.Outlasts) }
}

// SkipsPoison demands that a consume loop gets past a message whose handler fails for ever: it dead-letters or skips the message. A
// loop that skips may then drop any message that failed more than once, because it cannot tell the two apart.
func SkipsPoison() Option { return func(c *config.Config) { c.Loop.SkipsPoison = true } }

// SkipsUndecodable demands that a consume loop dead-letters or skips a message whose body is garbage or empty.
func SkipsUndecodable() Option { return func(c *config.Config) { c.Loop.SkipsUndecodable = true } }

// StopsCleanly demands that a consume loop with [AtLeastOnce] repeats no effect after an orderly stop: it commits what it has finished
// before it returns. Without AtLeastOnce such a repeat is always a violation.
func StopsCleanly() Option { return func(c *config.Config) { c.Loop.StopsCleanly = true } }
