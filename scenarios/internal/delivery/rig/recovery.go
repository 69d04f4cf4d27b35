package rig

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
)

// A stuck program makes each plan wait for the whole recovery time. This file ends the waits of the other plans once one plan has
// timed out, so that only that plan and its confirmation wait to the end. A run that fills its table needs each outcome, so there
// the plans wait side by side.

// recovery is what the plans of one test know of each other's waits.
type recovery struct {
	mu       sync.Mutex
	timeouts int // waits that have ended with a violation
	toldAt   time.Time
}

// timeoutsBeforeKey is the context key for the number of timeouts when the plans began.
type timeoutsBeforeKey struct{}

// AmongOthers marks the context of plans that may be left out once another plan has timed out.
func (r *Rig) AmongOthers(ctx context.Context, scenes []playscenes.Scene) context.Context {
	if len(scenes) > 0 && scenes[0].FillsTable {
		return ctx
	}
	return context.WithValue(ctx, timeoutsBeforeKey{}, Locked(&r.recovery.mu, func() int { return r.recovery.timeouts }))
}

// convincingWait is more than the other plans can delay one, even if all of them share a lock.
const convincingWait = 30 * time.Second

// PlayAmongOthers plays one of several plans of a loop or a relay. In a run that fills its table, the reruns of the violations
// would take the recovery time one after the other. So there a plan takes no shortcut, and needs no rerun if it has waited in vain.
// The first finding of a test has always failed alone, too.
func (r *Rig) PlayAmongOthers(ctx context.Context, p playscenes.Player, scene playscenes.Scene) (*playscenes.Outcome, error) {
	if !scene.FillsTable || r.Config.Recovery() < convincingWait {
		return p.PlayAlone(ctx, scene, r.Allowed())
	}
	o, err := p.PlayAlone(callsite.Record(ctx), scene, playscenes.NoShortcuts)
	if err == nil && o.HasWaited() {
		o.MarkFaithful()
	}
	return o, err
}

func (r *recovery) note(o *playscenes.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o.HasWaited() {
		r.timeouts++
	}
}

// noticeableWait is more than a loop usually needs for a restart.
const noticeableWait = 5 * time.Second

// SayWaiting tells the user why nothing seems to happen. until completes "waiting until …".
func (r *Rig) SayWaiting(limit time.Duration, until string) {
	if r.Config.Progress != nil && limit > noticeableWait {
		r.Config.Progress(fmt.Sprintf("%s: waiting up to %v until %s; a shorter RecoversWithin shortens this wait", r.Name, limit, until))
	}
}

// AwaitsRecovery is for each turn of a wait for the recovery time. It tells the user of a long wait, and ends one that another plan has
// made useless. The caller does not hold Mu.
func (r *Run) AwaitsRecovery(ctx context.Context, quiet, limit time.Duration, until string) {
	if quiet > noticeableWait {
		r.rig.stepAside(playscenes.TurnOf(ctx))
	}
	known := &r.rig.recovery
	before, isAmongOthers := ctx.Value(timeoutsBeforeKey{}).(int)
	known.mu.Lock()
	isUseless := isAmongOthers && known.timeouts > before && limit-quiet > noticeableWait
	isNews := !isUseless && quiet > noticeableWait && time.Since(known.toldAt) > limit
	if isNews {
		known.toldAt = time.Now()
	}
	known.mu.Unlock()
	if isNews {
		r.rig.SayWaiting(limit, until)
	}
	if isUseless {
		r.Mu.Lock()
		defer r.Mu.Unlock()
		r.Failure = cmp.Or(r.Failure, playscenes.ErrLeftOut)
	}
}
