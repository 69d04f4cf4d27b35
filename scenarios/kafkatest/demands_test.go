package kafkatest_test

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// handling commits each message for which handle returns nil, and ends at an error.
func handling(t *testing.T, handle func(context.Context, kafkatest.Env, *kgo.Client, *kgo.Record) error, options ...kafkatest.Option) scenarios.Harness {
	return polling(t, func(ctx context.Context, env kafkatest.Env, c *kgo.Client, polled kgo.Fetches) error {
		for _, r := range polled.Records() {
			if err := handle(ctx, env, c, r); err != nil {
				return err
			}
			if err := c.CommitRecords(ctx, r); err != nil {
				return err
			}
		}
		return nil
	}, options...)
}

func decoding(t *testing.T, onError func(error) error) scenarios.Harness {
	return handling(t, func(ctx context.Context, env kafkatest.Env, _ *kgo.Client, r *kgo.Record) error {
		var task struct{ ID string }
		if err := json.Unmarshal(r.Value, &task); err != nil {
			return onError(err)
		}
		return env.Apply(ctx, []byte(task.ID))
	})
}

// givingUp tries a message some times. Then it writes it to a topic, or skips it if the topic is empty.
func givingUp(t *testing.T, tries int, topic string) scenarios.Harness {
	return handling(t, func(ctx context.Context, env kafkatest.Env, c *kgo.Client, r *kgo.Record) error {
		for range tries {
			if err := env.Apply(ctx, r.Value); err == nil || ctx.Err() != nil {
				return err
			}
		}
		if topic == "" {
			return nil
		}
		return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: r.Value}).FirstErr()
	})
}

// recovering handles a message on another goroutine, and turns a panic into an error.
func recovering(t *testing.T, onPanic error) scenarios.Harness {
	return handling(t, func(ctx context.Context, env kafkatest.Env, _ *kgo.Client, r *kgo.Record) (err error) {
		var worker sync.WaitGroup
		worker.Go(func() {
			defer func() {
				if recover() != nil {
					err = onPanic
				}
			}()
			err = env.Apply(ctx, r.Value)
		})
		worker.Wait()
		return err
	})
}

func TestOptionsDemandMore(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of loops")
	t.Parallel()
	plain := decoding(t, stopAtError)
	finishing := handling(t, func(ctx context.Context, env kafkatest.Env, c *kgo.Client, r *kgo.Record) error {
		ctx = context.WithoutCancel(ctx)
		if err := env.Apply(ctx, r.Value); err != nil {
			return err
		}
		return c.CommitRecords(ctx, r)
	})
	committing := func(ahead int64) scenarios.Harness {
		return polling(t, func(ctx context.Context, env kafkatest.Env, c *kgo.Client, polled kgo.Fetches) (err error) {
			ctx = context.WithoutCancel(ctx)
			polled.EachRecord(func(r *kgo.Record) {
				if err == nil {
					done := *r
					done.Offset += ahead - 1 // CommitRecords adds one
					if err = env.Apply(ctx, r.Value); err == nil {
						err = c.CommitRecords(ctx, &done)
					}
				}
			})
			return err
		})
	}
	rewinding := kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		c, err := newClient(env)
		if err != nil {
			return err
		}
		defer c.Close()
		lasting := context.WithoutCancel(ctx)
		for isFirst := true; ctx.Err() == nil; {
			for _, r := range c.PollFetches(ctx).Records() {
				if err := errors.Join(env.Apply(lasting, r.Value), c.CommitRecords(lasting, r)); err != nil {
					return err
				}
				if isFirst {
					isFirst = false
					defer c.CommitRecords(lasting, r)
				}
			}
		}
		return nil
	})
	const blocked, stop = "STUCK … the loop did not get past offset 1", "context-cancelled point=after-effect"
	for name, c := range map[string]struct {
		loop        scenarios.Harness
		option      scenarios.Option
		fault, want string
	}{
		"ends at garbage":           {plain, scenarios.SkipsUndecodable(), "undecodable", blocked + " … cannot be decoded"},
		"skips garbage":             {decoding(t, goOn), scenarios.SkipsUndecodable(), "undecodable", "pass"},
		"dead-letters a tombstone":  {givingUp(t, 2, "dead"), scenarios.SkipsUndecodable(), "empty-body", "pass"},
		"retries poison for ever":   {plain, scenarios.SkipsPoison(), "handler-failed", blocked},
		"dead-letters poison":       {givingUp(t, 3, "dead"), scenarios.SkipsPoison(), "poisoned", "pass"},
		"skips after three tries":   {givingUp(t, 3, ""), scenarios.SkipsPoison(), "poisoned", "pass … keeps no dead letter"},
		"skips at the first error":  {givingUp(t, 1, ""), scenarios.SkipsPoison(), "handler-failed", "LOST"},
		"does not recover":          {plain, scenarios.RecoversPanics(), "panic", "DIES"},
		"swallows a panic":          {recovering(t, nil), scenarios.RecoversPanics(), "panic", "LOST … which had failed"},
		"takes a panic as an error": {recovering(t, errors.New("panic")), scenarios.RecoversPanics(), "panic", "pass"},
		"stops without a commit":    {plain, scenarios.StopsCleanly(), stop, "DOUBLED … after an orderly stop … WithoutCancel"},
		"commits its last offset":   {committing(0), scenarios.StopsCleanly(), stop, "DOUBLED … had handled offset … the handled one plus one"},
		"commits a stale offset":    {rewinding, scenarios.StopsCleanly(), stop, "DOUBLED … moves BACK … no offset below"},
		"commits the next offset":   {committing(1), scenarios.StopsCleanly(), stop, "pass"},
		"commits before it stops":   {finishing, scenarios.StopsCleanly(), stop, "pass"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, c.loop, onlyPlan(atSecond+c.fault), c.option, scenarios.AtLeastOnce(), recovery(c.want))
		})
	}
}
