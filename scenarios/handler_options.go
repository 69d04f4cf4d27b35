package scenarios

import (
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// IDs gives messages ids in your own format instead of UUIDs. n is new for each message, and fits into 32 bits:
//
//	scenarios.IDs(func(n int64) string { return fmt.Sprint("evt_", n) })
//
// The kit then sends no unusual key, such as one that names the record of another key.
func IDs(id func(n int64) string) Option { return func(c *config.Config) { c.MessageID = id } }

// Body gives messages your own body, in any encoding. It runs once for each message. Take all that differs between messages from
// their ID and Event, because the kit compares the results of different messages.
func Body(body func(Message) []byte) Option { return func(c *config.Config) { c.MessageBody = body } }

// ResendsEvents says that the sender may tell of one business event in two messages. They have different IDs and the same
// [Message].Event, and together they must have one effect.
func ResendsEvents() Option { return func(c *config.Config) { c.ResendsEvents = true } }

// OnlyFirstChanges names watches that a customer's second message leaves unchanged on purpose, such as a status that is set once.
// Without it the test asks, because code that takes a new message for a duplicate looks the same.
func OnlyFirstChanges(watches ...string) Option {
	return func(c *config.Config) { c.OnlyFirstChanges = append(c.OnlyFirstChanges, watches...) }
}

// LogsDeliveries names tables that get a row for each delivery on purpose, such as an audit log. Without it, the test asks about a
// row that a repeat adds and no watch shows, because that row may be a second effect.
func LogsDeliveries(tables ...string) Option {
	return func(c *config.Config) { c.LogsDeliveries = append(c.LogsDeliveries, tables...) }
}

// Events lists several events about one thing, such as "created", "paid" and "refunded", or a checkout call and its webhook. Each
// has an ID of its own, its name in [Message].Kind, and the thing's id in Event. With [InOrder], each comes only after those before
// it were acknowledged, and duplicates come at any time.
//
// Events takes 2 to 5 names, or up to 9 with InOrder. Your handler must accept the events in the listed order. If an event has a
// timestamp, it must be the same in each delivery. So create it in the function of [Body], which runs once for each event.
func Events(kinds ...string) Option {
	return func(c *config.Config) { c.Events = append([]string{}, kinds...) }
}

// Expect gives the rows that a watch must return after all [Events], in any order. ", " separates the columns of a row. Without it the
// kit expects what deliveries without faults leave, and the test is inconclusive if that depends on their order.
func Expect(watch string, rows ...string) Option {
	return func(c *config.Config) {
		if c.Expected == nil {
			c.Expected = map[string][]string{}
		}
		c.Expected[watch] = rows
	}
}

// DeferredWork says that the handler only stores a job, and that a worker which it has started does the work within this time if
// nothing fails. The kit looks for the effect at the end of a plan. In the test of a handler, it also breaks each request of the job.
//
// After a fault, the kit ages the data by about 75 minutes, so the lease of a job must be shorter. If your queue elects a leader,
// the leader's lease must end within 70 seconds.
func DeferredWork(within time.Duration) Option {
	return func(c *config.Config) { c.SetTime("DeferredWork", within, &c.DeferredWork) }
}

// RedeliveryWindow is how long your broker or sender may repeat a message. A handler or loop that forgets a message earlier is
// DOUBLED. Without this option, the test asks about a dedup window below an hour.
func RedeliveryWindow(d time.Duration) Option {
	return func(c *config.Config) { c.SetTime("RedeliveryWindow", d, &c.RedeliveryWindow) }
}

// RenewsClaims says that a live worker renews its claim. A repeated effect then fails the test even if the work took longer
// than the lease.
//
// Heartbeats need real time, so give your code a lease of at most 5 s. The test of a handler then notices renewals also without
// this option, and lets one fail. The heartbeat must go on after that, or cancel the work. The kit delays a heartbeat only with
// this option, or if the lease is [Lease].
func RenewsClaims() Option { return func(c *config.Config) { c.RenewsClaims = true } }

// DiesOnPanic says that a panic in the effect ends the process of a handler, after its deferred functions. Without this option the
// process survives, as under net/http, and must handle the message again. A call to a provider panics only if it goes through the
// provider's Transport.
func DiesOnPanic() Option { return func(c *config.Config) { c.DiesOnPanic = true } }

// RecoversPanics says that your program survives a panic in the effect. A loop meets a panic only with this option, because the test
// binary ends if the goroutine of the effect does not recover. For a handler, it is the opposite of [DiesOnPanic], and a pass
// is then partial if the effect cannot panic.
func RecoversPanics() Option { return func(c *config.Config) { c.RecoversPanics = true } }

// OneAtATime says that each process of your service handles one message at a time. Without this option, two deliveries also run at
// once through one handler and one pool.
func OneAtATime() Option { return func(c *config.Config) { c.OneAtATime = true } }

// SharedHandler is the opposite of [OneAtATime], and the default.
func SharedHandler() Option { return func(c *config.Config) { c.SharedHandler = true } }

// OneInstance says that your service never runs twice at the same time. All workers then share one handler, which may lock in
// memory and keep its pool in a variable of the package. A crash ends all of their deliveries.
func OneInstance() Option { return func(c *config.Config) { c.OneInstance = true } }
