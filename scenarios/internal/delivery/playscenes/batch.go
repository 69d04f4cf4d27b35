package playscenes

import (
	"cmp"
	"context"
)

// Confirm returns what remains of a violation once its plan has run again. It returns nil if the test goes on.
func (s *Series) Confirm(ctx context.Context, o *Outcome) (*Outcome, error) {
	return s.firstConfirmed(ctx, []Outcome{*o})
}

// firstConfirmed counts the outcomes of plans that ran side by side. It returns the first violation that also happens alone,
// and keeps the later ones for the table. If no violation happens again, it returns the first one that still counts.
func (s *Series) firstConfirmed(ctx context.Context, outcomes []Outcome) (*Outcome, error) {
	var confirmed, seenOnce *Outcome
	for _, o := range leftOutLast(outcomes) {
		if o.isLeftOut() && confirmed != nil {
			continue
		}
		if err := s.playIfLeftOut(ctx, o); err != nil {
			return nil, err
		}
		s.hideIfKnown(o) // an earlier one of these outcomes may have become a finding
		if !o.Violated() {
			s.Add(o)
			continue
		}
		if confirmed != nil {
			s.furtherViolations = append(s.furtherViolations, o)
			continue
		}

		counts, err := s.confirm(ctx, o, scenesOf(outcomes))
		switch {
		case err != nil && o.IsProof() && !o.Shortcuts.Has(ReusedWorkers):
			return o, nil // the time of the test may be over, and the violation counts all the same
		case err != nil:
			return nil, err
		case counts.passed():
			s.Add(counts)
		case counts.runsAlone == 0:
			seenOnce = cmp.Or(seenOnce, counts)
		case !counts.Violated():
			return counts, nil
		default:
			s.Add(counts)
			confirmed = counts
		}
	}
	return cmp.Or(confirmed, seenOnce), nil
}

// leftOutLast orders the outcomes. A plan that was left out has to run only if no violation of the others is confirmed.
func leftOutLast(outcomes []Outcome) []*Outcome {
	var played, leftOut []*Outcome
	for i := range outcomes {
		if o := &outcomes[i]; o.isLeftOut() {
			leftOut = append(leftOut, o)
		} else {
			played = append(played, o)
		}
	}
	return append(played, leftOut...)
}

func scenesOf(outcomes []Outcome) (scenes []Scene) {
	for i := range outcomes {
		scenes = append(scenes, outcomes[i].Scene)
	}
	return scenes
}
