package chaostier_test

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

// cachingConsumer is a correct consumer: the business table has a unique key, and a cache holds the messages that this
// worker has booked. A call that finds the connection dead fails, and the next one dials again.
type cachingConsumer struct {
	dial   func(context.Context) (*pgx.Conn, error)
	conn   *pgx.Conn
	booked map[model.Key]bool
	insert string
}

func (c *cachingConsumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	k := model.Key{Consumer: m.Consumer, ID: m.ID}
	if c.booked[k] {
		return model.ResultDuplicate, nil
	}
	if c.conn == nil || c.conn.IsClosed() {
		conn, err := c.dial(ctx)
		if err != nil {
			return 0, err
		}
		c.conn = conn
	}
	tag, err := c.conn.Exec(ctx, c.insert, m.Effect.ID, m.Effect.Account, m.Effect.Amount, m.Consumer, m.ID)
	if err != nil {
		return 0, err
	}
	c.booked[k] = true
	if tag.RowsAffected() == 0 {
		return model.ResultDuplicate, nil
	}
	return model.ResultApplied, nil
}

func (c *cachingConsumer) Close() error {
	if c.conn == nil {
		return nil
	}
	return c.conn.Close(context.Background())
}

// After a crash of the server, an answer from the cache does not prove that the connection works. The next message may
// still find it dead, and this is no violation.
func TestCachedAnswerIsNoProofOfRecovery(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	h, s := servers.Postgres(t), servers.NeedPostgres(t)
	ledger := func(namespace string) string { return pgx.Identifier{namespace, "dedup_ledger"}.Sanitize() }
	prepare := h.Prepare
	h.Name, h.Open, h.ExternalSystem, h.Process = "postgres consumer with a cache", nil, nil, nil
	h.Prepare = func(ctx context.Context, namespace string) error {
		conn, err := pgx.Connect(ctx, s.DSN())
		if err != nil {
			return err
		}
		err = prepare(ctx, namespace)
		if err == nil {
			_, err = conn.Exec(ctx, "create unique index on "+ledger(namespace)+" (consumer, message_id)")
		}
		return errors.Join(err, conn.Close(ctx))
	}
	h.OpenConsumer = func(_ context.Context, env scenarios.Env) (scenarios.Consumer, error) {
		return &cachingConsumer{booked: map[model.Key]bool{}, dial: func(ctx context.Context) (*pgx.Conn, error) {
			config, err := configFor(s.DSN(), env.Addr)
			if err != nil {
				return nil, err
			}
			config.RuntimeParams["application_name"] = env.Namespace
			return pgx.ConnectConfig(ctx, config)
		}, insert: "insert into " + ledger(env.Namespace) + " (effect_id, account, amount, consumer, message_id) values ($1, $2, $3, $4, $5) on conflict do nothing"}, nil
	}
	if h.Server.Kill == nil {
		t.Skip("this test kills the server, and this Postgres is not its own; unset EFFECTONCE_POSTGRES_DSN, or install Postgres; then add -count=1")
	}
	c := chaosPlan{class: "server-crash", effects: []string{"own", "own"}, partitions: 1}
	p := runPlan(t, h, c.with("delivery-fault k1 delivery=1 fault=ack-lost", "environment-fault fault=server-killed round=2 rounds=1"))
	p.want(t, checker.Pass, 1, 1)
}

// configFor is the configuration of a connection that dials another address.
func configFor(dsn, addr string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	config.Fallbacks = nil
	dial := config.DialFunc
	config.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) { return dial(ctx, network, addr) }
	return config, nil
}
