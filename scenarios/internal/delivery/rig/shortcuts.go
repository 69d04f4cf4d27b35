package rig

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// shortcuts is the set that a test may take. It only shrinks.
type shortcuts struct {
	forbidden    atomic.Uint32
	usesPostgres atomic.Bool
	noticesReuse atomic.Bool
	statements   sync.Map // that were searched for that
}

// Allowed returns the shortcuts that no plan has spoken against.
func (s *shortcuts) Allowed() playscenes.Shortcuts { return ^playscenes.Shortcuts(s.forbidden.Load()) }

// Forbid implements [playscenes.Player].
func (s *shortcuts) Forbid(some playscenes.Shortcuts) { s.forbidden.Or(uint32(some)) }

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

// TryReuse plays an undisturbed plan until it has run on reused backends. It forbids them if anything goes wrong, as for a client
// that cannot log in to one. It returns a violation that has another cause.
func (r *Rig) TryReuse(ctx context.Context, t *playscenes.Series) (failed *playscenes.Outcome, err error) {
	const rounds = 3 // the pool has to recognise the server, and to get a backend
	t.Optional |= playscenes.ReusedBackends
	for n := 0; n < rounds && r.usesPostgres.Load() && !r.MayNoticeReuse(); n++ {
		o, err := t.PlayAlone(ctx, t.FirstScenes()[0], playscenes.ReusedBackends)
		if err != nil || o.Violated() || slices.ContainsFunc(o.Log.Events, isErrorOfProgram) {
			r.Forbid(playscenes.ReusedBackends)
			r.Observe("each worker got new Postgres backends, which is slower, because a plan went wrong when the kit tried reused ones")
			if err == nil && o.Violated() {
				return t.Confirm(ctx, o)
			}
			break
		}
		if o.Shortcuts.Has(playscenes.ReusedBackends) {
			return nil, nil
		}
	}
	r.Forbid(playscenes.ReusedBackends)
	return nil, ctx.Err()
}

func isErrorOfProgram(e model.DeliveryEvent) bool {
	return e.What == model.LoopReturned && e.Detail != ""
}
