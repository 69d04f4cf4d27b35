package rig

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/zones"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// timeQuestion asks whether a lease or a window has ended after some time.
type timeQuestion struct {
	of       string
	ask      func(after time.Duration) (bool, error)
	after    time.Duration
	hasEnded bool // the answer in the zone of the plans
}

// TryZones asks for the measured lease and window again, east and west of UTC. The probes have to open new sessions in the first lane.
func (r *Rig) TryZones(ctx context.Context, report *checker.Report, claim ClaimProbe, window WindowProbe) {
	if !zones.CanSet(r.Harness) || !r.Config.HasTier(plan.Handwritten) {
		return
	}
	questions := r.timeQuestions(claim, window)
	if questions == nil {
		return
	}
	r.meter.Enter("trying other time zones")
	zones.Report(report, func(offset string) (wrong string, err error) {
		if err := zones.Set(ctx, r.Harness, r.First.Namespace, offset); err != nil {
			return "", err
		}
		wrong, err = firstWrongAnswer(questions)
		return wrong, errors.Join(err, zones.Set(ctx, r.Harness, r.First.Namespace, ""))
	})
}

// timeQuestions keep some distance from the measured ends, because a zone moves those by hours.
func (r *Rig) timeQuestions(claim ClaimProbe, window WindowProbe) (questions []timeQuestion) {
	const distance = time.Hour
	add := func(of string, ask func(time.Duration) (bool, error), least, most time.Duration) {
		questions = append(questions,
			timeQuestion{of, ask, max(least-distance, 0), false},
			timeQuestion{of, ask, most + distance, true})
	}
	if span := r.Profile.window; span != nil && span.Most > 0 {
		add("the dedup window", func(after time.Duration) (bool, error) { return window.Forgets(max(after, time.Millisecond)) }, span.Least, span.Most)
	}
	switch span := r.Profile.lease; {
	case claim == nil:
	case span != nil:
		add("the lease", claim.Ends, span.Least, span.Most)
	case r.Profile.shortLease > 0:
		add("the lease", claim.Ends, 0, r.Profile.shortLease)
	}
	return questions
}

func firstWrongAnswer(questions []timeQuestion) (string, error) {
	for _, q := range questions {
		hasEnded, err := q.ask(q.after)
		switch {
		case err != nil:
			return "", err
		case hasEnded && !q.hasEnded:
			return q.of + " ends early", nil
		case !hasEnded && q.hasEnded:
			return q.of + " ends late", nil
		}
	}
	return "", nil
}
