package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
)

// TB is the part of testing.TB that [Harness] uses.
type TB interface {
	Helper()
	Fatal(args ...any)
	Cleanup(func())
}

// Harness returns a harness for a store of your own on Postgres. You add Name and Open, and facts to Contract:
//
//	h := postgres.Harness(t, server.Need(t), "create table processed (…)")
//	h.Name = "dedup"
//	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) { … }
//	scenarios.Test(t, h)
//
// Each namespace is a schema. tables is the SQL that creates the store's tables there. Open connects to env.Addr with
// search_path and application_name set to env.Namespace. Drop and Settled find the store's sessions by that name.
//
// If the store commits effects, it writes them with [InsertEffect].
func Harness(t TB, s adapters.TestServer, tables string) adapters.Harness {
	t.Helper()
	admin, err := OpenAdmin(context.Background(), s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	h := s.Harness()
	h.Contract = model.Contract{Precision: time.Microsecond, AcceptsKey: acceptsKey}
	h.Prepare = func(ctx context.Context, namespace string) error {
		if err := admin.Prepare(ctx, namespace); err != nil || tables == "" {
			return err
		}
		return admin.createTables(ctx, namespace, tables)
	}
	h.Drop, h.Effects, h.ExternalSystem = admin.Drop, admin.Effects, admin.ExternalSystem
	h.Settled, h.Control, h.Blocked = admin.Settled, admin.Control, admin.Blocked
	return h
}

func (a *Admin) createTables(ctx context.Context, namespace, tables string) error {
	err := pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "set local search_path to "+pgx.Identifier{namespace}.Sanitize()); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, tables)
		return err
	})
	return a.replaceDead(failed("create the store's tables", err))
}

// InsertEffect returns the statement with which a store under test writes an effect, in the transaction that makes the
// message DONE. It has no arguments, so any driver can execute it. search_path must be the namespace.
func InsertEffect(consumer, messageID string, e model.Effect) string {
	return fmt.Sprintf("insert into %s (effect_id, account, amount, consumer, message_id) values (%s, %s, %d, %s, %s)",
		pgx.Identifier{DefaultLedger}.Sanitize(), literal(e.ID), literal(e.Account), e.Amount, literal(consumer), literal(messageID))
}
