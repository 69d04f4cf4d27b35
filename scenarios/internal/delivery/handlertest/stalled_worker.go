package handlertest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Ageing ends the lease of a stalled worker, but runs none of its timers. So that worker may go on in a plan, although it would have
// given up long ago. This file decides about a violation that needs such a stall.

// stalling is what a suite does about them.
type stalling struct {
	givesUp bool     // a worker dies before its lease is aged away
	failed  sync.Map // the scenes that failed with such a stall, by the text of their plans
}

func (s *stalling) neededBy(r *checker.Report) (one playscenes.Scene, does bool) {
	found, does := s.failed.Load(r.Plan)
	one, _ = found.(playscenes.Scene)
	return one, does && r.Verdict == checker.Violated
}

// Run tests a handler: scenes, schedules, and random plans. found receives the report of a violation before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	var stalled playscenes.Scene
	needsStall := false
	first, err := within(ctx, h, c, false, func(s *suite, t *playscenes.Series) (checker.Report, error) {
		return t.Run(ctx, func(r checker.Report) {
			if stalled, needsStall = s.neededBy(&r); !needsStall {
				found(r)
			}
		})
	})
	if !needsStall {
		return first, err
	} else if err != nil {
		return checker.Report{}, err
	}
	return within(ctx, h, c, true, func(s *suite, t *playscenes.Series) (checker.Report, error) {
		without, err := t.Run(ctx, found)
		if err != nil || without.Verdict == checker.Violated {
			return without, err
		}
		m := faithfully()
		m.holds = true
		held, err := s.play(ctx, stalled, m)
		if err != nil || !held.Violated() {
			s.Observe("a stalled worker gave up before its lease ended, so the kit ended each worker whose lease it aged")
			s.NotChecked("a worker that outlasts its lease at another place than in the scene " + fmt.Sprintf("%q", stalled.Title))
			return without, err
		}
		first.Reasons[0].Advice += fmt.Sprintf(" The kit aged the lease, and held the worker for up to %s in real time. It cannot see a longer timeout: if your handler has one, raise RecoversWithin.",
			observe.Short(s.holdsFor()))
		return first, nil
	})
}

// holdsFor does not grow with the lease, as the recovery time of a loop does.
func (s *suite) holdsFor() time.Duration { return (&config.Config{Loop: s.Config.Loop}).Recovery() }

// stalled returns the deliveries that stand still with a claim, if so much time is about to pass.
func (x *execution) stalled(by time.Duration) []*delivery {
	s := x.suite
	return slices.DeleteFunc(x.running(), func(d *delivery) bool {
		keepsClaim := x.Now()+by-d.began() < s.sureLease && (!s.givesUp || by < s.holdsFor())
		return s.Claimless || d.Stop() == nil || len(d.Trace()) == 0 || keepsClaim
	})
}

// runTimers stands in for the timers of stalled workers. It returns the time that is left to pass.
func (x *execution) runTimers(ctx context.Context, by time.Duration) time.Duration {
	stalled, began := x.stalled(by), time.Now()
	switch {
	case len(stalled) == 0 || !x.suite.givesUp || by <= max(x.waitsUpTo, shortWait):
	case x.holds:
		x.Poll(ctx, func(w *timeout.Stopwatch) bool {
			return w.Total > min(by, x.suite.holdsFor()) || !slices.ContainsFunc(stalled, func(d *delivery) bool { return !d.IsOver() })
		})
		return max(by-time.Since(began), 0)
	default:
		for _, d := range stalled {
			x.logCrash(d.consumer)
			d.consumer.Kill()
		}
		x.Group.Settle(ctx, timeout.Grace)
	}
	return by
}
