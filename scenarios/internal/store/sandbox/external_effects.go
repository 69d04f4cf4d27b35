package sandbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// external is where effects go that the store does not commit itself.
type external struct {
	effects model.ExternalSystem // nil: not opened in this namespace
	ledger  *ledger              // the same, if the harness has no place for them
}

func (e *external) close() {
	worker.CloseValue(e.effects)
	*e = external{}
}

// OpenExternal opens the place for external effects, once for each namespace.
func (b *Sandbox) OpenExternal(ctx context.Context) error {
	e := &b.external
	if e.effects != nil {
		return nil
	}
	if b.Target.ExternalSystem == nil {
		e.ledger = newLedger()
		e.effects = e.ledger
		return nil
	}
	err := b.CallHarness(ctx, func(ctx context.Context) (err error) {
		e.effects, err = b.Target.ExternalSystem(ctx, b.namespace.name)
		return err
	})
	if err == nil && e.effects == nil {
		err = errors.New("neither a value nor an error was returned")
	}
	if err != nil {
		return fmt.Errorf("scenarios: %s: open the place for external effects: %w", b.Target.Name, err)
	}
	return nil
}

// ExternalIsLocal reports whether external effects go to a ledger in this process. Nothing is in flight there after a
// call has returned.
func (b *Sandbox) ExternalIsLocal() bool { return b.external.ledger != nil }

var errConnection = errors.New("the connection to the external system broke")

// ApplyExternal requests an external effect over a connection that may lose the request or the reply, and fills in the
// answer.
func (b *Sandbox) ApplyExternal(ctx context.Context, lost plan.Fault, o *history.Operation, token uint64) error {
	ctx, cancel := context.WithTimeout(ctx, timeout.OfCall)
	defer cancel()
	var err error
	if lost == plan.EffectRequestLost {
		err = model.NoEffect(errConnection)
	} else {
		o.Answer.Yes, err = b.external.effects.Apply(ctx, o.Key.Consumer, o.Key.ID, o.Guard, token, o.Effect)
	}
	if err == nil && lost == plan.EffectReplyLost {
		err = errConnection
	}
	if err != nil {
		o.Answer = history.Answer{Outcome: model.OutcomeOf(err), Error: secrets.Hide(err.Error()), Refusal: worker.RefusalOf(err)}
		return err
	}
	o.Answer.Outcome = model.OK
	return nil
}

// ReadEffects returns all effects that are found in this namespace.
func (b *Sandbox) ReadEffects(ctx context.Context) (found []model.Applied, err error) {
	if b.Target.Effects != nil {
		err = b.CallHarness(ctx, func(ctx context.Context) (err error) {
			found, err = b.Target.Effects(ctx, b.namespace.name)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("scenarios: %s: read the effects: %w", b.Target.Name, err)
		}
	}
	if b.external.ledger != nil {
		found = append(found, b.external.ledger.effects()...)
	}
	return found, nil
}

// CountsEffects reports whether effects can be read at all.
func (b *Sandbox) CountsEffects() bool { return b.Target.Effects != nil || b.external.ledger != nil }

// Reverser takes external effects back; nil: the harness cannot.
func (b *Sandbox) Reverser() model.Reverser {
	r, _ := b.external.effects.(model.Reverser)
	return r
}

// ledger holds external effects in this process, for a harness without a place for them. It outlives every worker.
type ledger struct {
	mu      sync.Mutex
	rows    []model.Applied
	applied map[guarded]bool
	tokens  map[model.Key]uint64
}

// guarded identifies a message under one guard.
type guarded struct {
	guard model.Guard
	key   model.Key
}

func newLedger() *ledger { return &ledger{applied: map[guarded]bool{}, tokens: map[model.Key]uint64{}} }

// Apply implements model.Outside.
func (l *ledger) Apply(_ context.Context, consumer, id string, guard model.Guard, token uint64, e model.Effect) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := model.Key{Consumer: consumer, ID: id}
	switch guard {
	case model.Unguarded:
	case model.UniqueKey, model.ForwardOnly, model.IdempotencyKey:
		if l.applied[guarded{guard, key}] {
			return false, nil
		}
		l.applied[guarded{guard, key}] = true
	case model.FencingToken:
		if token < l.tokens[key] {
			return false, nil
		}
		l.tokens[key] = token
	default:
		panic("sandbox: unknown guard " + string(guard))
	}
	l.rows = append(l.rows, model.Applied{Consumer: consumer, MessageID: id, Effect: e})
	return true, nil
}

// Reverse implements model.Reverser.
func (l *ledger) Reverse(_ context.Context, consumer, id string, e model.Effect) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	reversal := model.Applied{Consumer: consumer, MessageID: id, Effect: e}
	reversal.Effect.ID, reversal.Effect.Amount = model.ReversalOf(e.ID), -e.Amount
	if slices.Contains(l.rows, reversal) {
		return nil
	}
	if !slices.ContainsFunc(l.rows, func(a model.Applied) bool { return a.Effect.ID == e.ID }) {
		return fmt.Errorf("sandbox: reverse %q: no such effect", e.ID)
	}
	l.rows = append(l.rows, reversal)
	return nil
}

func (l *ledger) effects() []model.Applied {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.rows)
}

var (
	_ model.ExternalSystem = (*ledger)(nil)
	_ model.Reverser       = (*ledger)(nil)
)
