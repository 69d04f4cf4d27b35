package handlertest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// A silent worker either sleeps, or waits for a lock in the process. The kit tells them apart by waiting: only a worker that
// sleeps goes on while the other worker stands still.

// awaitWakeUp gives silent deliveries the time to wake up, and reports whether they all have. If a delivery stays silent, the kit
// does not wait at its place again.
func (x *execution) awaitWakeUp(ctx context.Context, silent []*delivery) (woke bool) {
	s, g := x.suite, x.Group
	var places []string
	for _, d := range silent {
		places = append(places, d.place())
	}
	if len(silent) == 0 || slices.ContainsFunc(places, func(place string) bool { return has(&s.goroutines.locksAt, place) }) {
		return false
	}
	patience, guessed := g.Patience, g.Guessed
	began := time.Now()
	g.Patience = min(shortWait, cmp.Or(s.times.window/2, shortWait))
	if slices.ContainsFunc(silent, (*delivery).mayBeStarting) {
		g.Patience = hangTimeout
	}
	g.Settle(ctx, hangTimeout)
	g.Patience = patience
	g.Guessed = guessed + time.Since(began)
	woke = true
	for i, d := range silent {
		if d.State() == instance.Silent {
			s.goroutines.locksAt.Store(places[i], true)
			woke = false
		} else {
			s.goroutines.learn(&s.goroutines.sleepsAt, places[i]) // a busy machine looks the same, so this schedule runs again
		}
	}
	return woke
}

// mayBeAsleep returns the silent deliveries that wait for no server, in a schedule or before their first request.
func (x *execution) mayBeAsleep() (silent []*delivery) {
	s := x.suite
	if s.Config.OneInstance || s.clean.sharesLock {
		return nil
	}
	for _, d := range x.running() {
		_, isIdle := d.progress()
		isRacerOrStarting := d.IsStepwise() || d.mayBeStarting()
		if !isRacerOrStarting || d.State() != instance.Silent || !isIdle {
			continue
		}
		if !s.program.isCrashedWhenSilent() || d.hasLeftUsualPath() {
			silent = append(silent, d)
		}
	}
	return silent
}

// mayBeStarting reports whether a delivery has done nothing yet, and no lock in the test's process can explain that.
// A server may listen before it has loaded the application.
func (d *delivery) mayBeStarting() bool {
	s := d.execution.suite
	steps, _ := d.progress()
	if steps != 0 || s.Upstream == "" || !d.hasProcessToItself() {
		return false
	}
	return s.backends.isSetUp || d.consumer.HasProcesses()
}

// place is the last request of a delivery with its reply, in words that are the same for all messages.
func (d *delivery) place() string {
	trace := d.Trace()
	if len(trace) == 0 {
		return ""
	}
	last := trace[len(trace)-1]
	return statement.Kind(last.Request) + " " + d.execution.withoutIDs(last.Reply.Summary)
}
