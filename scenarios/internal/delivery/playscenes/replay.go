package playscenes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Replay plays the one plan that the settings name. It may fail only now and then, so it runs several times.
func (s *Series) Replay(ctx context.Context) (checker.Report, error) {
	text, err := s.Config.PlanText()
	if err != nil {
		return checker.Report{}, err
	}
	p, err := plan.Parse(text)
	if err != nil {
		return checker.Report{}, err
	}
	if p.Tier != s.Tier {
		return checker.Report{}, fmt.Errorf("scenarios: %s: EFFECTONCE_PLAN is a plan of the tier %s, and this test needs one of the tier %s", s.Name, p.Tier, s.Tier)
	}
	times := max(s.Config.Plans, replays)
	var o *Outcome
	for n := 1; n <= times; n++ {
		if o, err = s.replayOnce(ctx, p); err != nil {
			return checker.Report{}, err
		}
		s.Add(o)
		if o.Doubtful { // such a pass would confirm any fix
			return s.Failure(o.neverInTime()), nil
		}
		if o.Violated() {
			r := s.Failure(o)
			r.Replay = fmt.Sprintf("1 of %d", n)
			return r, nil
		}
	}
	if failed, err := s.searchAgain(ctx, p, o); failed != nil || err != nil {
		return foundAgain(s.Failure(failed)), err
	}
	r := s.pass()
	r.Replay = fmt.Sprintf("0 of %d", times)
	r.Completeness, r.Shortfalls = checker.Partial, []checker.Shortfall{{What: note.Add(&r, note.OnePlan, "only the plan of EFFECTONCE_PLAN ran")}}
	return r, nil
}

func (s *Series) replayOnce(ctx context.Context, p *plan.Plan) (*Outcome, error) {
	o, err := s.PlayAlone(ctx, SceneOf(s.Player, p), NoShortcuts)
	if err != nil || !o.Violated() {
		return o, err
	}
	if o.Shortcuts.Has(Aged) || o.Log.Has(deliverylog.PauseLeftOut) {
		return s.withPatience(ctx, o)
	}
	return o, nil
}

// searchAgain is for a plan that has passed. If it counts requests, one more request in the code moves each of its steps, and the
// bug may still be there. So the same faults meet the same deliveries in each other way.
func (s *Series) searchAgain(ctx context.Context, p *plan.Plan, passed *Outcome) (failed *Outcome, err error) {
	if p.IsSchedule() {
		return s.playSchedules(ctx)
	}
	if !passed.MissedRequest {
		return nil, nil
	}
	requests := slices.DeleteFunc(slices.Clone(passed.Log.Events), func(e deliverylog.Event) bool { return e.What != deliverylog.Statement })
	for _, moved := range plan.AtEachRequest(p, len(requests)) {
		o, err := s.replayOnce(ctx, moved)
		if err != nil || o.Violated() {
			return o, err
		}
		if o.Doubtful {
			return o.neverInTime(), nil
		}
	}
	return nil, nil
}

func foundAgain(r checker.Report) checker.Report {
	if r.Verdict == checker.Violated {
		r.Reasons = slices.Clone(r.Reasons)
		r.Reasons[0].Shows = strings.TrimSpace(r.Reasons[0].Shows + " " + plan.SearchedAgain)
		r.Replay = "1 of 1"
	}
	return r
}
