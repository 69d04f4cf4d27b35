package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// This file plays the overtakings on a server. It first steps through each call alone, to find the gaps between its requests. Then
// a rival makes one call in each gap, then two, and so on. A sequence stops growing once the rival is refused or has to wait, so a
// call that holds a lock costs little.

// maxGaps bounds the gaps of one call, because a Prune may make thousands of requests.
const maxGaps = 16

// overtaking is one such race.
type overtaking struct {
	*handwritten.Overtaking
	toGap []plan.Step // the steps that take the call to its gap
	rival handwritten.Rival
}

// overtakeCalls plays the shortest sequences first, so that the first violation is the simplest one.
func (s *pairSearch) overtakeCalls(ctx context.Context, until time.Time) error {
	if s.total.soFar.Search.Completed == nil {
		return nil // the requests of a call cannot be put in order, or the time is over
	}
	var probes []overtaking
	for _, o := range handwritten.Overtakings(s.Planner.Profile) {
		if s.mayHaveGap(o.Call().Verb) {
			probes = append(probes, overtaking{Overtaking: &o})
		}
	}
	s.total.soFar.Overtakings = &checker.Overtakings{}
	races, _, err := s.playEach(ctx, probes, until, s.findGaps)
	for err == nil && len(races) > 0 {
		var played int
		races, played, err = s.playEach(ctx, races, until, s.overtake)
		s.total.soFar.Overtakings.Races += played
	}
	return err
}

// mayHaveGap is false if the call has sent only one statement in every pair. A shard cannot tell, because it has not seen all pairs.
func (s *pairSearch) mayHaveGap(call model.Kind) bool {
	hasGap, wasSeen := s.hasGap[call]
	return hasGap || !wasSeen || s.Config.Shard.Of > 1
}

// playFunc plays one race, and returns the races that follow from it.
type playFunc func(context.Context, overtaking) ([]overtaking, error)

// playEach returns the races that follow from these ones.
func (s *pairSearch) playEach(ctx context.Context, races []overtaking, until time.Time, play playFunc) (next []overtaking, played int, err error) {
	following := make([][]overtaking, len(races))
	played, err = runJobs(ctx, s.atOnce, upTo(len(races), 0, until), func(i int) (err error) {
		following[i], err = play(ctx, races[i])
		return err
	})
	wasCutShort := played < len(races) || err != nil
	if wasCutShort && failureIn(err) == nil {
		s.total.soFar.Overtakings.Why = timeIsOver
	}
	return slices.Concat(following...), played, err
}

// findGaps returns a race for each gap of the call and each first call of the rival. A pipeline has gaps between its commands.
func (s *pairSearch) findGaps(ctx context.Context, o overtaking) (races []overtaking, err error) {
	worker := o.Call().Worker
	next := plan.Step{Worker: worker, Verb: plan.NextStep}
	var gaps [][]plan.Step
	err = s.leadInTime(ctx, o.Before, slowOvertakings, func(x *run.Execution, take func(...plan.Step) bool) {
		gaps = nil
		call := x.Calls()[worker-1]
		isParked := func() bool { return call != nil && call.Stop() != nil && !run.Polls(call) }
		var taken []plan.Step
		for isParked() && len(gaps) <= maxGaps {
			if len(taken) > 0 {
				gaps = append(gaps, slices.Clone(taken))
			}
			for _, commands := range call.Stop().Splits() {
				partOfPipeline := plan.Step{Worker: worker, Verb: plan.NextStep, Commands: commands}
				gaps = append(gaps, append(slices.Clone(taken), partOfPipeline))
			}
			if !take(next) {
				return
			}
			taken = append(taken, next)
		}
	})
	if len(gaps) > maxGaps {
		gaps = gaps[:maxGaps]
		s.total.addGaps("a rival's whole delivery late in a call with very many requests")
	}
	for _, gap := range gaps {
		for _, rival := range o.Rivals {
			races = append(races, overtaking{o.Overtaking, gap, rival})
		}
	}
	return races, err
}

// overtake plays one race, and returns those with one more call of the rival.
func (s *pairSearch) overtake(ctx context.Context, o overtaking) (longer []overtaking, err error) {
	worker := o.Call().Worker
	gotThrough := false // in any try
	err = s.leadInTime(ctx, o.Before, slowOvertakings, func(x *run.Execution, take func(...plan.Step) bool) {
		call := x.Calls()[worker-1]
		if !take(o.toGap...) || call == nil {
			return
		}
		gap := call.Stop()
		if !take(o.LeaseEnd...) || !take(o.rival.Calls...) {
			return
		}
		last := x.LatestCall(o.rival.Calls[0].Worker)
		wasRefused := last.Kind.Claims() && !last.Granted()
		hasOvertaken := gap != nil && call.Stop() == gap && !wasRefused
		take(plan.Step{Worker: worker, Verb: plan.ContinueStep})
		if hasOvertaken {
			gotThrough = true
			take(o.rival.Finish...)
		}
		take(o.rival.After...)
	})
	if !gotThrough { // the rival was refused, or it has waited for the call
		return nil, err
	}
	for _, rival := range o.rival.Longer {
		longer = append(longer, overtaking{o.Overtaking, o.toGap, rival})
	}
	return longer, err
}
