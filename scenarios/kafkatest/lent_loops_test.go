package kafkatest_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func lendToKit(t *testing.T) *lent {
	l := lendCluster(t)
	t.Setenv(kafkatest.EnvBrokers, strings.Join(l.brokers, ","))
	return l
}

// billing has fixed names. It commits each message, also one that has failed.
func billing(t *testing.T, failed func(context.Context, *kgo.Client, *kgo.Record) error, options ...kafkatest.Option) scenarios.Harness {
	return kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		env.Topic, env.Group = "payments", "billing"
		client, err := newClient(env)
		if err != nil {
			return err
		}
		defer client.Close()
		for ctx.Err() == nil && err == nil {
			for _, r := range client.PollRecords(ctx, 1).Records() {
				if env.Apply(ctx, r.Value) != nil {
					err = failed(ctx, client, r)
				}
				if err == nil {
					err = client.CommitRecords(ctx, r)
				}
			}
		}
		return err
	}, options...)
}

func TestLoopWithFixedNamesOnLentCluster(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	named := []kafkatest.Option{kafkatest.Topic("payments"), kafkatest.Group("billing")}
	deadLetter := func(ctx context.Context, c *kgo.Client, r *kgo.Record) error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: "payments.dlq", Value: r.Value}).FirstErr()
	}
	grants := func(ctx context.Context, c *kgo.Client, _ *kgo.Record) error {
		_, err := kadm.NewClient(c).CreateACLs(ctx, kadm.NewACLs().Topics("payments").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:a").Operations(kadm.OpRead))
		return err
	}
	for name, c := range map[string]struct {
		failed   func(context.Context, *kgo.Client, *kgo.Record) error
		options  []kafkatest.Option
		recovery time.Duration
		want     string
	}{
		"without options": {deadLetter, nil, 2 * time.Second, `error … it has joined the group "billing" … the option kafkatest.Group`},
		"dead letter":     {deadLetter, named, time.Minute, "pass"},
		"refused request": {grants, named, time.Minute, "error … CreateACLs, which is refused on an existing cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			l := lendToKit(t)
			defer l.wantState(l.state())
			expect(t, c.want, billing(t, c.failed, c.options...), onlyPlan(atSecond+"handler-failed"), scenarios.RecoversWithin(c.recovery))
		})
	}
}

// Another program copies the lost message into a new topic, as a mirror does.
func TestForeignTopicIsNoDeadLetter(t *testing.T) {
	l := lendToKit(t)
	var created sync.Once
	expect(t, "LOST", billing(t, func(ctx context.Context, _ *kgo.Client, r *kgo.Record) (err error) {
		created.Do(func() { _, err = l.admin.CreateTopic(ctx, 1, 1, nil, "audit") })
		return errors.Join(err, l.client.ProduceSync(ctx, &kgo.Record{Topic: "audit", Value: r.Value}).FirstErr())
	}, kafkatest.Topic("payments"), kafkatest.Group("billing")), onlyPlan(atSecond+"handler-failed"))
	if ends, err := l.admin.ListEndOffsets(t.Context(), "audit"); err != nil || ends["audit"][0].Offset < 1 {
		t.Errorf("the other program's topic ends at %v: %v", ends, err)
	}
}

func TestRelayWithFixedTopicOnLentCluster(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	l := lendToKit(t)
	defer l.wantState(l.state())
	write := func(ctx context.Context, _ kafkatest.Env, db *sql.DB, e scenarios.Event) error {
		_, err := db.ExecContext(ctx, "INSERT INTO outbox VALUES ($1)", e.ID)
		return err
	}
	relay := func(ctx context.Context, env kafkatest.Env, db *sql.DB) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(env.Brokers...), kgo.DefaultProduceTopic("payments"), kgo.ProducerLinger(0))
		if err != nil {
			return err
		}
		defer client.Close()
		defer context.AfterFunc(ctx, client.Close)() // a record in flight ignores its context
		for err == nil {
			var id string
			if err = db.QueryRowContext(ctx, "SELECT id FROM outbox LIMIT 1").Scan(&id); errors.Is(err, sql.ErrNoRows) {
				err = nil
				time.Sleep(10 * time.Millisecond)
			} else if err == nil {
				if err = client.ProduceSync(ctx, kgo.StringRecord(id)).FirstErr(); err == nil {
					_, err = db.ExecContext(ctx, "DELETE FROM outbox WHERE id = $1", id)
				}
			}
		}
		return err
	}
	h := kafkatest.Relay(t, pgtest.Database[*sql.DB](t, "CREATE TABLE outbox (id text PRIMARY KEY)"), write, relay)
	r, err := testharness.Run(t, h, scenarios.Only(scenarios.Handwritten))
	testharness.WantOutcome(t, "pass", r, err)
}
