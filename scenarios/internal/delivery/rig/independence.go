package rig

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// The timeout of a twin counts although other plans ran beside it. That assumes that those plans cannot have caused it, and this
// file checks the assumption.

// probeIndependence starts a task that fails if plans can disturb each other, as they do through a pool in a variable of the
// package. It plays one clean plan in the middle of another. A lock that a stuck plan holds would stop both.
func (r *Rig) probeIndependence(ctx context.Context, p LanePlayer) {
	playClean := func(ctx context.Context, l *Lane) (*playscenes.Outcome, error) {
		o, err := p.PlayIn(ctx, p.FirstScenes()[0], l)
		if err == nil && o.IsProof() {
			r.Undecided(note.Unconfirmed, o.Report.Reasons[0].Sentence+" "+playscenes.OnlyBesideOthers)
		}
		if err != nil || o.Report.Verdict != checker.Pass {
			return nil, ErrNoLane
		}
		return nil, nil
	}
	ctx = onSilence(ctx, func(quiet, limit time.Duration) bool { return quiet > min(longWait, limit/2) })
	r.recovery.probe = r.InBackground(ctx, func(ctx context.Context, l *Lane) (*playscenes.Outcome, error) {
		sharesData := r.Upstream != "" && r.Prepare == nil
		if sharesData || !KeepsToLanes(ctx) {
			return nil, ErrNoLane
		}
		innerErr := ErrNoLane
		playInner := sync.OnceFunc(func() { _, innerErr = r.inNewLane(ctx, playClean) })
		_, err := playClean(context.WithValue(ctx, midwayKey{}, playInner), l)
		return nil, cmp.Or(err, innerErr)
	})
}

type midwayKey struct{}

// Midway lets a probe play another plan while the programs of this one are idle.
func Midway(ctx context.Context) {
	if play, isProbe := ctx.Value(midwayKey{}).(func()); isProbe {
		play()
	}
}

// mayHaveQueue reports whether plans may be waiting for each other, as for a lock that each holds during its back-off. Then those
// ahead in the queue go on after a long silence. The plans of stuck code do not.
func (r *Rig) mayHaveQueue() bool {
	r.recovery.mu.Lock()
	defer r.recovery.mu.Unlock()
	return time.Since(r.recovery.wokeAt) < convincingWait
}

// noteWakeUp is for [Run.Move].
func (r *Run) noteWakeUp() {
	if r.isLongSilent.Swap(false) {
		known := &r.rig.recovery
		known.mu.Lock()
		defer known.mu.Unlock()
		known.wokeAt = time.Now()
	}
}
