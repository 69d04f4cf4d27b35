package rig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A loop or a relay that has lost a message is just silent, so its plan has to wait for the whole recovery time. And a violation
// counts only if a run without shortcuts shows it, too. This file makes all of those waits one.
//
// A plan that falls silent gets a twin: a run without shortcuts, in the background. If the twin falls silent, too, it replaces the
// first run, and the next plan starts. Otherwise the first run goes on, because it may have met a rare bug.

const (
	// suspiciousSilence is longer than the usual back-offs.
	suspiciousSilence = 3 * time.Second
	// longWait is the least wait that is worth a twin.
	longWait = 10 * time.Second
	// convincingWait is more than the faults of other plans can delay one, even if all of them share a lock.
	convincingWait = 30 * time.Second
)

// LanePlayer is the player of a loop or a relay.
type LanePlayer interface {
	playscenes.Player
	// PlayIn runs a plan without shortcuts, in a lane that it has to itself. Once all of its messages are done, and before one
	// more comes, it calls [Midway].
	PlayIn(context.Context, playscenes.Scene, *Lane) (*playscenes.Outcome, error)
}

// recovery is what the plans of one test know of each other's waits.
type recovery struct {
	startProbe sync.Once
	probe      *Task // see [Rig.probeIndependence]

	mu     sync.Mutex
	toldAt time.Time
	wokeAt time.Time // when a plan last went on after a long silence
}

// PlayAmongOthers is [playscenes.Player.Play] for a loop or a relay. No further plan begins after an outcome that ends the batch.
func (r *Rig) PlayAmongOthers(ctx context.Context, p LanePlayer, scenes []playscenes.Scene, endsBatch func(*playscenes.Outcome) bool) ([]playscenes.Outcome, error) {
	play := func(ctx context.Context, scene playscenes.Scene) (*playscenes.Outcome, error) {
		return r.playUnlessItWaits(ctx, p, scene)
	}
	outcomes, err := playscenes.SideBySide(ctx, scenes, r.PlansAtOnce, play, endsBatch)
	for i, scene := range scenes {
		isLeftOut := outcomes[i].Log == nil && !outcomes[i].IsWaiting
		if err == nil && isLeftOut && r.Kept(KeyOf(scene)) != nil { // its twin has run all the same
			var collected []playscenes.Outcome
			collected, err = playscenes.SideBySide(ctx, scenes[i:i+1], 1, play, endsBatch)
			outcomes[i] = collected[0]
		}
	}
	if slices.ContainsFunc(outcomes, func(o playscenes.Outcome) bool { return o.HasWaited() }) && r.mayHaveQueue() {
		r.AwaitBackground(ctx) // so that the rerun is alone
	}
	return outcomes, err
}

// playUnlessItWaits follows [playscenes.Scene.OnWait].
func (r *Rig) playUnlessItWaits(ctx context.Context, p LanePlayer, scene playscenes.Scene) (*playscenes.Outcome, error) {
	mayLeave := scene.OnWait != playscenes.WaitsInPlace
	waiting := &playscenes.Outcome{Scene: scene, IsWaiting: true}
	if CrashesServer(scene.Plan) {
		if mayLeave && len(r.RunningInBackground()) > 0 {
			return waiting, nil
		}
		return p.PlayAlone(ctx, scene, r.Allowed())
	}
	if r.Kept(KeyOf(scene)) == nil {
		if o, err := r.playWithTwin(ctx, p, scene); !errors.Is(err, ErrMustWait) {
			return o, err
		}
	}
	if mayLeave {
		return waiting, nil
	}

	o, err := r.Collect(ctx, KeyOf(scene))
	if errors.Is(err, ErrNoLane) {
		return p.PlayAlone(ctx, scene, r.Allowed())
	}
	if err == nil && o.HasWaited() && r.Config.Recovery() >= convincingWait {
		o.MarkFaithful()
	}
	return o, err
}

// CrashesServer reports whether a plan would hit those in other lanes, too.
func CrashesServer(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Verb == plan.ServerCrashStep || step.Fault.OfServer() })
}

// playWithTwin returns [ErrMustWait] if the twin has replaced the run.
func (r *Rig) playWithTwin(ctx context.Context, p LanePlayer, scene playscenes.Scene) (*playscenes.Outcome, error) {
	isOptional := scene.OnWait == playscenes.IsDropped
	if isOptional && scene.FillsTable { // a red test would not wait for its twin
		return p.PlayAlone(onSilence(ctx, func(_, _ time.Duration) bool { return true }), scene, r.Allowed())
	}
	var twin *Task
	var isTwinSilent atomic.Bool
	startTwin := sync.OnceFunc(func() {
		twin = r.startTwin(onSilence(ctx, func(_, _ time.Duration) bool {
			isTwinSilent.Store(true)
			return false
		}), p, scene)
	})
	isReplaced := func(quiet, limit time.Duration) bool {
		startTwin()
		lacksRoom := !twin.hasRoom.Load() && !twin.isOver()
		if isOptional && lacksRoom && quiet > longWait {
			return true // it would hold up the verdict of the scenes that have taken the room
		}
		return isTwinSilent.Load() && quiet < limit/2 // a twin that had to wait for room would end far later
	}
	o, err := p.PlayAlone(onSilence(ctx, isReplaced), scene, r.Allowed())
	if twin == nil {
		return o, err
	}
	if errors.Is(err, ErrMustWait) {
		r.Keep(KeyOf(scene), twin)
		return nil, err
	}
	twin.cancel()
	hasPassed := err == nil && !o.Violated()
	if hasPassed && twin.isOver() && twin.fails {
		return twin.outcome, nil
	}
	return o, err
}

func (r *Rig) startTwin(ctx context.Context, p LanePlayer, scene playscenes.Scene) *Task {
	r.recovery.startProbe.Do(func() { r.probeIndependence(ctx, p) })
	play := func(ctx context.Context, l *Lane) (*playscenes.Outcome, error) {
		defer r.meter.Wait("it is clear what happens when " + scene.Title)()
		o, err := p.PlayIn(ctx, scene, l)
		if err == nil {
			o.MayBeDisturbed = r.mayHaveQueue()
		}
		return o, err
	}
	return r.startAfter(ctx, r.recovery.probe, play)
}

// BeginEarly is [playscenes.Pauser.BeginPause] for a loop or a relay.
func (r *Rig) BeginEarly(ctx context.Context, p LanePlayer, scene playscenes.Scene) {
	if r.Config.Recovery() < longWait || r.Kept(KeyOf(scene)) != nil {
		return
	}
	r.Keep(KeyOf(scene), r.startTwin(ctx, p, scene))
	_, _ = r.recovery.probe.Wait(ctx) // until then it could disturb a plan that runs alone
}

// silenceHook is asked again and again during a suspicious silence. It reports whether the run ends with [ErrMustWait].
type silenceHook func(quiet, limit time.Duration) (endsRun bool)

type silenceKey struct{}

func onSilence(ctx context.Context, hook silenceHook) context.Context {
	return context.WithValue(ctx, silenceKey{}, hook)
}

// noticeableWait is more than a loop usually needs for a restart.
const noticeableWait = 5 * time.Second

// SayWaiting tells the user why nothing seems to happen. until completes "waiting until …".
func (r *Rig) SayWaiting(limit time.Duration, until string) {
	if r.Config.Progress != nil && limit > noticeableWait {
		r.Config.Progress(fmt.Sprintf("%s: waiting up to %v until %s; a shorter RecoversWithin shortens this wait", r.Name, limit, until))
	}
}

// AwaitsRecovery is for each turn of a wait for the recovery time. It tells the user of a long wait, and ends one that a twin has
// taken over. The caller does not hold Mu.
func (r *Run) AwaitsRecovery(ctx context.Context, quiet, limit time.Duration, until string) {
	known := &r.rig.recovery
	known.mu.Lock()
	isNews := quiet > noticeableWait && time.Since(known.toldAt) > limit
	if isNews {
		known.toldAt = time.Now()
	}
	known.mu.Unlock()
	if isNews {
		r.rig.SayWaiting(limit, until)
	}

	isAboutToGiveUp := limit-quiet < time.Second // a move after that follows a restart
	r.isLongSilent.Store(quiet > longWait && !isAboutToGiveUp)

	endsRun, hasHook := ctx.Value(silenceKey{}).(silenceHook)
	isSuspicious := quiet > suspiciousSilence && limit >= longWait
	if hasHook && isSuspicious && endsRun(quiet, limit) {
		r.Mu.Lock()
		defer r.Mu.Unlock()
		r.Failure = cmp.Or(r.Failure, ErrMustWait)
	}
}
