package handlertest

import (
	"context"
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// survivesPanics reports whether a process goes on after a panic of its effect.
func (s *suite) survivesPanics() bool {
	if s.loop != nil {
		return s.Config.RecoversPanics
	}
	return !s.Config.DiesOnPanic
}

func (x *execution) survivesPanics() bool {
	return x.suite.survivesPanics() && x.control != playscenes.EndsAtPanic
}

const lockOutlivesPanic = "after a panic in the effect, the next delivery waits for a lock that all workers share. The kit cannot free that lock, " +
	"so no further plan can run. Unlock it with defer. If a panic ends your process, add scenarios.DiesOnPanic()"

// findLockAfterPanic reports whether a panic has left a lock behind in the test's process. Each later plan would hang at it, so
// no run could confirm the harm.
func (s *suite) findLockAfterPanic(ctx context.Context) (isLeft bool, err error) {
	if !s.clean.sharesLock || !s.survivesPanics() {
		return false, nil
	}
	next := 2 // a lock for each key harms no further plan
	if s.Config.Events != nil {
		next = 1 // a later event may have to wait for its turn
	}
	p := planOf(fmt.Sprint("w1 deliver k1 fault=panic point=before-effect; w2 deliver k", next))
	err = s.execute(ctx, p, s.quickly().forPurpose(probing), func(ctx context.Context, x *execution) error {
		other := x.lastDelivery()
		x.Poll(ctx, func(w *timeout.Stopwatch) bool { return other.IsOver() || w.Total > hangTimeout })
		isLeft = !other.IsOver()
		return ctx.Err()
	})
	return isLeft, err
}
