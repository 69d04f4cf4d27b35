package relaytest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// A relay may publish an event again and again until it has saved its progress, and it may do that rarely. So the kit waits only for
// a relay that repeats itself without a fault, and allows it the recovery time.

// longRepeats is more than each plan can wait.
const longRepeats = 3 * time.Second

// sendings are the publishes of an event since the last fault.
type sendings struct {
	count      int
	last       time.Time
	longestGap time.Duration
}

func (s *sendings) add() {
	if s.count > 0 {
		s.longestGap = max(s.longestGap, time.Since(s.last))
	}
	s.count++
	s.last = time.Now()
}

// forgetSendings is for a fault, which may be the reason for the next publish. The caller holds x.Mu.
func (x *execution) forgetSendings() {
	for _, e := range x.events {
		e.sinceFault = sendings{}
	}
}

// isRepeated reports whether the next publish of an event may still be due. Once an event has never ended, each plan waits for a
// second publish, because a control has to show whether that needs a fault. The caller holds x.Mu.
func (x *execution) isRepeated(e *event) bool {
	s := e.sinceFault
	known := time.Duration(x.repeatInterval.Load())
	mayRepeat := s.count > 1 || known > 0
	return e.isPublished && mayRepeat && time.Since(s.last) < 2*max(s.longestGap, known, x.publishTimeout())
}

// awaitEndOfRepeats logs an event that the relay still publishes after the recovery time.
func (x *execution) awaitEndOfRepeats(ctx context.Context) {
	if x.isLearned && x.repeatsEachEvent {
		x.QualifyIf(true, rows.BrokerFault, "not checked that repeats end, because the relay repeats each event for seconds")
		return
	}
	began := time.Now()
	var overdueSince time.Time
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		x.AwaitsRecovery(ctx, w.Total, x.recoveryTime(), "the relay stops repeating a published event")
		x.Mu.Lock()
		defer x.Mu.Unlock()
		if w.Total <= x.recoveryTime() {
			overdueSince = time.Now()
		}
		at := slices.IndexFunc(x.events, func(e *event) bool { return x.isRepeated(e) && e.sinceFault.last.After(overdueSince) })
		if at >= 0 {
			x.scene.Beyond = "" // no short interval of the test explains that
			x.repeatInterval.CompareAndSwap(0, int64(x.events[at].sinceFault.longestGap))
			x.Add(deliverylog.Event{Message: x.events[at].number, What: deliverylog.PublishedOnAndOn, Detail: x.recoveryTime().String()})
		}
		return at >= 0 || !slices.ContainsFunc(x.events, x.isRepeated)
	})
	if !x.isLearned {
		x.repeatsEachEvent = time.Since(began) > longRepeats
	}
}
