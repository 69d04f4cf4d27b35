package playscenes

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// unharmed has no violation in any plan, but its runs may decide nothing.
type unharmed struct {
	Player
	verdict    checker.Verdict
	isDoubtful bool
}

func (unharmed) Scenes() [][]Scene { return nil }

func (unharmed) FirstScenes() []Scene { return nil }

func (p unharmed) PlayAlone(_ context.Context, one Scene, _ Shortcuts) (*Outcome, error) {
	o := passOf(one)
	o.Report.Verdict = p.verdict
	o.Doubtful = p.isDoubtful
	return &o, nil
}

func TestOnlyPassingControlClearsPostponedHarm(t *testing.T) {
	for name, c := range map[string]struct {
		control  unharmed
		findings int
	}{
		"a pass":          {unharmed{verdict: checker.Pass}, 0},
		"a doubtful pass": {unharmed{verdict: checker.Pass, isDoubtful: true}, 1},
		"no verdict":      {unharmed{verdict: checker.Inconclusive}, 1},
	} {
		s := &Series{Player: c.control, Config: &config.Config{}}
		s.Begin()
		seen := violating(model.AtMostOneEffect)
		seen.Shortcuts = SkippedTimers
		s.postpone(&seen)
		s.confirmPostponed(t.Context())
		if got := len(s.knownFindings()); got != c.findings || len(s.confirmedFindings()) > 0 {
			t.Errorf("%s: %d findings remain, want %d that are not confirmed", name, got, c.findings)
		}
	}
}

func TestDoubtfulSearchOfReplayConfirmsNoFix(t *testing.T) {
	held := &plan.Plan{Steps: []plan.Step{{Held: 2}}}
	passed := &Outcome{
		Log:           &deliverylog.Log{Events: []deliverylog.Event{{What: deliverylog.Statement}}},
		MissedRequest: true,
	}
	for _, isDoubtful := range []bool{false, true} {
		s := &Series{Player: unharmed{verdict: checker.Pass, isDoubtful: isDoubtful}, Config: &config.Config{}}
		s.Begin()
		failed, err := s.searchAgain(t.Context(), held, passed)
		isOpen := failed != nil && failed.Report.Verdict == checker.Inconclusive
		if err != nil || isOpen != isDoubtful {
			t.Errorf("doubtful: %v; got %+v, %v", isDoubtful, failed, err)
		}
	}
}
