package campaign

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
)

// Plans run on reused Postgres backends, which differ from new ones in a few ways (see proxy.SessionPool). So only a
// violation on new backends is reported as one.

// workersUntilReuse is how many workers have to connect until one gets a reused backend. The pool learns from the first worker
// that the server is a Postgres, so it keeps the backend of the second one for the third.
const workersUntilReuse = 3

// worksOnReusedSessions is false if a new worker's first call fails only on the backend of a crashed worker, as with require_auth.
func (g *Campaign) worksOnReusedSessions(ctx context.Context) bool {
	if g.Target.Upstream == "" {
		return true
	}
	b := g.newSandbox()
	b.ReusesSessions = true
	defer b.Close(context.WithoutCancel(ctx)) // the plans meet the same errors
	_, err := probe.OpenFirst(ctx, b)
	for workers := 1; err == nil; workers++ {
		err = b.Ping(ctx, 1)
		if err != nil || workers == workersUntilReuse {
			break
		}
		if b.Crash(1) != nil {
			break
		}
		_, err = b.OpenCold(ctx, b.Observer())
	}
	if err == nil || !b.ReusedSessions() {
		return true
	}
	g.gaps = append(g.gaps, "reused Postgres backends: a call failed there, so each worker got new ones")
	return false
}

func (g *Campaign) runFromStart(ctx context.Context, reuseSessions bool) (*Totals, error) {
	clear(g.plans)
	clear(g.chaosPlans)
	g.extraPlans = map[plan.FaultClass]int{}
	g.reusesSessions = reuseSessions
	defer func() { g.reusesSessions = false }()
	total := newTotals()
	if err := g.observeRiskyCalls(ctx); err != nil {
		return total, err
	}
	return total, g.runAll(ctx, total)
}

// confirmOnFreshSessions returns the totals that count. If the failed plan passes on new backends, the whole run is
// repeated on them, because the violation may need earlier plans or a rare order.
func (g *Campaign) confirmOnFreshSessions(ctx context.Context, total *Totals) (*Totals, error) {
	f := total.failure
	violatedOnReused := f != nil && f.Judgement.Verdict == checker.Violated && f.Result.ReusedSessions
	if !violatedOnReused || g.spoiled {
		return total, nil
	}
	confirmed, err := g.failAgain(ctx, f)
	if confirmed != nil {
		total.failure = confirmed
		return total, nil
	}
	if err == nil {
		total, err = g.runFromStart(ctx, false)
	}
	if err == nil && (total.failure != nil || g.blamesReuse(ctx, f)) {
		return total, nil
	}
	f.Judgement.Limit = "a plan violated " + string(f.Judgement.Reason.Invariant) + " on reused Postgres backends, and has not failed " +
		"on new ones; it may be a rare race: read its history, and replay it with a large EFFECTONCE_PLANS"
	f.Judgement.Verdict = checker.Undecided
	f.Judgement.Reason = nil
	total.failure = f
	return total, err
}

// failAgain returns nil if the plan violates nothing on new backends.
func (g *Campaign) failAgain(ctx context.Context, f *diagnose.Failure) (_ *diagnose.Failure, err error) {
	b := g.newSandbox()
	defer func() { err = errors.Join(err, b.Close(context.WithoutCancel(ctx))) }()
	until := time.Now().Add(config.DefaultBudget)
	runs := replaysConcurrent
	if f.Plan.Tier == plan.Stepped {
		runs = replaysStepped
	}
	for ; runs > 0 && time.Now().Before(until); runs-- {
		b.Discard()
		r, j, err := runAndJudge(ctx, b, f.Plan, f.Plan.OneLine, &checker.Judge{ByKey: f.Plan.Tier == plan.Chaos})
		if err != nil {
			return nil, err
		}
		if j.Verdict == checker.Violated {
			r.History.Seed = g.Config.Seed
			return &diagnose.Failure{Number: f.Number, Plan: f.Plan, Result: r, Judgement: j}, nil
		}
	}
	return nil, nil
}

// blamesReuse reports whether the store cannot work on reused backends, after the run has passed on new ones. A rare bug could
// also cause that difference. So a stepped plan has to fail in each of several runs on reused backends.
func (g *Campaign) blamesReuse(ctx context.Context, f *diagnose.Failure) bool {
	for range replaysStepped {
		again, _ := g.runFromStart(ctx, true)
		if other := again.failure; other == nil || other.Plan.Tier != plan.Stepped || other.Judgement.Verdict != checker.Violated {
			return false
		}
	}
	g.gaps = append(g.gaps, "reused Postgres backends: a plan violated "+string(f.Judgement.Reason.Invariant)+
		" there and passes on new ones, so the run was repeated on new ones")
	return true
}
