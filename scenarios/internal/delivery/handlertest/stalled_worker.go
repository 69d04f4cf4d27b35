package handlertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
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
	givesUp  bool     // a worker dies before its lease is aged away
	persists []string // but not at these places
	failed   sync.Map // the scenes that failed with such a stall, by the text of their plans
}

func (s *stalling) neededBy(r *checker.Report) (one playscenes.Scene, does bool) {
	found, does := s.failed.Load(r.Plan)
	one, _ = found.(playscenes.Scene)
	return one, does && r.Verdict == checker.Violated
}

// Run tests a handler: scenes, schedules, and random plans. found receives the report of a violation before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	return subject{h: h, c: c}.run(ctx, found)
}

func (of subject) run(ctx context.Context, found func(checker.Report)) (checker.Report, error) {
	var stalled playscenes.Scene
	needsStall := false
	first, err := of.within(ctx, false, func(s *suite, t *playscenes.Series) (checker.Report, error) {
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
	return of.within(ctx, true, func(s *suite, t *playscenes.Series) (checker.Report, error) {
		without, err := t.Run(ctx, found)
		if err != nil || without.Verdict == checker.Violated {
			return without, err
		}
		m := faithfully()
		m.holds = true
		s.SayWaiting(s.holdsFor(), "a stalled worker gives up")
		if held, err := s.play(ctx, stalled, m); err != nil || held.Violated() {
			return s.withLimit(first), err
		}
		s.Observe("a stalled worker gave up before its lease ended, so the kit ended each worker whose lease it aged")
		if s.persists, err = s.holdEverywhere(ctx); err != nil || s.persists == nil {
			return without, err
		}
		s.Observe(fmt.Sprintf("a stalled worker did not give up at %q, so there it outlasted its lease", s.persists))
		t.Begin()
		again, err := t.Run(ctx, func(r checker.Report) { found(s.withLimitIfStalled(r)) })
		return s.withLimitIfStalled(again), err
	})
}

func (s *suite) withLimitIfStalled(r checker.Report) checker.Report {
	if _, needsStall := s.neededBy(&r); needsStall {
		return s.withLimit(r)
	}
	return r
}

// withLimit tells in a violation how long the kit has waited for the worker to give up.
func (s *suite) withLimit(r checker.Report) checker.Report {
	if r.Reasons = slices.Clone(r.Reasons); r.Verdict == checker.Violated {
		r.Reasons[0].Shows += fmt.Sprintf(" The kit aged the lease, and held the worker for up to %s in real time. It cannot see a longer timeout: if your handler has one, raise RecoversWithin.",
			observe.Short(s.holdsFor()))
		r.Reasons[0].Shows = strings.TrimSpace(r.Reasons[0].Shows)
	}
	return r
}

// holdEverywhere stalls one worker at each request and before the effect, each with a message of its own. It returns the places at
// which the worker did not give up.
func (s *suite) holdEverywhere(ctx context.Context) (persists []string, err error) {
	places := []string{"fault=stall point=before-effect"}
	for request := 2; request <= len(s.requests); request++ { // before the first one there is no claim
		places = append(places, fmt.Sprintf("held=%d", request))
	}
	if s.isStory || s.Claimless { // no plan has as many messages, or only a job was stalled
		return nil, nil
	}
	for some := range slices.Chunk(places, consumersAtOnce) {
		var steps []string
		for i, place := range some {
			steps = append(steps, fmt.Sprintf("w%d deliver k%[1]d %s", i+1, place))
		}
		err := s.execute(ctx, planOf(strings.Join(steps, "; ")), faithfully(), func(ctx context.Context, x *execution) error {
			stalled := x.stalled(s.lease * 2)
			before := x.placesOf(stalled)
			x.hold(ctx, stalled, min(s.sureLease, s.holdsFor()))
			persists = playscenes.AppendNew(persists, observe.Without(before, observe.Without(before, x.placesOf(stalled)))...)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return persists, nil
}

// placesOf names where deliveries stand, in words that are the same for all messages.
func (x *execution) placesOf(all []*delivery) (places []string) {
	for _, d := range all {
		if stop := d.Stop(); stop != nil && stop.Request != nil {
			places = append(places, x.withoutIDs(stop.Request.Text))
		} else if stop != nil {
			places = append(places, strings.TrimSpace(fmt.Sprint(stop.Point, " ", stop.Name)))
		}
	}
	return places
}

func (x *execution) hold(ctx context.Context, stalled []*delivery, most time.Duration) {
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		return w.Total > most || !slices.ContainsFunc(stalled, func(d *delivery) bool { return !d.IsOver() })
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
		x.hold(ctx, stalled, min(by, x.suite.holdsFor()))
		return max(by-time.Since(began), 0)
	default:
		for _, d := range stalled {
			if len(observe.Without(x.placesOf([]*delivery{d}), x.suite.persists)) > 0 {
				x.logCrash(d.consumer)
				d.consumer.Kill()
			}
		}
		x.Group.Settle(ctx, timeout.Grace)
	}
	return by
}
