package playscenes

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/effectonce/effectonce/model"
)

// EffectCounter counts the effects of one delivery. It implements [adapters.EffectCounter].
type EffectCounter struct {
	SQL string // the statement that writes the effect; empty: there is no database
	Log func(what model.DeliveryStep, detail string)
	// Around makes the effect, with what the plan has for the places before and after it.
	Around func(ctx context.Context, effect func() error) error
	Called *atomic.Bool // set by each call, see [Series.Called]
}

// Apply implements [adapters.EffectCounter].
func (c *EffectCounter) Apply(ctx context.Context) error {
	c.Called.Store(true)
	return c.Around(ctx, func() error {
		c.Log(model.EffectApplied, "")
		return nil
	})
}

// ApplyTx implements [adapters.EffectCounter].
func (c *EffectCounter) ApplyTx(ctx context.Context, insert func(string) error) error {
	c.Called.Store(true)
	if c.SQL == "" {
		return errors.New("scenarios: ApplyTx: this harness has no database, so no transaction can hold the effect; use Apply")
	}
	return c.Around(ctx, func() error {
		if err := insert(c.SQL); err != nil {
			return err
		}
		c.Log(model.EffectWritten, "")
		return nil
	})
}

// Statement implements [adapters.EffectCounter].
func (c *EffectCounter) Statement() string {
	c.Called.Store(true)
	return c.SQL
}

// PutAside implements [adapters.EffectCounter].
func (c *EffectCounter) PutAside() {
	c.Called.Store(true)
	c.Log(model.MessageAside, "")
}
