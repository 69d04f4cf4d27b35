package looptest

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
)

// This file asks the broker and the database what became of the messages.

// look asks the database and the broker what became of the messages that have no known effect.
func (x *execution) look(ctx context.Context) error {
	for _, read := range []phase{x.readEffects, x.lookEverywhere} {
		if !rig.Locked(&x.Mu, func() bool { return slices.ContainsFunc(x.messages, (*message).isOpen) }) {
			break
		}
		if err := read(ctx); err != nil {
			return err
		}
	}
	return nil
}

// lookEverywhere reads the commits, the other topics and the effects. A loop writes them in the opposite order, so a
// message that the kit finds committed has already left its other traces.
func (x *execution) lookEverywhere(ctx context.Context) error {
	reported, err := x.Broker.Committed(ctx)
	if err != nil {
		return err
	}
	elsewhere, err := x.Broker.Elsewhere(ctx)
	if err != nil {
		return err
	}
	x.Mu.Lock()
	x.reported = reported
	x.elsewhere = slices.Clone(elsewhere)
	for i, record := range elsewhere {
		x.elsewhere[i].IsRead = x.isUnderWay(record)
	}
	for _, m := range x.messages {
		m.isRetried = slices.ContainsFunc(x.elsewhere, m.waitsIn)
	}
	x.Mu.Unlock()
	return x.readEffects(ctx)
}

// readEffects asks the database. A message that has its effect is read again only when no consumer runs.
func (x *execution) readEffects(ctx context.Context) (err error) {
	x.server.RLock()
	defer x.server.RUnlock()
	var rows map[string][]observe.Row
	if x.suite.announcesEffects.Load() {
		rows, err = observe.Committed(ctx, x.suite.Harness, x.Lane.Namespace)
	}
	x.Mu.Lock()
	for _, m := range x.messages {
		m.stored = rows[observe.RowID(m.ID)]
	}
	unknown := slices.DeleteFunc(x.published(), func(m *message) bool { return !m.isOpen() && len(x.All) > 0 })
	x.Mu.Unlock()
	if err != nil || len(x.suite.Hooks) == 0 {
		return err
	}
	for _, m := range unknown {
		if err := x.readResult(ctx, m); err != nil {
			return err
		}
	}
	return nil
}
