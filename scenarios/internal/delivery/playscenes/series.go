// Package playscenes tests a team's own code with scenes, which are plans by name, and then with random plans. It confirms a
// violation, shrinks its plan and replays it. A [Player] knows how one plan runs: package handlertest has one for message
// handlers, package looptest one for consume loops.
package playscenes

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Player runs plans and judges them.
type Player interface {
	// Play runs plans side by side, and judges them. After a violation it may leave some out; those have no log.
	Play(ctx context.Context, all []scene.Scene) ([]Outcome, error)
	// PlayAlone runs one plan while nothing else runs.
	PlayAlone(ctx context.Context, one scene.Scene) (*Outcome, error)
	// Scenes are the scenes after the first one, in batches.
	Scenes() [][]scene.Scene
	// Draw makes a random plan.
	Draw(number int) scene.Scene
	// SceneOf finds the scene of a plan, so that a replay says the same as the first run.
	SceneOf(p *plan.Plan) scene.Scene
	// Doubt looks again at a message that did not end in time. Maybe it would have ended later.
	Doubt(ctx context.Context, stuck *Outcome) (*Outcome, error)
}

// Outcome is a plan with its judged log.
type Outcome struct {
	Scene  scene.Scene
	Log    *model.DeliveryLog
	Misuse error // of the kit by the code under test
	Report checker.Report
	// Doubtful says that the plan may have passed only because the machine was slow.
	Doubtful bool
	// Missed says that a fault or a step of the plan could not happen, so the scene has not shown what its title says.
	Missed bool
	// Suspect says that the player took a shortcut, so a violation counts only if it happens again alone. One shortcut is to age
	// the data, maybe under a live worker.
	Suspect, Aged, AgedLive bool

	alone int // how many runs alone it took to fail again; 0: it did not
}

// IsProof reports whether an effect is lost or doubled for good. Other violations rest on a time.
func (o *Outcome) IsProof() bool {
	if !o.Violated() {
		return false
	}
	r := &o.Report.Reasons[0]
	if o.Report.Scenario == string(plan.Relay) { // the broker holds the wrong message
		return r.Invariant != model.NoLostEffect && r.Invariant != model.EveryMessageEnds
	}
	return r.Invariant == model.NoLostEffect && r.Wrong != "MISSING" && o.Report.Scenario != string(plan.Relay) || r.Invariant == model.AtMostOneEffect
}

// Inconclusive takes the verdict back, for a reason that names the way out.
func (o *Outcome) Inconclusive(limit string) *Outcome {
	o.Report.Verdict, o.Report.Limit, o.Report.Reasons, o.Report.History = checker.Inconclusive, limit, nil, ""
	return o
}

// BlameServer judges the plan again, now that the server is known to have lost data in its crash.
func (o *Outcome) BlameServer() {
	lost := o.Log.Events[len(o.Log.Events)-1]
	lost.What, lost.Detail = model.ServerLostData, ""
	o.Log.Events = append(o.Log.Events, lost)
	o.Report, o.Missed = checker.JudgeDeliveries(o.Log), true
	o.Report.Plan, o.Report.Effects = o.Scene.Plan.Print(), checker.Effects{}
}

func (o *Outcome) passed() bool { return o.Report.Verdict == checker.Pass }

// Violated reports whether the outcome is wrong.
func (o *Outcome) Violated() bool { return o.Report.Verdict == checker.Violated }

// Series is the plans of one test.
type Series struct {
	Player
	Config *config.Config
	Name   string    // of the harness
	Tier   plan.Tier // of the plans
	// AtOnce is how many groups of random plans run side by side, GroupSize how many plans are judged together.
	AtOnce, GroupSize int
	Gaps              []string // what no plan can show
	// Called says that the code under test has called the kit at an effect at least once.
	Called *atomic.Bool

	report   checker.Report
	slowest  time.Duration // see WaitsFor
	why      string
	searched time.Duration
	noRandom bool            // see playRandom
	doubtful int             // random plans and schedules, see [Outcome.Doubtful]
	also     []string        // further violations
	plans    map[string]bool // as text, to count the distinct ones

	started, told time.Time // the beginning of the run, and its last line of progress
}

// Run plays the scenes, the schedules, and then random plans for a part of the budget; or the one plan that the settings name. found receives
// the report of a violation before its plan shrinks.
func (s *Series) Run(ctx context.Context, found func(checker.Report)) (checker.Report, error) {
	if s.Config.Plan != "" {
		return s.replay(ctx)
	}
	var scenes [][]scene.Scene
	if s.Config.HasTier(plan.Handwritten) {
		scenes = s.Scenes()
	}
	scenes, err := s.withKept(scenes)
	if err != nil {
		return checker.Report{}, err
	}
	failed, err := s.playScenes(ctx, scenes)
	for _, play := range []func(context.Context) (*Outcome, error){s.playSchedules, s.playRandom} {
		if s.Config.HasTier(plan.Concurrent) && failed == nil && err == nil {
			failed, err = play(ctx)
		}
	}
	if failed == nil || err != nil {
		return s.pass(), err
	}
	if !failed.Violated() {
		return failed.Report, nil
	}
	found(s.Failure(failed))
	failed = s.shrink(ctx, failed)
	r := s.Failure(failed)
	r.Replay, err = s.timesFailed(ctx, failed)
	return r, err
}

// RunScenes plays the scenes only.
func (s *Series) RunScenes(ctx context.Context) (checker.Report, error) {
	failed, err := s.playScenes(ctx, s.Scenes())
	if failed == nil || err != nil {
		return s.pass(), err
	}
	return s.Failure(failed), nil
}

// playScenes plays scenes in batches, and returns the one that shows the mistake best. Those without a fault come first: they take
// no time, and find most mistakes. The others run side by side.
func (s *Series) playScenes(ctx context.Context, batches [][]scene.Scene) (*Outcome, error) {
	for _, batch := range batches {
		outcomes, err := s.Play(ctx, batch)
		if err != nil {
			return nil, err
		}
		failed, err := s.firstConfirmed(ctx, outcomes)
		if failed == nil && err == nil {
			failed, err = s.playDoubtful(ctx, outcomes)
		}
		if failed != nil || err != nil {
			return failed, err
		}
	}
	return nil, nil
}
