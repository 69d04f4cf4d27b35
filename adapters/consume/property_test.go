package consume_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
)

// Each message fails in drawn ways, and is buried and replayed on the way. Then the handler is mended, and each dead
// letter is replayed once. The flag -rapid.seed draws other cases.
func TestEachMessageHasOneEffectAfterReplay(t *testing.T) {
	testlevel.Long(t, "it waits for heartbeats and leases on real servers")
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" {
		must(t, seed.Set("1"))
		t.Cleanup(func() { must(t, seed.Set("0")) })
	}
	for name, open := range map[string]func(*testing.T) shippedStore{
		"memory": openMemory, "postgres": openPostgres, "redis": openRedis, "redisttl": openRedisTTL,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, cases := open(t), 0
			rapid.Check(t, func(t *rapid.T) {
				cases++
				drawConsumer(t, s, fmt.Sprint("consumer ", cases)).check(t)
			})
		})
	}
}

// method is how a handler records its effect.
type method string

const (
	byDeliver       method = "Deliver"
	byDeliverEffect method = "DeliverEffect"
	byCommitTx      method = "CommitTx"
)

// behaviour is what a handler does in one delivery.
type behaviour string

const (
	succeeds       behaviour = "succeeds"
	fails          behaviour = "fails"
	failsUnapplied behaviour = "fails with Unapplied"
	panics         behaviour = "panics"
)

// drawnConsumer is a loop with drawn options on a shipped store.
type drawnConsumer struct {
	shippedStore
	name    string
	method  method
	options consume.Options
	clock   *clock
	loop    *consume.Loop
	sent    map[string]int // the effects of byDeliver, which happen outside the store
}

func drawConsumer(t *rapid.T, s shippedStore, name string) *drawnConsumer {
	c := &drawnConsumer{shippedStore: s, name: name, clock: newClock(), sent: map[string]int{}}
	methods := []method{byDeliver}
	if s.ledger != nil {
		methods = append(methods, byDeliverEffect)
	}
	if _, ok := s.store.(*postgres.Store); ok {
		methods = append(methods, byCommitTx)
	}
	c.method = rapid.SampledFrom(methods).Draw(t, "method")
	c.options = consume.Options{Now: c.clock.Now, Lease: lease}
	if rapid.Bool().Draw(t, "heartbeat") {
		c.options.Lease = shortLease
		c.options.Heartbeat = shortLease / 4
	}
	if rapid.Bool().Draw(t, "RetryIn") {
		c.options.RetryIn = noDelay
	}
	if _, ok := s.store.(model.DeadLetterer); ok {
		c.options.BuryAfter = rapid.IntRange(0, 3).Draw(t, "BuryAfter")
	}
	var err error
	c.loop, err = consume.New(s.store, name, c.options)
	must(t, err)
	return c
}

func (c *drawnConsumer) check(t *rapid.T) {
	ids := []string{"a", "b", "c"}
	for range rapid.IntRange(1, 5).Draw(t, "rounds") {
		for _, id := range ids {
			if rapid.Bool().Draw(t, "replay if dead") {
				c.replayIfDead(t, id)
			}
			does := rapid.SampledFrom([]behaviour{fails, failsUnapplied, panics, succeeds}).Draw(t, "handler of "+id)
			result, err := c.deliver(t.Context(), id, does, 0)
			t.Logf("%s: %v, %v", id, result, err)
		}
		c.endLeases(t)
	}
	for _, id := range ids {
		c.finishWithMendedHandler(t, id)
	}
	effects := c.effects(t)
	for _, id := range ids {
		if effects[id] != 1 {
			t.Fatalf("message %s has %d effects, want 1", id, effects[id])
		}
	}
}

func (c *drawnConsumer) finishWithMendedHandler(t *rapid.T, id string) {
	takes := c.drawDuration(t)
	result, err := c.deliver(t.Context(), id, succeeds, takes)
	if result == model.ResultBuried { // it was dead, or its last attempt had panicked
		c.replayIfDead(t, id)
		result, err = c.deliver(t.Context(), id, succeeds, takes)
	}
	if err != nil || result == model.ResultBuried {
		t.Fatalf("message %s with the mended handler: %v, %v", id, result, err)
	}
	result, err = c.deliver(t.Context(), id, succeeds, 0)
	if err != nil || result != model.ResultDuplicate {
		t.Fatalf("duplicate of message %s: %v, %v", id, result, err)
	}
}

// drawDuration returns how long a handler works. Few handlers outlast their lease, because the test has to wait.
func (c *drawnConsumer) drawDuration(t *rapid.T) time.Duration {
	if c.options.Heartbeat > 0 && rapid.IntRange(0, 7).Draw(t, "slow if 7") == 7 {
		return outlastsLease
	}
	return 0
}

// deliver recovers a panic of the handler, so that the test can go on as the next worker.
func (c *drawnConsumer) deliver(ctx context.Context, id string, does behaviour, takes time.Duration) (result model.Result, err error) {
	defer func() {
		if cause := recover(); cause == panics {
			result, err = model.ResultInFlight, errors.New("the handler panicked")
		} else if cause != nil {
			panic(cause)
		}
	}()
	work := func(ctx context.Context, claim consume.Claim) error {
		switch does {
		case fails:
			return errBoom
		case failsUnapplied:
			return consume.Unapplied(errBoom)
		case panics:
			panic(panics)
		}
		return working(takes)(ctx, claim)
	}
	switch c.method {
	case byDeliverEffect:
		return c.loop.DeliverEffect(ctx, id, func(ctx context.Context, claim consume.Claim) (model.Effect, error) {
			return model.Effect{ID: claim.EffectKey()}, work(ctx, claim)
		})
	case byCommitTx:
		return c.loop.DeliverCommitted(ctx, id, c.inTransaction(work))
	}
	return c.loop.Deliver(ctx, id, func(ctx context.Context, claim consume.Claim) error {
		err := work(ctx, claim)
		if err == nil {
			c.sent[id]++
		}
		return err
	})
}

// inTransaction writes the effect before work runs, so that each failure needs a rollback.
func (c *drawnConsumer) inTransaction(work func(context.Context, consume.Claim) error) func(context.Context, consume.Claim) error {
	insert := "insert into " + pgx.Identifier{c.namespace, postgres.DefaultLedger}.Sanitize() + " values ($1, '', 0, $2, $3)"
	return func(ctx context.Context, claim consume.Claim) error {
		var failure error
		err := commitTx(ctx, c.shippedStore, claim, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, insert, claim.EffectKey(), claim.Consumer, claim.MessageID); err != nil {
				return err
			}
			failure = work(ctx, claim)
			return failure
		})
		if failure != nil {
			return failure // CommitTx wraps it, which would hide the mark of Unapplied
		}
		return err
	}
}

func (c *drawnConsumer) replayIfDead(t *rapid.T, id string) {
	if c.lookup(t, id).State == model.Dead {
		must(t, c.store.(model.DeadLetterer).Replay(t.Context(), c.name, id, c.clock.Now()))
	}
}

// endLeases moves the callers' clock. The leases of redisttl run by the server's clock, so the test ends them there.
func (c *drawnConsumer) endLeases(t *rapid.T) {
	c.clock.advance(c.options.Lease)
	if c.expireClaims != nil {
		must(t, c.expireClaims(c.name))
	}
}

func (c *drawnConsumer) lookup(t *rapid.T, id string) model.Record {
	record, _, err := c.store.Lookup(t.Context(), c.name, id)
	must(t, err)
	return record
}

// effects counts the effects of each message.
func (c *drawnConsumer) effects(t *rapid.T) map[string]int {
	if c.method == byDeliver {
		return c.sent
	}
	rows, err := c.ledger()
	must(t, err)
	counts := map[string]int{}
	for _, row := range rows {
		if row.Consumer == c.name {
			counts[row.MessageID]++
		}
	}
	return counts
}
