package adapters

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
)

// space is what the workers of one namespace share.
type space struct {
	ledger ledger
	claims sync.Map // of heldClaim, by token; a record of the model can only carry a text
	tokens atomic.Int64
	calls  sync.Map // of *atomic.Int64, by key
}

// distinct adds a microsecond for each earlier call on a message. A plan's clock stands still between calls and a real one does
// not, so a store may use the time as its token. The sum stays well within the precision that is judged.
func (s *space) distinct(key model.Key, now time.Time) time.Time {
	calls, known := s.calls.Load(key)
	if !known {
		calls, _ = s.calls.LoadOrStore(key, new(atomic.Int64))
	}
	earlier := time.Duration(calls.(*atomic.Int64).Add(1) - 1)
	return now.Add(min(earlier*time.Microsecond, usualPrecision/4))
}

type heldClaim struct {
	key   model.Key
	claim any
}

// keep returns the token under which a claim is found again.
func (s *space) keep(c heldClaim) string {
	token := "c" + strconv.FormatInt(s.tokens.Add(1), 10)
	s.claims.Store(token, c)
	return token
}

// handle is one worker's [Store] behind the interfaces of the model. PluggedFunctions tells the kit which of them to call.
type handle struct {
	*functions
	*observed
	space  *space
	prefix string // of each consumer
	shared bool   // with the other workers, so that Close leaves it open
}

// PluggedFunctions returns the operations that the store has, its fixed lease, what a pass does not check, and what
// keeps growing.
func (h *handle) PluggedFunctions() (has []model.Kind, lease time.Duration, gaps []string, grows string) {
	for kind, is := range map[model.Kind]bool{
		model.Complete: h.completeByKey != nil, model.CompleteClaim: h.complete != nil, model.CommitEffect: h.commits,
		model.Release: h.release != nil, model.Extend: h.extend != nil, model.Prune: h.prune != nil,
	} {
		if is {
			has = append(has, kind)
		}
	}
	return has, h.lease, h.gaps, h.grows
}

// Ages reports whether plans make the data older instead of waiting.
func (h *handle) Ages() bool { return h.ages }

// Infallible says why plans cannot let the effect fail. It is empty if they can.
func (h *handle) Infallible() string { return h.infallible }

func (h *handle) call(consumer, id string, now time.Time) Call {
	if h.passesRealTime {
		now = time.Now()
	} else if h.keepsClaims && h.facts.Clock == model.CallerClock && h.facts.ClockError >= usualPrecision {
		now = h.space.distinct(model.Key{Consumer: consumer, ID: id}, now)
	}
	return Call{consumer: h.prefix + consumer, id: h.padding + id, now: now, lease: h.lease, effect: Message{effects: noEffect{}}}
}

func (h *handle) withEffect(ctx context.Context, c Call, consumer string, e model.Effect) Call {
	effect := &offeredEffect{ledger: &h.space.ledger, effect: model.Applied{Consumer: consumer, MessageID: c.id[len(h.padding):], Effect: e}}
	if h.infallible == "" {
		effect.failure = func() error { return e.Err(ctx) }
	}
	c.effect.effects = effect
	return c
}

// presenting calls do with the claim that the store's Begin returned for this message. Without one it calls nothing.
func (h *handle) presenting(consumer, id string, r model.Record, do func(claim any) error) error {
	if !h.keepsClaims {
		return do(nil)
	}
	found, _ := h.space.claims.Load(r.Token)
	if held, is := found.(heldClaim); is && held.key == (model.Key{Consumer: consumer, ID: id}) {
		return do(held.claim)
	}
	return fmt.Errorf("adapters: Begin has not granted this claim: %w", model.ErrFenced)
}

func (h *handle) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	c := h.call(consumer, id, now)
	if c.lease == 0 {
		c.lease = lease
	}
	claim, granted, state, err := h.ask(ctx, c)
	r := model.Record{State: state}
	if granted && h.keepsClaims {
		r.Token = h.space.keep(heldClaim{model.Key{Consumer: consumer, ID: id}, claim})
	}
	return r, granted, err
}

func (h *handle) ApplyOnce(ctx context.Context, consumer, id string, now time.Time, e model.Effect) (bool, error) {
	_, applied, _, err := h.ask(ctx, h.withEffect(ctx, h.call(consumer, id, now), consumer, e))
	return applied, err
}

func (h *handle) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	return h.completeByKey(ctx, h.call(consumer, id, now))
}

func (h *handle) CompleteClaim(ctx context.Context, consumer, id string, r model.Record, now time.Time) error {
	return h.presenting(consumer, id, r, func(claim any) error { return h.complete(ctx, h.call(consumer, id, now), claim) })
}

func (h *handle) CommitEffect(ctx context.Context, consumer, id string, r model.Record, now time.Time, e model.Effect) error {
	return h.presenting(consumer, id, r, func(claim any) error {
		return h.complete(ctx, h.withEffect(ctx, h.call(consumer, id, now), consumer, e), claim)
	})
}

func (h *handle) Release(ctx context.Context, consumer, id string, r model.Record, now, visibleAt time.Time, _ string) error {
	return h.presenting(consumer, id, r, func(claim any) error {
		return h.release(ctx, h.call(consumer, id, now), claim, max(visibleAt.Sub(now), 0))
	})
}

func (h *handle) Extend(ctx context.Context, consumer, id string, r model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	c := h.call(consumer, id, now)
	if c.lease == 0 {
		c.lease = lease
	}
	return model.Record{}, h.presenting(consumer, id, r, func(claim any) error { return h.extend(ctx, c, claim) })
}

func (h *handle) Prune(ctx context.Context, before time.Time) (int, error) {
	return h.prune(ctx, before)
}

func (h *handle) Close() {
	if !h.shared {
		h.end()
	}
}

func (f *functions) end() {
	if f.close != nil {
		f.close()
	}
}
