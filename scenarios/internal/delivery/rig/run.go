package rig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Run is one run of one plan. It records what happens, and leaves the verdict to the judges.
type Run struct {
	Plan  *plan.Plan
	Lane  *Lane
	Group *instance.Group
	Keys  observe.Keys
	// Pool has the Postgres backends of earlier workers; nil: each worker gets new ones.
	Pool *proxy.SessionPool
	// KeepsData makes this a control run, in which a crash of the server only ends the connections.
	KeepsData bool
	// Callsites knows the lines of the test's adapter; nil: the run notes no lines, or has no adapter.
	Callsites *callsite.Recorder
	// Aims are filled in before the plan is judged.
	Aims []Aim
	// OnEvent sees each event of [Run.Add], under Mu; nil: nothing does.
	OnEvent func(*deliverylog.Event)

	rig          *Rig
	ruledOut     atomic.Pointer[string]
	isLongSilent atomic.Bool // see [Rig.mayHaveQueue]

	// Mu guards the rest, and the entry's own state of the plan.
	Mu      sync.Mutex
	Events  []deliverylog.Event
	Failure error // of the kit or the harness; it ends the plan
	Misuse  error // of the kit by the code under test

	began    time.Time
	aged     time.Duration
	moved    time.Time
	nextMove chan struct{} // the next [Run.Move] closes it; nil: nothing waits for that
	crash    observe.AfterCrash
	numbers  instance.Numbers
	sent     callsite.Requests
	unmoved  []observe.Unmoved // that the code has read
	failures []failure
}

// NewRun begins a plan.
func (r *Rig) NewRun(p *plan.Plan, l *Lane) *Run {
	r.meter.CountRun()
	return &Run{Plan: p, Lane: l, Group: instance.NewGroup(), rig: r, began: time.Now()}
}

// NotePlan writes the plan down, in case the process dies during it. Call the result when the run is over.
func (r *Run) NotePlan() (end func()) {
	file := r.rig.Config.Folder.PlanFile()
	file.Note(r.Plan.OneLine)
	return file.Release
}

// Locked runs a function under a lock.
func Locked[T any](mu *sync.Mutex, do func() T) T {
	mu.Lock()
	defer mu.Unlock()
	return do()
}

// ResetClock lets the plan's time begin now. The log is still empty.
func (r *Run) ResetClock() {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.began = time.Now()
}

// At returns the plan's time of an instant. It includes the time by which the data was aged. The caller holds Mu.
func (r *Run) At(t time.Time) time.Duration {
	return (t.Sub(r.began) + r.aged).Truncate(time.Microsecond)
}

// Now is the plan's time.
func (r *Run) Now() time.Duration {
	return Locked(&r.Mu, func() time.Duration { return r.At(time.Now()) })
}

// Add appends an event. Without a time it happens now. The caller holds Mu.
func (r *Run) Add(e deliverylog.Event) {
	e.At = cmp.Or(e.At, r.At(time.Now()))
	r.Events = append(r.Events, e)
	if r.OnEvent != nil {
		r.OnEvent(&e)
	}
}

// Log is [Run.Add] for a caller that does not hold Mu.
func (r *Run) Log(e deliverylog.Event) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.Add(e)
}

// AddStop appends what package instance has seen. e says to whom it happened. The caller holds Mu.
func (r *Run) AddStop(e deliverylog.Event, seen instance.Event) {
	e.At = r.At(seen.At)
	e.What, e.Detail = seen.What, seen.Detail
	if seen.What == deliverylog.Statement && seen.Stop != nil { // a request to a provider has no stop
		r.numbers.Describe(&e, seen.Stop)
		r.rig.firstSender.CompareAndSwap(nil, r)
		r.rig.noteRequest(seen.Stop.Request)
		r.noteReads(seen.Stop.Request.Text)
		if seen.Stop.Request.Protocol != proxy.Redis {
			r.rig.AgeingShortcut.Add(seen.Stop.Request.Text)
		}
	}
	r.sent.Add(len(r.Events), sentBy(seen))
	if seen.What == deliverylog.EffectFails && seen.Stop != nil && slices.Contains(r.rig.Occasional, seen.Stop.Name) {
		r.failures = append(r.failures, failure{seen.Stop.Name, e.Message, len(r.Events)})
	}
	r.Add(e)
}

// sentBy returns the lines of code that the log shows for an event.
func sentBy(e instance.Event) callsite.Sent {
	stepsWithSource := []deliverylog.Step{deliverylog.Statement, deliverylog.WaitsForLock, deliverylog.LateRequest, deliverylog.EffectFails, deliverylog.EffectPanics}
	if e.Stop != nil && slices.Contains(stepsWithSource, e.What) {
		return e.Stop.Sent()
	}
	return e.Sent
}

// SkipStatement is for a request that stays out of the log. If it ends a transaction of the log, the last statement of that says so.
// The caller holds Mu.
func (r *Run) SkipStatement(s *instance.Stop) {
	ended, writes := r.numbers.Ended(s)
	for i := len(r.Events) - 1; i >= 0 && ended > 0; i-- {
		if e := &r.Events[i]; e.Transaction == ended {
			e.Writes = writes
			return
		}
	}
}

// Fail ends the plan with an error. The first one counts.
func (r *Run) Fail(format string, args ...any) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.Failure = cmp.Or(r.Failure, r.rig.Errorf(format, args...))
}

// Check ends the plan if the kit itself could not do something.
func (r *Run) Check(what string, err error) {
	if err != nil {
		r.Fail("%s: %w", what, err)
	}
}

// Err returns why the plan cannot go on.
func (r *Run) Err(ctx context.Context) error {
	return cmp.Or(ctx.Err(), Locked(&r.Mu, func() error { return r.Failure }))
}

// Misused notes that the code uses the kit in a wrong way. The first mistake counts.
func (r *Run) Misused(format string, args ...any) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.Misuse = cmp.Or(r.Misuse, fmt.Errorf(format, args...))
}

// restartTimeout is far above what a server needs for its recovery.
const restartTimeout = 2 * time.Minute

// CanCrashServer reports whether the harness controls its first server.
func (r *Rig) CanCrashServer() bool { return r.Server.Kill != nil && r.Server.Restart != nil }

// CrashServer kills the first server, starts it again, and compares its data. No worker may write meanwhile. A control run does
// nothing here. The result is false if the test does not have the server to itself.
func (r *Run) CrashServer(ctx context.Context) (happened bool, err error) {
	if !r.rig.CanCrashServer() || r.KeepsData {
		return r.rig.CanCrashServer(), nil
	}
	ctx = context.WithoutCancel(ctx) // other tests need the server
	data, err := r.Lane.Data.CompareAcrossCrash(ctx, func() error {
		err := timeout.Run(ctx, restartTimeout, r.rig.Server.Kill)
		if errors.Is(err, errors.ErrUnsupported) {
			return err
		}
		return errors.Join(err, timeout.Run(ctx, restartTimeout, r.rig.Server.Restart))
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return false, nil
	}
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.crash = max(r.crash, data)
	return true, err
}

// Recorded returns the log so far. A claim lasts at least for the lease.
func (r *Run) Recorded(title string, lease time.Duration) *deliverylog.Log {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	for i, line := range r.Callsites.WithoutAdapter(r.sent).Lines() {
		r.Events[i].Source = line
	}
	return &deliverylog.Log{Handler: r.rig.Name, Scene: title, Seed: r.rig.Config.Seed, Lease: lease, Events: forLog(r.Events)}
}

func (r *Run) addRisks(l *deliverylog.Log) {
	for _, a := range r.rig.Config.Accepted {
		playscenes.AppendFact(l, deliverylog.RiskAccepted, string(a.Risk))
	}
}

// NeedsRisk reports whether the log so far has a violation that the test accepts.
func (r *Run) NeedsRisk() bool {
	l := r.Recorded("", 0)
	r.addRisks(l)
	return len(judge.Deliveries(l).Accepted) > 0
}

// ErrIgnoresServers is for real processes that work without the test's database.
var ErrIgnoresServers = errors.New("the process has sent no request to the test's database. Pass its address in Command.Env, under the name that your program reads")

// Judge is [playscenes.Judge] for the log of this run.
func (r *Run) Judge(scene playscenes.Scene, l *deliverylog.Log, missed bool, actualTitle string) *playscenes.Outcome {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.addRisks(l)
	o := playscenes.Judge(scene, l, r.began, missed, actualTitle)
	o.Misuse, o.Crash = r.Misuse, r.crash
	o.Quote(maps.Clone(r.sent))
	if reason := r.ruledOut.Load(); reason != nil {
		o.RuledOut = *reason
	}
	o.Shortcuts = playscenes.Aged.If(r.aged > 0) | playscenes.ReusedBackends.If(r.Pool != nil && r.Pool.Reused())
	if r.Group.IgnoresServers() {
		o.Misuse = ErrIgnoresServers
	}
	o.OfProcesses = r.Group.HasProcesses()
	if o.OfProcesses {
		r.rig.hasProcesses.Store(true)
	}
	if o.Violated() {
		o.Report.Output = r.Group.Output()
	}
	r.nameRequests(o)
	r.addUnmovedTimes(o)
	if !o.Violated() && len(o.Report.Doubts) == 0 && !l.Has(deliverylog.ServerCrashed) {
		r.doubtDroppedEffects()
		r.noticeForgetting(o)
	}
	return o
}
