package found_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	wsql "github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// The first table is the one that watermill-sql creates for the topic, with a unique id.
const paymentsSchema = `
CREATE TABLE watermill_payments ("offset" serial PRIMARY KEY, uuid text UNIQUE, payload json, metadata json, acked boolean DEFAULT false);
CREATE TABLE credits (payment text);
CREATE TABLE receipts (payment text PRIMARY KEY)`

// creditAndSendReceipt writes its credit in the subscriber's transaction. The receipt goes elsewhere, and may be repeated.
func creditAndSendReceipt(db *sql.DB, m *message.Message) error {
	tx, _ := wsql.TxFromContext(m.Context())
	if _, err := tx.ExecContext(m.Context(), `INSERT INTO credits VALUES ($1)`, m.UUID); err != nil {
		return err
	}
	_, err := db.ExecContext(m.Context(), `INSERT INTO receipts VALUES ($1) ON CONFLICT DO NOTHING`, m.UUID)
	return err
}

func subscribeToPayments(alive context.Context, db *sql.DB) {
	deadline := 500 * time.Millisecond
	subscriber := scenarios.Must(wsql.NewSubscriber(wsql.BeginnerFromStdSQL(db), wsql.SubscriberConfig{
		SchemaAdapter: wsql.PostgreSQLQueueSchema{}, OffsetsAdapter: wsql.PostgreSQLQueueOffsetsAdapter{}, AckDeadline: &deadline,
		PollInterval: 20 * time.Millisecond, ResendInterval: 20 * time.Millisecond, RetryInterval: 20 * time.Millisecond,
	}, nil))
	for m := range scenarios.Must(subscriber.Subscribe(alive, "payments")) {
		if err := creditAndSendReceipt(db, m); err != nil {
			m.Nack()
		} else {
			m.Ack()
		}
	}
}

func TestWatermillSQLCommitsWritesOfNackedMessage(t *testing.T) {
	t.Parallel()
	db := pgtest.Database[*sql.DB](t, paymentsSchema).Watch("credits", `SELECT count(*) FROM credits WHERE payment = $1`)
	failure := mustFind(t, "DOUBLED", db.Service(func(alive context.Context, db *sql.DB) scenarios.Handler {
		go subscribeToPayments(alive, db)
		return func(ctx context.Context, m scenarios.Message) error {
			_, err := db.ExecContext(ctx, `INSERT INTO watermill_payments (uuid) VALUES ($1) ON CONFLICT DO NOTHING`, m.ID)
			return err
		}
	}), scenarios.DeferredWork(2*time.Second), scenarios.Only(scenarios.Handwritten))
	mustShow(t, failure, "INSERT INTO receipts")
}
