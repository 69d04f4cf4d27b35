package adapters

import (
	"context"
	"errors"
	"fmt"
)

// Handler is a team's own message handler: the function that its consume loop calls for each delivery. A nil error
// acknowledges the message. After an error the broker delivers it again.
//
// The kit reads the effects from your own data, see scenarios.Database.Watch. Or call [Message.ApplyTx] or [Message.Apply] where the
// handler would book the payment or write the order.
type Handler func(ctx context.Context, m Message) error

// Message is one delivery of a message to a [Handler].
type Message struct {
	// ID identifies the message, and is the same in each delivery. It is a UUID unless the test has the option IDs.
	ID string
	// Event is the $1 of queries. It differs from ID in a second message about one business event, with the option ResendsEvents. With
	// the option Events it is the id of the thing that all of them are about, such as an order.
	Event string
	Kind  string // with the option Events: which of them this is
	Body  []byte // JSON, unless the test has the option Body. Another message may have the same body.

	effects EffectCounter
}

// EffectCounter is where the kit counts the effects of one delivery. Users of the kit need [Message] only.
type EffectCounter interface {
	// Apply makes the effect outside the handler's database.
	Apply(ctx context.Context) error
	// ApplyTx calls insert with the statement that writes the effect.
	ApplyTx(ctx context.Context, insert func(statement string) error) error
	// Statement is the statement that writes the effect.
	Statement() string
	// PutAside notes that the handler has moved the message to a dead-letter table or topic.
	PutAside()
}

// NewMessage makes a message whose effects are counted by e. The kit calls it, and so can a unit test of a handler.
func NewMessage(id string, body []byte, e EffectCounter) Message {
	return Message{ID: id, Event: id, Body: body, effects: e}
}

// Named returns the message for one of several effects: m.Named("mail to the buyer").Apply(ctx). Each must happen once.
func (m Message) Named(effect string) Message { return m.with(effect, "") }

// WithKey returns the message for an effect at a provider that honours idempotency keys: m.WithKey(key).Apply(ctx). A repeat with
// the same key does nothing. A repeat with another key is DOUBLED, even after a crash.
func (m Message) WithKey(key string) Message { return m.with("", key) }

func (m Message) with(name, key string) Message {
	if e, ok := m.effects.(interface {
		With(name, key string) EffectCounter
	}); ok {
		m.effects = e.With(name, key)
	}
	return m
}

var errNoEffects = errors.New("adapters: this message was not made by the kit, so its effect cannot be counted")

// Apply makes the business effect outside the handler's database, such as an HTTP request or an e-mail. It is counted at
// once. Like such a call, it may return an error although the effect has happened.
func (m Message) Apply(ctx context.Context) error {
	if m.effects == nil {
		return errNoEffects
	}
	return m.effects.Apply(ctx)
}

// ApplyTx makes the business effect in the handler's own transaction: it inserts one row, which counts once the
// transaction has committed. tx is a transaction of database/sql, pgx or gorm, or of anything else with such an Exec or
// ExecContext method. For other databases see [Message.SQL].
func (m Message) ApplyTx(ctx context.Context, tx any) error {
	if m.effects == nil {
		return errNoEffects
	}
	exec, err := execOf(tx)
	if err != nil {
		return fmt.Errorf("adapters: ApplyTx: %w", err)
	}
	return m.effects.ApplyTx(ctx, func(statement string) error { return exec(ctx, statement) })
}

// SQL is the business effect as one statement without arguments. Execute it in the handler's own transaction if ApplyTx
// does not know the type of the transaction. The kit cannot stop a delivery right before such an effect.
func (m Message) SQL() string {
	if m.effects == nil {
		return ""
	}
	return m.effects.Statement()
}

// PutAside says that the handler gives up on this message and has moved it to a dead-letter table or topic. Call it there.
// The message then needs no effect.
func (m Message) PutAside() {
	if m.effects != nil {
		m.effects.PutAside()
	}
}
