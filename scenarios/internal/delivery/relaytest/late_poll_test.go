package relaytest_test

import (
	"context"
	"database/sql"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/natstest"
)

// busyMachine holds up the polls of the first two relays that run together, once.
type busyMachine struct {
	atPublish int64 // of one relay or the other; the pause begins with it

	running, publishes atomic.Int64
	endOfPause         atomic.Pointer[time.Time]
}

func (m *busyMachine) relay(ctx context.Context, o outbox, db *sql.DB, send publish) error {
	m.running.Add(1)
	defer m.running.Add(-1)
	// A relay cannot tell whether its plan has a second one, so it cannot wait for that. If the second starts even later, the pause
	// begins at a later publish.
	time.Sleep(100 * time.Millisecond)
	counting := func(ctx context.Context, e scenarios.Event) error {
		if m.running.Load() > 1 && m.publishes.Add(1) == m.atPublish {
			m.endOfPause.Store(new(time.Now().Add(time.Second)))
		}
		return send(ctx, e)
	}
	for ; ctx.Err() == nil; time.Sleep(40 * time.Millisecond) { // the pace of the relay under test
		if end := m.endOfPause.Load(); end != nil {
			time.Sleep(time.Until(*end)) // this delay is the fault: it outlasts the usual hold of a publish
		}
		if err := o.round(ctx, db, counting); err != nil {
			return err
		}
	}
	return nil
}

func TestLatePollHidesNoOvertaking(t *testing.T) {
	testlevel.Long(t, "it holds up a relay in real time")
	t.Parallel()
	for name, c := range map[string]struct {
		outbox
		atPublish int64
		want      string
	}{
		"right":                   {outbox{}, 1, "pass … scenes: nothing had failed; one of two relays was slow"},
		"two events in one batch": {outbox{variant: skipLocked}, 1, "OUT OF ORDER"},
		"no poll beside the hold": {outbox{variant: skipLocked}, 2, "OUT OF ORDER"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			machine := busyMachine{atPublish: c.atPublish}
			relay := func(ctx context.Context, env natstest.Env, db *sql.DB) error {
				return c.toNATS(env)(func(send publish) error { return machine.relay(ctx, c.outbox, db, send) })
			}
			h := natstest.Relay(t, c.database(t), writerOf(c.outbox, c.toNATS), relay)
			r, err := testharness.Run(t, h, scenarios.InOrder(), testharness.OnlyScenes("^one of two relays was slow"))
			testharness.WantOutcome(t, c.want, r, err)
		})
	}
}
