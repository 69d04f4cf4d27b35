package campaign

import (
	"cmp"
	"context"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/chaostier"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// RunPlan runs a plan in its tier. An error comes from the kit or the harness, never from an answer of the store.
func RunPlan(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*run.Result, error) {
	b.PlanFile.Note(p.OneLine)
	return runNoted(ctx, b, p)
}

// runNoted runs a plan that the sandbox's plan file names.
func runNoted(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*run.Result, error) {
	ctx = goexit.While(ctx, p)
	if p.HasLockstep() {
		return run.InLockstep(ctx, b, []*plan.Plan{p}, run.MessagesInLockstep)
	}
	x, err := run.New(ctx, b, p)
	if err != nil {
		return nil, err
	}
	switch p.Tier {
	case plan.Concurrent:
		return x.Concurrent(ctx)
	case plan.Chaos:
		return chaostier.Run(ctx, x)
	}
	return x.Stepped(ctx)
}

// maxClockRetries bounds how often a plan runs again because the machine's clock was set.
const maxClockRetries = 3

// runAndJudge runs a plan and judges its history. If the machine's clock was set meanwhile, which happens to virtual
// machines, the verdict would say nothing about the store, and the plan runs again. name is what the sandbox's plan file
// says: the plan, or how to draw it.
func runAndJudge(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan, name func() string, judge *checker.Judge) (*run.Result, checker.Judgement, error) {
	b.PlanFile.Note(name)
	return judgeUntilClockIsSteady(judge, func() (*run.Result, error) {
		r, err := runNoted(ctx, b, p)
		return r, cmp.Or(err, context.Cause(ctx)) // a plan that was cut short says nothing
	}, b.Discard)
}

func judgeUntilClockIsSteady(judge *checker.Judge, runPlan func() (*run.Result, error), startAfresh func()) (*run.Result, checker.Judgement, error) {
	for tries := 1; ; tries++ {
		r, err := runPlan()
		if err != nil {
			return nil, checker.Judgement{}, err
		}
		j := r.Judge(judge)
		if r.IsKnown {
			startAfresh()
		}
		if !r.ClockWasSet || j.Verdict == checker.Pass || tries == maxClockRetries {
			return r, j, nil
		}
		startAfresh()
	}
}
