package scenarios

import (
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// Option changes one setting of a run. An environment variable overrides it, so that a printed command replays a plan
// whatever the test says.
//
// An option that does not fit your kind of test is an error. Only Messages and Workers(Goroutines) are ignored there.
type Option = config.Option

// Seed fixes the random plans. Without it, a run takes -rapid.seed, or else a new seed, and prints it.
func Seed(seed uint64) Option {
	return func(c *config.Config) { c.Seed, c.HasSeed = seed, true }
}

// Budget sizes a test; the default is 10 seconds, and -short halves it. A store spends it on random plans. The handwritten plans,
// the search of schedules and shrinking can take longer.
//
// A test with a Budget, Plans, a Duration, -short or a shard is sized: it may pass with a part of its work. A very slow store
// then stops within two budgets. If too little has happened by then, the run is inconclusive, and names the budget that it needs.
//
// A handler, loop or relay spends up to a quarter of the budget on random plans. If one plan would wait longer than that quarter,
// such as for a lease in real time, a sized test runs them only with Plans, Duration or [Complete].
//
// The search usually has 40 s to reach one preemption with one fault. If you set a Budget below 10 s or above 40 s, that budget
// is the limit instead.
func Budget(d time.Duration) Option { return func(c *config.Config) { c.SetBudget("Budget", d) } }

// Complete demands a complete pass also of a run that [Budget], [Plans], [Duration] or -short has sized. Any other test demands it
// anyway. Only the deadline of go test or of the context ends it early.
//
// A shard and the replay of one plan stay green, because they do only a part of the work.
//
// A busy machine can hold a plan up until a real lease ends too early. The kit can then try the plan up to ten times, and wait up
// to two minutes for a processor. If no try is in time, the pass is usually partial.
func Complete() Option { return func(c *config.Config) { c.DemandComplete(true) } }

// AllowPartial lets a test pass although work is missing, or a question is open. Use it only if the failure names no other line.
func AllowPartial() Option { return func(c *config.Config) { c.DemandComplete(false) } }

// Duration runs plans of all tiers again and again for this time, for example in a nightly job. It replaces Budget and
// Plans. [Test] shortens it if it does not fit into go test's timeout.
func Duration(d time.Duration) Option { return func(c *config.Config) { c.SetDuration("Duration", d) } }

// Progress receives a line at least every ten seconds during a run with a Duration, or with a Budget of a minute or more. Without it,
// [Test] shows these lines in the terminal, or logs them under -v.
func Progress(say func(line string)) Option { return func(c *config.Config) { c.Progress = say } }

// Plans is how many random plans run, if the budget suffices. -short halves it for a store. A plan named by EFFECTONCE_PLAN
// runs so often unless it fails.
func Plans(n int) Option { return func(c *config.Config) { c.SetPlans("Plans", n) } }

// HandlerLease tells how long the claims of a handler or a loop last. Without this option the kit measures a lease of up to an
// hour by ageing the data. If that fails, it waits up to 40 seconds before it calls a message stuck.
func HandlerLease(d time.Duration) Option { return func(c *config.Config) { c.SetHandlerLease(d) } }

// AtLeastOnce says that the effects of a handler or a consume loop may happen twice, for example because they are idempotent. The kit
// then only counts the repeated ones.
func AtLeastOnce() Option { return func(c *config.Config) { c.MayRepeat = true } }

// InOrder demands that messages with the same key keep their order: a consume loop makes their effects in order, and a relay
// publishes them in order. For a handler with [Events], it says that the sender keeps their order.
//
// For a relay, the order counts if one event was committed before the write of another began. Its first copy must then come
// first.
func InOrder() Option { return func(c *config.Config) { c.KeepsOrder = true } }

// Messages is how many messages each row of [DeliveryExperiment] publishes.
func Messages(n int) Option { return func(c *config.Config) { c.SetMessages("Messages", n) } }

// Out is a folder for the plan, history and report of every run. Each run gets a new folder in it. A relative Out counts
// from the module's root in a test, and from the working directory in a program. Without Out, only a failed test leaves
// files.
func Out(dir string) Option { return func(c *config.Config) { c.Out = dir } }

// Only runs these tiers and no other.
func Only(tiers ...Tier) Option {
	return func(c *config.Config) { c.Only = append(c.Only, tiers...) }
}

// Without skips these tiers.
func Without(tiers ...Tier) Option {
	return func(c *config.Config) { c.Without = append(c.Without, tiers...) }
}

// Classes restricts a store's chaos tier to these fault classes.
func Classes(classes ...FaultClass) Option {
	return func(c *config.Config) { c.Classes = append(c.Classes, classes...) }
}

// Require fails the test if the store lacks a capability, which is the name of an optional interface such as "Fencer". A wrapper
// that hides a method would otherwise make the test check less, and pass.
func Require(capability ...string) Option {
	return func(c *config.Config) { c.Require = append(c.Require, capability...) }
}

// WorkerKind is how the workers of concurrent plans run.
type WorkerKind = config.WorkerKind

// The kinds of workers.
const (
	Goroutines = config.Goroutines
	Processes  = config.Processes // needs Harness.Process
)

// Workers selects how the workers of a store's concurrent plans run.
//
// With Workers(Processes) on Unix, they are copies of the test binary. A crash is then kill -9, and a stall stops the process. This
// needs a shared server and Harness.Process, and is several times slower. A worker that crashes on its own is reported, but is no
// violation.
func Workers(kind WorkerKind) Option {
	return func(c *config.Config) { c.SetWorkers("Workers", string(kind)) }
}

// Setting is one environment variable that a run reads.
type Setting = config.Setting

// Settings lists the environment variables that a run reads.
func Settings() []Setting { return config.Settings() }
