package campaign

import (
	"context"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/reuse"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Plans run on reused Postgres backends, which differ from new ones in a few ways (see proxy.SessionPool). So only a
// violation on new backends is reported as one.

// tryReusedSessions finds out whether a new worker's first call fails only on the backend of a crashed worker, as with require_auth.
func (g *Campaign) tryReusedSessions(ctx context.Context) {
	if g.Target.Upstream == "" {
		return
	}
	b := g.newSandbox()
	b.ReusesSessions = true
	defer b.Close(ctx) // the plans meet the same errors
	open := probe.OpenFirst
	result := reuse.Check(func(bool) reuse.Trial {
		_, err := open(ctx, b)
		if err == nil {
			err = b.Ping(ctx, 1)
		}
		open = replaceFirst
		return reuse.Trial{Failed: err != nil, Reused: b.ReusedSessions()}
	})
	if result == reuse.Differs {
		g.needsFreshSessions = true
		g.gaps = append(g.gaps, "reused Postgres backends: a call failed there, so each worker got new ones")
	}
}

// replaceFirst crashes the first worker, and opens another one in its place.
func replaceFirst(ctx context.Context, b *sandbox.Sandbox) (*worker.Handle, error) {
	if err := b.Crash(1); err != nil {
		return nil, err
	}
	return b.OpenCold(ctx, b.Observer())
}

// confirmOnFreshSessions returns the totals that count. If the failed plan passes on new backends, the whole run is
// repeated on them, because the violation may need earlier plans or a rare order.
func (g *Campaign) confirmOnFreshSessions(ctx context.Context, total *Totals) (*Totals, error) {
	f := total.failure
	violatedOnReused := f != nil && f.Violated() && f.Result.ReusedSessions
	if !violatedOnReused || g.spoiled {
		return total, nil
	}
	again, replays, err := g.repeat(ctx, f.Plan, 0, confirmTimeout)
	if replays.Failed > 0 {
		total.failure = again
		return total, nil
	}
	if err == nil {
		total, err = g.runPhases(ctx, false)
	}
	if err == nil && total.failure != nil {
		return total, nil
	}
	if err == nil && g.blamesReuse(ctx) {
		total.addGaps("reused Postgres backends: a plan violated " + string(f.Judgement.Reason.Invariant) +
			" there and passes on new ones, so the run was repeated on new ones")
		return total, nil
	}
	if doubt := doubtAboutError(f); doubt != "" {
		total.failure = f.InDoubt(doubt)
		return total, err
	}
	total.failure = f.InDoubt("a plan violated " + string(f.Judgement.Reason.Invariant) + " on reused Postgres backends, and has not failed " +
		"on new ones; it may be a rare race: read its history, and replay it with a large EFFECTONCE_PLANS")
	total.failure.Judgement.Verdict = checker.Undecided
	return total, err
}

// blamesReuse reports whether the store cannot work on reused backends, after the run has passed on new ones. A rare bug could
// also cause that difference. So a stepped plan has to fail in each of several runs on reused backends.
func (g *Campaign) blamesReuse(ctx context.Context) bool {
	for range replaysStepped {
		again, _ := g.runPhases(ctx, true)
		if other := again.failure; other == nil || other.Plan.Tier != plan.Stepped || !other.Violated() {
			return false
		}
	}
	return true
}
