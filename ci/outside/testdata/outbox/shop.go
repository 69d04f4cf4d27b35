// Package shop is a service on watermill: an outbox in Postgres, its forwarder to RabbitMQ, and a subscriber.
package shop

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	outbox "github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/components/forwarder"
	"github.com/ThreeDotsLabs/watermill/message"
)

const (
	table        = "outbox"
	pollInterval = 50 * time.Millisecond
)

func reader(db *sql.DB) (*outbox.Subscriber, error) {
	return outbox.NewSubscriber(outbox.BeginnerFromStdSQL(db), outbox.SubscriberConfig{
		SchemaAdapter: outbox.DefaultPostgreSQLSchema{}, OffsetsAdapter: outbox.DefaultPostgreSQLOffsetsAdapter{},
		PollInterval: pollInterval, ResendInterval: pollInterval, RetryInterval: pollInterval,
	}, nil)
}

// Migrate creates the tables of the outbox.
func Migrate(_ context.Context, dsn string) error {
	db, err := sql.Open("pgx", dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	r, err := reader(db)
	if err != nil {
		return err
	}
	return r.SubscribeInitialize(table)
}

// Place writes an event to the outbox.
func Place(ctx context.Context, db *sql.DB, order []byte) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	rows, err := outbox.NewPublisher(outbox.TxFromStdSQL(tx), outbox.PublisherConfig{SchemaAdapter: outbox.DefaultPostgreSQLSchema{}}, nil)
	if err != nil {
		return err
	}
	publisher := forwarder.NewPublisher(rows, forwarder.PublisherConfig{ForwarderTopic: table})
	if err := publisher.Publish("orders", message.NewMessage(watermill.NewUUID(), order)); err != nil {
		return err
	}
	return tx.Commit()
}

// Forward publishes the outbox.
func Forward(ctx context.Context, db *sql.DB, config amqp.Config) error {
	from, err := reader(db)
	if err != nil {
		return err
	}
	to, err := amqp.NewPublisher(config, watermill.NopLogger{})
	if err != nil {
		return err
	}
	defer to.Close()
	f, err := forwarder.NewForwarder(from, to, watermill.NopLogger{}, forwarder.Config{ForwarderTopic: table})
	if err != nil {
		return err
	}
	return f.Run(ctx)
}

// Subscribe handles the messages of a queue.
func Subscribe(ctx context.Context, config amqp.Config, queue string, handle func(context.Context, []byte) error) error {
	subscriber, err := amqp.NewSubscriber(config, watermill.NopLogger{})
	if err != nil {
		return err
	}
	defer subscriber.Close()
	messages, err := subscriber.Subscribe(ctx, queue)
	if err != nil {
		return err
	}
	for m := range messages {
		if handle(m.Context(), m.Payload) == nil {
			m.Ack()
		} else {
			m.Nack()
		}
	}
	return errors.New("the subscription has ended")
}
