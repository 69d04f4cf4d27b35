package rig

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/reuse"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// shortcuts is the set that a test may take.
type shortcuts struct {
	forbidden    atomic.Uint32
	usesPostgres atomic.Bool
	noticesReuse atomic.Bool
	statements   sync.Map // the texts that noteRequest has already examined
}

// Allowed returns the shortcuts that no plan has spoken against.
func (s *shortcuts) Allowed() playscenes.Shortcuts { return ^playscenes.Shortcuts(s.forbidden.Load()) }

// Forbid implements [playscenes.Player].
func (s *shortcuts) Forbid(forbidden playscenes.Shortcuts) { s.forbidden.Or(uint32(forbidden)) }

// Allow takes [shortcuts.Forbid] back.
func (s *shortcuts) Allow(allowed playscenes.Shortcuts) { s.forbidden.And(^uint32(allowed)) }

// MayNoticeReuse reports whether the code has named what a reused backend keeps: its pid, or a custom setting.
func (s *shortcuts) MayNoticeReuse() bool { return s.noticesReuse.Load() }

// UsesPostgres reports whether the code has sent a request to Postgres.
func (s *shortcuts) UsesPostgres() bool { return s.usesPostgres.Load() }

func (s *shortcuts) noteRequest(r *proxy.Request) {
	if r.Protocol != proxy.Postgres {
		return
	}
	s.usesPostgres.Store(true)
	if _, isKnown := s.statements.LoadOrStore(r.Text, true); !isKnown && statement.NamesBackend(r.Text) {
		s.noticesReuse.Store(true)
	}
}

// ReuseBackends lets the programs of a plan take the Postgres backends of earlier ones, if that is allowed.
func (r *Run) ReuseBackends(allowed playscenes.Shortcuts) {
	if allowed.Has(playscenes.ReusedBackends) && !r.rig.MayNoticeReuse() {
		r.Pool = r.Lane.Pool
	}
}

// TryReuse checks reused backends with the undisturbed scene of a loop or a relay, and forbids them unless they work. It returns
// a violation that has another cause.
func (r *Rig) TryReuse(ctx context.Context, series *playscenes.Series) (*playscenes.Outcome, error) {
	series.Optional |= playscenes.ReusedBackends
	var violation *playscenes.Outcome
	result := reuse.Check(func(bool) reuse.Trial {
		if !r.UsesPostgres() || r.MayNoticeReuse() {
			return reuse.Trial{NeedsNoPool: true}
		}
		o, err := series.PlayAlone(ctx, series.FirstScenes()[0], playscenes.ReusedBackends)
		if err == nil && o.Violated() {
			violation = o
		}
		if err != nil || o.Violated() || slices.ContainsFunc(o.Log.Events, isErrorOfProgram) {
			return reuse.Trial{Failed: true, Reused: true} // a client that cannot log in may leave no log
		}
		return reuse.Trial{Reused: o.Shortcuts.Has(playscenes.ReusedBackends)}
	})
	if result == reuse.Works {
		return nil, nil
	}
	r.Forbid(playscenes.ReusedBackends)
	if result == reuse.Differs {
		r.Observe("each worker got new Postgres backends, which is slower, because a plan went wrong when the kit tried reused ones")
	}
	if violation != nil {
		return series.Confirm(ctx, violation)
	}
	return nil, ctx.Err()
}

func isErrorOfProgram(e deliverylog.Event) bool {
	return e.What == deliverylog.LoopReturned && e.Detail != ""
}
