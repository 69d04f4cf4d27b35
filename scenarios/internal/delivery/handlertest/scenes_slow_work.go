package handlertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Ageing runs no timer of the code. So slow work takes real time, and is played only where a timer can matter: one that runs during
// the work, or that of a duplicate which waits for it.

const (
	// usualSlowWork outlasts the usual timeouts for a store. It is for timers that the kit cannot see.
	usualSlowWork = 2500 * time.Millisecond
	// longestSlowWork outlasts a timeout of ten seconds.
	longestSlowWork = 11 * time.Second
	// timeoutMargin is by how much slow work outlasts a timeout.
	timeoutMargin = 300 * time.Millisecond
	// probePause tells a timer that starts before the work from one that starts after it.
	probePause = 100 * time.Millisecond
)

// timerSpan bounds the length of a timeout, on the premise that its timer has started before the work. It is zero without a deadline.
type timerSpan struct{ least, most time.Duration }

func (a timerSpan) overlaps(b timerSpan) bool { return a.least <= b.most && b.least <= a.most }

// canSlowDown reports whether a worker can stand in its work without losing its claim. A held write would also meet the timeouts
// of its client, so watched work does not count.
func (s *suite) canSlowDown() bool {
	hasCallToWork := s.clean.usualEffects > 0 && !s.Watches() && s.Config.Events == nil
	return hasCallToWork && !s.Claimless && s.hasCaller()
}

// hasCaller reports whether the kit calls the code, and gives each delivery a context of its own.
func (s *suite) hasCaller() bool { return !s.startsProcesses() && !s.workers.fetch }

func (s *suite) fitsIntoLease(work time.Duration) bool {
	return work < s.times.minLease*9/10-time.Second
}

// learnTimers finds the timeouts that run during the work. It needs the lease.
func (s *suite) learnTimers(ctx context.Context) error {
	if !s.canSlowDown() {
		return nil
	}
	quick, err := s.timersAround(ctx, 0)
	if err != nil || !slices.ContainsFunc(quick, func(t timerSpan) bool { return t.most > 0 }) {
		return err
	}
	slow, err := s.timersAround(ctx, probePause)
	for i := range min(len(quick), len(slow)) {
		if quick[i].most > 0 && quick[i].overlaps(slow[i]) {
			s.addTimeout(min(quick[i].most, slow[i].most).Round(probePause))
		}
	}
	return err
}

func (s *suite) addTimeout(length time.Duration) {
	work := length + timeoutMargin
	switch {
	case !s.fitsIntoLease(work): // the scenes of the lease have longer pauses
	case work > longestSlowWork:
		s.LeaveUntried(rows.SlowEndpoint, fmt.Sprintf("a timeout of %s runs during the work; give it at most 10s in the test", observe.Short(length)))
	case !slices.Contains(s.times.slowWork, work):
		s.times.slowWork = append(s.times.slowWork, work)
	}
}

// timersAround holds a delivery in its work. It returns a span for that work, and one for each request after it.
func (s *suite) timersAround(ctx context.Context, pause time.Duration) (spans []timerSpan, err error) {
	err = s.execute(ctx, plan.With(planOf(stalls), nil), s.quickly(), func(ctx context.Context, x *execution) error {
		step := planOf(stalls).Steps[0]
		if _, err := x.consumer(ctx, &step); err != nil {
			return err
		}
		began := time.Now()
		if err := x.extend(ctx, step); err != nil {
			return err
		}
		d, workBegan := x.lastDelivery(), time.Now()
		work, requestsBefore := d.Stop(), len(d.Trace())
		if work == nil {
			return nil
		}
		timeout.Pause(ctx, pause)
		err := x.letGo(ctx, d, plan.NoFault)
		for _, stop := range append([]*instance.Stop{work}, d.Trace()[requestsBefore:]...) {
			var span timerSpan
			if !stop.Deadline.IsZero() {
				span = timerSpan{least: stop.Deadline.Sub(workBegan), most: stop.Deadline.Sub(began)}
			}
			spans = append(spans, span)
		}
		return err
	})
	return spans, err
}

func (s *suite) slowWork() (scenes []playscenes.Scene) {
	isMiddleware := s.http.isMiddleware.Load()
	mayWaitUnseen := s.canSlowDown() && s.fitsIntoLease(usualSlowWork)
	hidesDeadlines := slices.ContainsFunc(s.clean.requests, func(r request) bool { return r.whyNoTimeout != "" && !r.isOnFile })
	duplicateWaits := s.times.pollsForClaim || s.clean.duplicateSleeps

	lengths := slices.Clone(s.times.slowWork)
	if (isMiddleware || (mayWaitUnseen && hidesDeadlines)) && !slices.Contains(lengths, usualSlowWork) {
		lengths = append(lengths, usualSlowWork)
	}
	mayHaveLongerTimer := isMiddleware || (mayWaitUnseen && (hidesDeadlines || duplicateWaits))
	s.QualifyIf(mayHaveLongerTimer, rows.SlowEndpoint, fmt.Sprint("for up to ", slices.Max(append(lengths, usualSlowWork))))
	work := "the work"
	if isMiddleware {
		work = "the endpoint"
	}
	for _, length := range lengths {
		scenes = append(scenes, slowScene(work+" took ", "", length).Tagged(rows.SlowWork))
	}
	if isMiddleware || (mayWaitUnseen && duplicateWaits) {
		scenes = append(scenes, slowScene("a duplicate came while "+work+" took ", "w2 deliver k1; ", usualSlowWork))
	}
	return scenes
}

func slowScene(title, meanwhile string, length time.Duration) playscenes.Scene {
	steps := fmt.Sprintf("%s; %sclock by=%v time=real; w1 continue", stalls, meanwhile, length)
	return newScene(fmt.Sprint(title, length), steps).Showing(stands(1), playscenes.Any(deliverylog.TimePasses), goesOn(1))
}

// deadlineWait is how long a lost request may wait for its own deadline. Each wait costs real time, so only the first delivery of a
// message and its duplicate get one, and no lease may end meanwhile.
func (d *delivery) deadlineWait() time.Duration {
	x, s := d.execution, d.execution.suite
	leavesUsualPath := func(step plan.Step) bool { return step.FailedEffect > 0 || step.Verb == plan.ClockStep }
	switch {
	case !d.step.TimedOut || d.step.Fault != plan.RequestLost:
		return 0
	case slices.ContainsFunc(x.Plan.Steps, leavesUsualPath):
		return 0
	case s.Claimless:
		return instance.LongestDeadlineWait
	}
	return min(instance.LongestDeadlineWait, s.times.minLease/2)
}
