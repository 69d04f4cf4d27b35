package campaign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/chaostier"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// playOptions says how a plan is played. The zero value plays it as it is written.
type playOptions struct {
	drawn        *plan.Drawn   // names a random plan in the sandbox's plan file, which is quicker than printing it
	fresh        bool          // in a namespace that no plan has used
	checkTwice   bool          // see [stores.Judge.CheckTwice]
	together     []model.Key   // see [stores.Judge.Together]
	traced       bool          // see [run.Execution.Traced]
	isControl    bool          // of agesUnlikeClock, which is not asked again
	waitsInCalls bool          // see [run.Execution.WaitsInCalls]
	floodTime    time.Duration // see [run.Execution.FloodTime]
	leader       run.Leader    // adds steps after those of the plan
	addsNoPrune  bool          // the leader adds no Prune
	leadsAll     bool          // the leader also takes the plan's own steps
	inTurn       []*plan.Plan  // in lockstep: further plans, which the messages take in turn
	messages     int           // in lockstep; 0: as many as a run can have
}

// play runs a plan, and gives its whole verdict. Each phase, the shrinker and a replay call it, so a printed plan fails again in the
// same way. An error comes from the kit or the harness, never from an answer of the store.
func (g *Campaign) play(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan, o playOptions) (*diagnose.Played, error) {
	if o.fresh {
		b.Discard()
	}
	playOnce := func() (*diagnose.Played, error) {
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		r, err := execute(ctx, b, p, o)
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return nil, err // a plan that was cut short says nothing
		}
		r.History.Seed = g.Config.Seed
		b.Judge.ByKey = p.Tier == plan.Chaos
		b.Judge.CheckTwice = o.checkTwice
		b.Judge.Together = o.together
		played := &diagnose.Played{Plan: p, Result: r, Judgement: r.Judge(&b.Judge), Together: o.together}
		if o.leader != nil {
			played.Plan = plan.With(p, r.Taken)
		}
		switch {
		case !o.isControl && g.agesUnlikeClock(ctx, played):
			played.Judgement = stores.Judgement{Verdict: checker.Pass, Counts: checker.Counts{Plans: 1}} // its calls prove nothing
			b.Discard()
		case r.Known != nil || !played.Passed():
			b.Discard() // no later plan may meet a wrong record
		case p.Tier == plan.Chaos:
			g.checkGuarantees(played)
		default:
			g.checkRedelivery(played)
		}
		return played, nil
	}
	if o.leader != nil {
		return playOnce() // a leader cannot begin again
	}
	return untilClockIsSteady(ctx, playOnce)
}

// untilClockIsSteady repeats a failed plan if the machine's clock was set meanwhile, which happens to virtual machines. The
// verdict would say nothing about the store.
func untilClockIsSteady(ctx context.Context, play func() (*diagnose.Played, error)) (played *diagnose.Played, err error) {
	_, err = new(intime.Repeater).Repeat(ctx, func() (intime.Try, error) {
		played, err = play()
		hasFailed := err == nil && !played.Passed()
		return intime.Try{IsLate: hasFailed && played.Result.ClockWasSet}, err
	})
	return played, err
}

// playAlone plays a plan in a sandbox of its own.
func (g *Campaign) playAlone(ctx context.Context, p *plan.Plan, o playOptions) (*diagnose.Played, error) {
	b := g.newSandbox()
	played, err := g.play(ctx, b, p, o)
	return played, errors.Join(err, b.Close(ctx))
}

// RunPlan runs a plan without judging it.
func RunPlan(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*run.Result, error) {
	return execute(ctx, b, p, playOptions{})
}

func execute(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan, o playOptions) (*run.Result, error) {
	if o.drawn != nil {
		b.PlanFile.Note(o.drawn.String)
	} else {
		b.PlanFile.Note(p.OneLine)
	}
	ctx = goexit.While(ctx, p)
	if p.HasLockstep() {
		return run.InLockstep(ctx, b, append([]*plan.Plan{p}, o.inTurn...), cmp.Or(o.messages, run.MessagesInLockstep))
	}
	if !mayPrune(p, o) {
		b.SkipCleanUp()
	}
	if o.leadsAll {
		p = plan.With(p, nil)
	}
	x, err := run.New(ctx, b, p)
	if err != nil {
		return nil, err
	}
	x.Traced = o.traced
	x.WaitsInCalls = o.waitsInCalls
	x.FloodTime = o.floodTime
	switch p.Tier {
	case plan.Concurrent:
		return x.Concurrent(ctx)
	case plan.Chaos:
		return chaostier.Run(ctx, x)
	}
	return x.Stepped(ctx, o.leader)
}

// mayPrune is true for each plan of the chaos tier, because its steps do not list its calls.
func mayPrune(p *plan.Plan, o playOptions) bool {
	leaderMayPrune := o.leader != nil && !o.addsNoPrune
	return p.Tier == plan.Chaos || leaderMayPrune || hasPrune(p.Steps)
}

func hasPrune(steps []plan.Step) bool {
	return slices.ContainsFunc(steps, func(s plan.Step) bool { return s.Verb == model.Prune })
}

// checkGuarantees takes a pass back if a message did not have exactly the one effect that its mode guarantees. No answer was wrong
// then, so a person has to look at it.
func (g *Campaign) checkGuarantees(played *diagnose.Played) {
	profile := g.Planner.Profile
	p, j := played.Plan, &played.Judgement
	for i, k := range p.Keys {
		mode, e := p.Chaos.EffectModes[i], j.ByKey[k]
		isOnce := e.Once > 0 && e.More == 0
		if isOnce || played.Result.Chaos.Dead[i+1] || !profile.GuaranteesOnce(mode, p.Chaos.Class) {
			continue
		}
		mayBeBlocked := e.More == 0 && profile.BlocksForEver() && !profile.Contract.Accepts(model.CrashBlocksMessage)
		if mayBeBlocked && g.markBlocked(played, k) {
			return
		}
		j.Verdict = checker.Undecided
		j.Limit = fmt.Sprintf("effect mode %q guarantees one effect, but message %v has %d, although every answer is explained; "+
			"the kit's checks contradict each other, so please report this with the history", mode, k, e.Once+e.More+e.Extra)
		return
	}
}
