package broken

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/model"
)

// Flaws of the driver of a [PostgresInbox]. If the connection is lost, it repeats one request of the transaction on a new
// connection, where the transaction is unknown.
const (
	commitAgain Flaw = "commit-again" // outside of a transaction, COMMIT succeeds with a warning
	effectAgain Flaw = "effect-again" // the third request, the INSERT of the effect, commits by itself

	// beginAgain is correct, because a lost BEGIN has changed nothing.
	beginAgain Flaw = "begin-again"
)

// repeats reports whether the driver repeats a request after this error.
func (p PostgresInbox) repeats(request Flaw, err error) bool {
	var server *pgconn.PgError
	return p.flaw == request && err != nil && !errors.As(err, &server) && !errors.Is(err, context.Canceled)
}

func (p PostgresInbox) begin(ctx context.Context) (pgx.Tx, error) {
	tx, err := p.pool.Begin(ctx)
	if p.repeats(beginAgain, err) {
		return p.pool.Begin(ctx)
	}
	return tx, err
}

func (p PostgresInbox) writeIn(ctx context.Context, tx pgx.Tx, consumer, id string, e model.Effect) error {
	err := p.write(ctx, tx, consumer, id, e)
	if p.repeats(effectAgain, err) {
		return p.write(ctx, p.pool, consumer, id, e)
	}
	return err
}

func (p PostgresInbox) commit(ctx context.Context, tx pgx.Tx) error {
	err := tx.Commit(ctx)
	if p.repeats(commitAgain, err) {
		_, err = p.pool.Exec(ctx, "commit")
	}
	return err
}
