package relaytest

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// execution is one run of one plan.
type execution struct {
	*suite
	*rig.Run
	*rig.Supervisor[*process]
	scene playscenes.Scene

	// These belong to the goroutine that runs the steps.
	writers   []*writer
	hasRelays bool
	hasPaused bool                   // a clock step has ended
	published []adapters.Publication // as of the last look

	// Mu guards the rest.
	events         []*event
	round          round
	held           int    // publishes that the kit holds
	faultsFired    int    // how many faults have happened
	faultsDisabled bool   // no fault happens any more
	isDown         bool   // the broker refuses each publish
	hasPolled      bool   // a relay's request has been answered since the last commit of an event
	lastError      string // of a relay
}

// partitions is more than one, so that a relay can break the order with a wrong key.
const partitions = 3

// PlayAlone implements [playscenes.Player]. Without shortcuts it takes a new database.
func (s *suite) PlayAlone(ctx context.Context, scene playscenes.Scene, allowed playscenes.Shortcuts) (*playscenes.Outcome, error) {
	o, _, err := s.play(ctx, scene, allowed, (*execution).letRecover)
	return o, err
}

// PlayIn implements [rig.LanePlayer].
func (s *suite) PlayIn(ctx context.Context, scene playscenes.Scene, l *rig.Lane) (*playscenes.Outcome, error) {
	o, _, err := s.playIn(ctx, scene, l, playscenes.NoShortcuts, (*execution).letRecover)
	return o, err
}

// lastWait follows the steps of a plan.
type lastWait func(*execution, context.Context)

func (s *suite) play(ctx context.Context, scene playscenes.Scene, allowed playscenes.Shortcuts, wait lastWait) (*playscenes.Outcome, *execution, error) {
	lane, err := s.takeLane(ctx, allowed)
	if err != nil {
		return nil, nil, err
	}
	o, x, err := s.playIn(ctx, scene, lane.Lane, allowed, wait)
	return o, x, errors.Join(err, s.giveBack(ctx, lane))
}

func (s *suite) playIn(ctx context.Context, scene playscenes.Scene, lane *rig.Lane, allowed playscenes.Shortcuts, wait lastWait) (*playscenes.Outcome, *execution, error) {
	run := s.NewRun(scene.Plan, lane)
	defer run.NotePlan()()
	run.ReuseBackends(allowed)
	x := &execution{suite: s, Run: run, Supervisor: rig.NewSupervisor[*process](run), scene: scene}
	if x.hasClockStep() && s.Config.Loop.Outlasts == 0 {
		x.scene.Beyond = beyondOutlasts
	}
	x.Log(deliverylog.Event{What: deliverylog.RelayTested})
	for _, k := range x.Plan.Keys {
		x.newEvent(k.Consumer)
	}
	for _, step := range x.Plan.Steps {
		if step.Verb == plan.DeliveryFaultStep {
			e := x.events[step.Key-1]
			e.faults = append(e.faults, &fault{Step: step, left: max(1, step.Rounds)})
		}
	}
	if err := x.takeSteps(goexit.While(ctx, x.Plan), wait); err != nil {
		return nil, nil, err
	}
	missed := x.conclude()
	l := x.Recorded(scene.Title, 0)
	o := x.Judge(x.scene, l, missed && !scene.NeedsOneFault, playscenes.TitleOf(l))
	if scene.Tag == rows.Stalls && o.Report.Counts.Unavoidable > 0 {
		s.sawTakeover.Store(true)
	}
	return o, x, nil
}

func (x *execution) takeSteps(ctx context.Context, wait lastWait) error {
	n := partitions
	if x.Loop.Acks {
		n = 1
	}
	if err := x.StartBroker(ctx, n); err != nil {
		return err
	}
	for _, step := range x.Plan.Steps {
		switch step.Verb {
		case plan.WriteStep:
			x.write(ctx, x.events[step.Key-1], step)
		case plan.FinishStep:
			x.finish(ctx, x.events[step.Key-1], step.Fault)
		case plan.CatchUpStep:
			x.catchUp(ctx)
		case plan.ClockStep:
			x.takeClockStep(ctx, step.By)
		}
	}
	x.Mu.Lock()
	x.isDown = false // a shrunk plan may lack the clock step
	x.Mu.Unlock()
	x.finishAll(ctx)
	wait(x, ctx)
	x.Mu.Lock()
	x.faultsDisabled = true
	x.Mu.Unlock()
	x.Check("close the programs", x.CloseAll(ctx))
	x.look(ctx)
	return errors.Join(x.Err(ctx), x.Broker.Close())
}

// conclude completes the log, and reports whether a step did not go as planned.
func (x *execution) conclude() (missed bool) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	missed = slices.ContainsFunc(x.Events, func(e deliverylog.Event) bool { return e.What == deliverylog.CommitUnknown })
	x.notePublished()
	if !x.isLearned {
		x.requests = x.round.requests
	}
	if x.Config.KeepsOrder {
		x.Add(deliverylog.Event{What: deliverylog.KeepsOrder})
	}
	for _, e := range x.events {
		hasUnfiredFault := slices.ContainsFunc(e.faults, func(f *fault) bool { return f.left > 0 })
		missed = missed || e.blocked || hasUnfiredFault
		for _, f := range e.faults {
			x.Aims = append(x.Aims, rig.Aim{Step: f.Step, Hit: f.hit, IsMissed: f.left > 0})
		}
		if !x.isLearned {
			x.latency = max(x.latency, e.sentAt.Sub(e.committedAt))
		}
	}
	return missed
}

// noteProgress notes that an event came further, or a fault happened. The caller holds x.Mu.
func (x *execution) noteProgress() {
	x.Move()
	x.Returns = 0
	hasStalled := x.faultsDisabled
	if x.scene.IsOverdue() && !hasStalled {
		x.Failure = cmp.Or(x.Failure, playscenes.ErrLeftOut)
	}
}
