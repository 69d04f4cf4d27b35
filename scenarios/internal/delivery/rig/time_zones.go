package rig

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/zones"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// TimeQuestion says how a lease or a window differs from the measured one, or nothing.
type TimeQuestion func() (wrong string, err error)

// TryZones asks for the measured lease and window again, in other zones. The probes have to open new sessions in the first lane.
func (r *Rig) TryZones(ctx context.Context, report *checker.Report, claim ClaimProbe, window WindowProbe, more ...TimeQuestion) {
	if !zones.CanSet(r.Harness) || !r.Config.HasTier(plan.Handwritten) {
		return
	}
	questions := append(r.timeQuestions(claim, window), more...)
	if questions == nil {
		hasOtherZones := len(zones.Stated(r.Harness)) != 1
		r.NotCheckedIf(hasOtherZones, "sessions in other time zones, because the kit has measured no end of a lease or of the window")
		return
	}
	r.meter.Enter("trying other time zones")
	zones.Report(ctx, report, r.Harness, func(offset string) (wrong string, err error) {
		if err := zones.Set(ctx, r.Harness, r.First.Namespace, offset); err != nil {
			return "", err
		}
		wrong, err = firstWrongAnswer(questions)
		return wrong, errors.Join(err, zones.Set(ctx, r.Harness, r.First.Namespace, ""))
	})
}

// timeQuestions keep some distance from the measured ends, because a zone moves those by an hour or more.
func (r *Rig) timeQuestions(claim ClaimProbe, window WindowProbe) (questions []TimeQuestion) {
	const distance = 30 * time.Minute
	add := func(what string, hasEnded func(time.Duration) (bool, error), least, most time.Duration) {
		questions = append(questions, func() (string, error) {
			if isEarly, err := hasEnded(max(least-distance, 0)); isEarly || err != nil {
				return what + " ends early", err
			}
			if isInTime, err := hasEnded(most + distance); isInTime || err != nil {
				return "", err
			}
			return what + " ends late", nil
		})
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

func firstWrongAnswer(questions []TimeQuestion) (string, error) {
	for _, ask := range questions {
		if wrong, err := ask(); wrong != "" || err != nil {
			return wrong, err
		}
	}
	return "", nil
}
