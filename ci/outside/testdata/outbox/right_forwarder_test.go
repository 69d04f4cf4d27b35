package shop

import (
	"context"
	"database/sql"
	"testing"

	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	amqp091 "github.com/rabbitmq/amqp091-go"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

func TestForwarder(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, forwarding(t, true), scenarios.InOrder())
}

func forwarding(t *testing.T, confirms bool) scenarios.Harness {
	write := func(ctx context.Context, _ rabbittest.Env, db *sql.DB, e scenarios.Event) error {
		return Place(ctx, db, e.Body)
	}
	relay := func(ctx context.Context, env rabbittest.Env, db *sql.DB) error {
		config := amqp.NewDurableQueueConfig(env.URL)
		config.Publish.ConfirmDelivery = confirms
		return Forward(ctx, db, config)
	}
	return rabbittest.Relay(t, pgtest.WithPgx(pgtest.Migrated[*sql.DB](t, Migrate)), write, relay, rabbittest.Declare(func(ch *amqp091.Channel) error {
		_, err := ch.QueueDeclare("orders", true, false, false, false, nil)
		return err
	}))
}
