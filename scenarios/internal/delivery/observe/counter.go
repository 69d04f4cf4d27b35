package observe

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Counter counts the effects that one delivery announces or sends. It implements [adapters.EffectCounter].
type Counter struct {
	Harness          *adapters.Harness
	Namespace, Event string
	Delivery         int
	Message          int          // its number; 0: the caller asks [Request.WasDroppedFor] itself
	Keys             *Keys        // of the plan
	Names            *Names       // of the test
	Called           *atomic.Bool // set by each call

	Log func(instance.Event)
	// At gives the executor the point before and after each effect, usually for [instance.Call.At].
	At func(context.Context, *instance.Stop) error

	name, key string
	call      callsite.Sent // that makes the effect in progress
}

func (c Counter) log(what deliverylog.Step, detail string) {
	c.Log(instance.Event{At: time.Now(), What: what, Detail: detail, Sent: c.call})
}

// With implements [adapters.Message.Named] and [adapters.Message.WithKey].
func (c Counter) With(name, key string) adapters.EffectCounter {
	c.name, c.key = c.name+name, c.key+key
	return c
}

// Apply implements [adapters.EffectCounter]. It stands for a call to another system, so it can fail after the effect has happened.
func (c Counter) Apply(ctx context.Context) error {
	name := c.Names.Of(c.name)
	err := c.around(ctx, instance.Stop{Name: name, External: true}, func(before *instance.Stop) error {
		c.call = before.Sent()
		c.execute(&Request{Effect: name, Key: c.key, Execute: func() *Answer { return &Answer{} }})
		if before.Fault == plan.EffectReplyLost {
			return errReplyLost
		}
		return nil
	})
	if errors.Is(err, errReplyLost) {
		c.log(deliverylog.LostReply, deliverylog.ResponseOfEffect)
	}
	return err
}

// ApplyTx implements [adapters.EffectCounter].
func (c Counter) ApplyTx(ctx context.Context, insert func(string) error) error {
	statement := c.Statement()
	if statement == "" {
		return errors.New("scenarios: ApplyTx: this harness has no database, so no transaction can hold the effect; use Apply")
	}
	name := c.Names.Of(c.name)
	return c.around(ctx, instance.Stop{Name: name}, func(*instance.Stop) error {
		err := insert(statement)
		if err == nil {
			c.log(deliverylog.EffectWritten, name)
		}
		return err
	})
}

// around makes an effect between its two points. The effect gets the first one, which has its fault and its callers.
func (c Counter) around(ctx context.Context, at instance.Stop, effect func(before *instance.Stop) error) error {
	c.Called.Store(true)
	if err := ctx.Err(); err != nil {
		return err
	}
	before, after := at, at
	before.Point, after.Point = plan.BeforeEffect, plan.AfterEffect
	if err := c.At(ctx, &before); err != nil {
		return err
	}
	if err := effect(&before); err != nil {
		return err
	}
	err := c.At(ctx, &after)
	switch {
	case err != nil || !after.LosesReply:
		return err
	case at.Remote:
		return errReplyLost
	case ctx.Err() != nil: // otherwise the code has shielded its effect from the end of the context
		return fmt.Errorf("%w: %w", errReplyLost, ctx.Err())
	}
	return nil
}

// Statement implements [adapters.EffectCounter]. The name is in hex, so that it stays text in every SQL dialect.
func (c Counter) Statement() string {
	c.Called.Store(true)
	if c.Harness.EffectStatement == nil {
		return ""
	}
	effectID := strings.TrimSpace(fmt.Sprintf("delivery %d %x", c.Delivery, c.Names.Of(c.name)))
	return c.Harness.EffectStatement(c.Namespace, RowID(c.Event), effectID)
}

// RowID is how the kit's table of effects names an event. An id of the team may hold any character.
func RowID(event string) string {
	if uuids.FindString(event) == event {
		return event
	}
	return fmt.Sprintf("%x", plan.HashText(0, event))
}

// PutAside implements [adapters.EffectCounter].
func (c Counter) PutAside() {
	c.Called.Store(true)
	c.log(deliverylog.MessageAside, "")
}

// Row is an effect that a delivery has committed through [Counter.Statement].
type Row struct {
	Delivery int
	Name     string
}

// Committed reads the kit's table of effects, by [RowID].
func Committed(ctx context.Context, h *adapters.Harness, namespace string) (map[string][]Row, error) {
	if h.Effects == nil {
		return nil, nil
	}
	found := map[string][]Row{}
	err := timeout.Call(ctx, func(ctx context.Context) error {
		rows, err := h.Effects(ctx, namespace)
		for _, row := range rows {
			var delivery int
			var inHex string
			if n, _ := fmt.Sscanf(row.Effect.ID, "delivery %d %s", &delivery, &inHex); n > 0 { // else no delivery has written it
				name, _ := hex.DecodeString(inHex)
				found[row.MessageID] = append(found[row.MessageID], Row{delivery, string(name)})
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("scenarios: %s: read the effects: %w", h.Name, err)
	}
	return found, nil
}
