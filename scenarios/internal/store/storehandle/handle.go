package storehandle

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
	"github.com/effectonce/effectonce/scenarios/internal/store/storeprobe"
)

// NamespaceState is what the workers of one namespace share.
type NamespaceState struct {
	Ledger    storefuncs.Ledger
	claims    sync.Map // of heldClaim, by token; a claim has any type, but a model.Record only carries a token
	lastToken atomic.Int64
	latest    sync.Map // has the token of each key's last claim
	calls     sync.Map // of *atomic.Int64, by key; counts the calls for distinctTime
}

// distinctTime adds a microsecond for each earlier call on a message. A plan's clock stands still between calls and a real one does
// not, so a store may use the time as its token. The sum stays well within the precision that is judged.
func (s *NamespaceState) distinctTime(key model.Key, now time.Time) time.Time {
	calls, known := s.calls.Load(key)
	if !known {
		calls, _ = s.calls.LoadOrStore(key, new(atomic.Int64))
	}
	earlier := time.Duration(calls.(*atomic.Int64).Add(1) - 1)
	return now.Add(min(earlier*time.Microsecond, storefuncs.UsualPrecision/4))
}

type heldClaim struct {
	key   model.Key
	claim any
}

// keep returns the token under which a claim is found again. If the store has returned the same claim for the key before, the token
// says so, because that explains why the store takes a stale claim for a live one.
func (s *NamespaceState) keep(c heldClaim) string {
	token := "c" + strconv.FormatInt(s.lastToken.Add(1), 10)
	earlierToken, _ := s.latest.Load(c.key)
	earlier, hasEarlier := s.claims.Load(earlierToken)
	if hasEarlier && reflect.ValueOf(c.claim).Comparable() && earlier.(heldClaim).claim == c.claim {
		token += storefuncs.SameClaim
	}
	s.claims.Store(token, c)
	s.latest.Store(c.key, token)
	return token
}

// handle is one worker's store behind the interfaces of the model. Probed tells the kit which of them to call.
type handle struct {
	functions *storefuncs.Functions
	observed  *storeprobe.Observed
	state     *NamespaceState
	prefix    string // of each consumer
	shared    bool   // with the other workers, so that Close leaves it open
}

// Probed returns the functions as the test has written them, and what the probes have seen of them.
func (h *handle) Probed() (*storefuncs.Functions, *storeprobe.Observed) {
	return h.functions, h.observed
}

// CommitByKey is Complete with an effect, which cannot fail.
func (h *handle) CommitByKey(ctx context.Context, consumer, id string, now time.Time, e model.Effect) error {
	c := h.newCall(ctx, consumer, id, now)
	applied := model.Applied{Consumer: consumer, MessageID: id, Effect: e}
	c.Effect = &storefuncs.OfferedEffect{Ledger: &h.state.Ledger, Effect: applied}
	return h.functions.CompleteByKey(ctx, c)
}

type extraArgumentsKey struct{}

// Carrying returns the context for a call with these arguments.
func (h *handle) Carrying(ctx context.Context, otherPayload bool, result []byte) context.Context {
	return context.WithValue(ctx, extraArgumentsKey{}, storefuncs.ExtraArguments{OtherPayload: otherPayload, Result: result})
}

// Handle claims a message. Then it completes it with the result, releases it, or leaves it claimed. It returns the answer of the
// claim. It keeps no claim in the namespace's state, because a flood calls it a million times.
func (h *handle) Handle(ctx context.Context, key model.Key, now time.Time, lease time.Duration, result []byte, then model.Kind) (model.Record, bool, error) {
	c := storefuncs.Call{Consumer: h.prefix + key.Consumer, ID: h.observed.Padding + key.ID, Now: now, Lease: lease, Effect: storefuncs.NoEffect{}}
	c.Result = result
	claim, r, granted, err := h.claim(ctx, c)
	switch {
	case !granted:
		return r, false, err
	case then == model.Release:
		return r, true, h.functions.Release(ctx, c, claim, 0)
	case then == model.Complete:
		return r, true, h.functions.Finish(ctx, c, claim)
	}
	return r, true, nil
}

// timeMayBeToken reports whether the store returns claims, goes by Call.Now, and is judged with enough slack for distinctTime.
func (h *handle) timeMayBeToken() bool {
	return h.functions.Kind == storefuncs.KindByClaim && h.observed.Facts.Clock == model.CallerClock && h.observed.Facts.ClockError >= storefuncs.UsualPrecision
}

func (h *handle) newCall(ctx context.Context, consumer, id string, now time.Time) storefuncs.Call {
	if h.observed.PassesRealTime {
		now = time.Now()
	} else if h.timeMayBeToken() {
		now = h.state.distinctTime(model.Key{Consumer: consumer, ID: id}, now)
	}
	c := storefuncs.Call{Consumer: h.prefix + consumer, ID: h.observed.Padding + id, Now: now, Lease: h.functions.Lease, Effect: storefuncs.NoEffect{}}
	c.ExtraArguments, _ = ctx.Value(extraArgumentsKey{}).(storefuncs.ExtraArguments)
	return c
}

func (h *handle) withEffect(ctx context.Context, c storefuncs.Call, consumer string, e model.Effect) storefuncs.Call {
	applied := model.Applied{Consumer: consumer, MessageID: c.ID[len(h.observed.Padding):], Effect: e}
	effect := &storefuncs.OfferedEffect{Ledger: &h.state.Ledger, Effect: applied}
	if h.observed.Infallible == "" {
		effect.Failure = func() error { return e.Err(ctx) }
	}
	c.Effect = effect
	return c
}

// withHeldClaim calls do with the claim that the store's Begin returned for this message. If there is none, it returns
// [model.ErrFenced] and leaves the store alone.
func (h *handle) withHeldClaim(consumer, id string, r model.Record, do func(claim any) error) error {
	if h.functions.Kind != storefuncs.KindByClaim {
		return do(nil)
	}
	found, _ := h.state.claims.Load(r.Token)
	held, ok := found.(heldClaim)
	if ok && held.key == (model.Key{Consumer: consumer, ID: id}) {
		return do(held.claim)
	}
	return fmt.Errorf("adapters: Begin has not granted this claim: %w", model.ErrFenced)
}

func (h *handle) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	c := h.newCall(ctx, consumer, id, now)
	c.Lease = cmp.Or(c.Lease, lease)
	claim, r, granted, err := h.claim(ctx, c)
	if granted && h.functions.Kind == storefuncs.KindByClaim {
		key := model.Key{Consumer: consumer, ID: id}
		r.Token = h.state.keep(heldClaim{key: key, claim: claim})
	}
	return r, granted, err
}

func (h *handle) claim(ctx context.Context, c storefuncs.Call) (any, model.Record, bool, error) {
	if h.observed.KeepsResults {
		c.Replayed = new(storefuncs.Replayed)
	}
	claim, granted, state, err := h.functions.CallBegin(ctx, c)
	r := model.Record{State: state}
	if h.observed.KeepsResults && !granted && err == nil {
		r = h.refusal(state, c.Replayed)
	}
	return claim, r, granted, err
}

// refusal returns the record for a refused Begin of a store that keeps results. If the store does not say why it refused,
// a call of Call.Replay means DONE. A JSON result is compacted, because its spaces may differ.
func (h *handle) refusal(state model.State, found *storefuncs.Replayed) model.Record {
	meansHeld := h.observed.ReplaysIfHeld && len(found.Result) == 0
	switch {
	case state == model.Absent && found.IsSet && !meansHeld:
		state = model.Done
	case state == model.Absent, state == model.Processing:
		return model.Record{State: model.Processing}
	}
	var compact bytes.Buffer
	if json.Compact(&compact, found.Result) != nil {
		return model.Record{State: state, Result: found.Result}
	}
	return model.Record{State: state, Result: compact.Bytes()}
}

func (h *handle) ApplyOnce(ctx context.Context, consumer, id string, now time.Time, e model.Effect) (bool, error) {
	c := h.newCall(ctx, consumer, id, now)
	c = h.withEffect(ctx, c, consumer, e)
	_, applied, _, err := h.functions.CallBegin(ctx, c)
	return applied, err
}

func (h *handle) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	return h.functions.CompleteByKey(ctx, h.newCall(ctx, consumer, id, now))
}

func (h *handle) CompleteClaim(ctx context.Context, consumer, id string, r model.Record, now time.Time) error {
	return h.withHeldClaim(consumer, id, r, func(claim any) error {
		return h.functions.Complete(ctx, h.newCall(ctx, consumer, id, now), claim)
	})
}

func (h *handle) CommitEffect(ctx context.Context, consumer, id string, r model.Record, now time.Time, e model.Effect) error {
	return h.withHeldClaim(consumer, id, r, func(claim any) error {
		c := h.newCall(ctx, consumer, id, now)
		c = h.withEffect(ctx, c, consumer, e)
		return h.functions.Complete(ctx, c, claim)
	})
}

func (h *handle) Release(ctx context.Context, consumer, id string, r model.Record, now, visibleAt time.Time, _ string) error {
	return h.withHeldClaim(consumer, id, r, func(claim any) error {
		delay := max(visibleAt.Sub(now), 0)
		return h.functions.Release(ctx, h.newCall(ctx, consumer, id, now), claim, delay)
	})
}

func (h *handle) Extend(ctx context.Context, consumer, id string, r model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	c := h.newCall(ctx, consumer, id, now)
	c.Lease = cmp.Or(c.Lease, lease)
	return model.Record{}, h.withHeldClaim(consumer, id, r, func(claim any) error { return h.functions.Extend(ctx, c, claim) })
}

func (h *handle) Prune(ctx context.Context, before time.Time) (int, error) {
	return h.functions.Prune(ctx, before)
}

func (h *handle) Close() {
	if !h.shared {
		h.functions.CloseStore()
	}
}
