package scenarios

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// Risk is a harm that a test can [Accept].
//
// The gate's flag -forbid-risk takes the name of a risk, or a cell that the risk excuses.
type Risk = model.Risk

// The risks. Package model says exactly what each one allows.
const (
	LateWorker           = model.LateWorker           // a worker goes on after its lease
	SilentLateComplete   = model.SilentLateComplete   // only its Complete returns nil, and changes nothing
	ReleaseAfterComplete = model.ReleaseAfterComplete // a worker releases what it has tried to complete
	CrashBlocksMessage   = model.CrashBlocksMessage   // a claim lasts for the whole dedup window, or for ever
	CrashRepeatsEffect   = model.CrashRepeatsEffect   // a handler fails between its effect and its record
)

// The harms of the table with which a test ends. The method After adds a cause, and returns a risk that the test of a handler can [Accept]:
//
//	scenarios.Accept(scenarios.Doubled.After(scenarios.StoreError), "we fail open")
//
// [model.Harm.After] says exactly what such a risk allows. The test of a store can accept only this one; see [model.Risks].
const (
	Doubled = model.Doubled
	Lost    = model.Lost
	Stuck   = model.Stuck
)

// The causes of a harm. A race counts only together with another cause.
const (
	FailedWork    = model.FailedWork
	Shutdown      = model.Shutdown
	CrashedWorker = model.CrashedWorker
	StoreError    = model.StoreError
	ExpiredLease  = model.ExpiredLease
	Race          = model.Race
)

// QueueLosesJob is the risk of a queue in Redis that removes a job before it is done, as RQ, Celery and Sidekiq do.
// [model.QueueLosesJob] says exactly what it allows.
//
// If your queue pops jobs inside a Lua script or a transaction, the failure does not print the option, because either may put
// the job into a safe place. Write the option yourself.
//
// Name the keys of the queue and of its bookkeeping: "rq:*" for RQ, "celery" and "unacked*" for Celery, "queue:*" and "queues"
// for Sidekiq. RQ also needs [LateWorker], because it requeues a failed job even if another worker has finished it.
func QueueLosesJob(keys ...string) Risk { return model.QueueLosesJob(keys...) }

// Accept states a known limit of a store, a handler or a loop, and why the team can live with it. A failure prints this line if
// the risk explains it. [model.LateWorker], its neighbours and [model.Harm.After] say exactly what each risk allows.
//
// The plans for the risk still run, and the pass says what they showed. A message that needed the risk counts neither as
// "exactly once" nor towards a complete pass. A pass also names each cell that no plan has needed.
//
// Once a fault is over, the repeats have to end. A worker gets five seconds to replace its dead connections.
func Accept(risk Risk, reason string) Option {
	return func(c *config.Config) { c.Accepted = append(c.Accepted, model.Acceptance{Risk: risk, Reason: reason}) }
}
