package handlertest

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// This file tests whether a shortcut has caused a violation that did not happen again without shortcuts.

// recurs reports whether a plan fails again in a mode. Only the same violation explains a proved one.
func (s *suite) recurs(ctx context.Context, o *playscenes.Outcome, m mode) bool {
	again, err := s.play(ctx, o.Scene, m)
	if err != nil || !again.Violated() {
		return false
	}
	return !o.IsProof() || again.IsProof() && again.Report.Reasons[0].Invariant == o.Report.Reasons[0].Invariant
}

// recursTwice tells a cause from a rare bug, which may hit one control run by chance.
func (s *suite) recursTwice(ctx context.Context, o *playscenes.Outcome, m mode) bool {
	for range 2 {
		if !s.recurs(ctx, o, m) {
			return false
		}
	}
	return true
}

// dropShortcuts ends the shortcuts of the search, and reports whether they explain the violation. A proved violation
// has to recur with them, and to vanish when they are the only difference.
func (s *suite) dropShortcuts(ctx context.Context, o *playscenes.Outcome) (explains bool) {
	s.Observe("the kit went on without the shortcuts of its search, after a plan had failed with them")
	if !o.IsProof() {
		s.isExact = true
		return true
	}
	s.isExact = false // the plan may have run beside the one that ended the shortcuts
	with := quickly()
	with.spares = s.sparesProcesses()
	recurs := s.recursTwice(ageing.WithShortcut(ctx, &s.Shortcut), o, with)
	s.isExact = true
	if !recurs {
		return false
	}
	without, err := s.play(ctx, o.Scene, quickly())
	return err == nil && !without.Violated()
}

// blamesAgeing reports whether the plan fails again on aged data.
func (s *suite) blamesAgeing(ctx context.Context, o *playscenes.Outcome) bool {
	if o.IsProof() {
		return s.recursTwice(ctx, o, quickly())
	}
	return s.recurs(ctx, o, quickly())
}
