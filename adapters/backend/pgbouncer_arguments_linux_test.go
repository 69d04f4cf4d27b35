package backend

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// pgx encodes these arguments correctly only if it has asked the server for the types of the parameters.
func TestUsersArgumentsArriveIntactBehindPgbouncer(t *testing.T) {
	testlevel.CI(t, "it starts Postgres and pgbouncer")
	const document = `{"a": 1}`
	type payload struct {
		A int `json:"a"`
	}
	arguments := []struct {
		column string
		value  any
	}{
		{"as_text", []byte(document)},
		{"as_jsonb", []byte(document)},
		{"as_jsonb", map[string]int{"a": 1}},
		{"as_jsonb", payload{A: 1}},
	}

	ctx := t.Context()
	database := startServer(t, Postgres, Options{Force: KindProcess})
	pooler := startPgbouncer(t, database)
	direct, err := pgx.Connect(ctx, database.DSN())
	check(t, err)
	defer direct.Close(ctx)
	_, err = direct.Exec(ctx, "create table events (as_text text, as_jsonb jsonb)")
	check(t, err)

	for name, settings := range map[string]string{
		"default":        "",
		"cache_describe": "&default_query_exec_mode=cache_describe",
		"describe_exec":  "&default_query_exec_mode=describe_exec",
		"no caches":      "&statement_cache_capacity=0&description_cache_capacity=0",
		"one connection": "&pool_max_conns=1",
	} {
		t.Run(name, func(t *testing.T) {
			for method, commit := range openCommitters(t, pooler+settings) {
				for _, argument := range arguments {
					check(t, commit(func(tx pgx.Tx) error {
						_, err := tx.Exec(ctx, "insert into events ("+argument.column+") values ($1)", argument.value)
						return err
					}))
					var stored string
					check(t, direct.QueryRow(ctx, "delete from events returning "+argument.column+"::text").Scan(&stored))
					if stored != document {
						t.Errorf("%s stored a %T in %s as %s, want %s", method, argument.value, argument.column, stored, document)
					}
				}
			}
		})
	}
}

func TestModeOfDSNStaysBehindPgbouncer(t *testing.T) {
	testlevel.CI(t, "it starts Postgres and pgbouncer")
	pooler := startPgbouncer(t, startServer(t, Postgres, Options{Force: KindProcess}))
	for name, want := range map[string]pgx.QueryExecMode{
		"cache_describe":  pgx.QueryExecModeCacheDescribe,
		"exec":            pgx.QueryExecModeExec,
		"simple_protocol": pgx.QueryExecModeSimpleProtocol,
	} {
		for method, commit := range openCommitters(t, pooler+"&default_query_exec_mode="+name) {
			var got pgx.QueryExecMode
			check(t, commit(func(tx pgx.Tx) error {
				got = tx.Conn().Config().DefaultQueryExecMode
				return nil
			}))
			if got != want {
				t.Errorf("%s runs in mode %v, want %v", method, got, want)
			}
		}
	}
}

// committer runs work in the transaction of a new message.
type committer func(work func(pgx.Tx) error) error

// openCommitters has an entry for each method that lends its transaction to the user.
func openCommitters(t *testing.T, dsn string) map[string]committer {
	ctx := t.Context()
	store, err := postgres.Open(ctx, dsn, postgres.OpenOptions{})
	check(t, err)
	t.Cleanup(store.Close)
	check(t, store.Migrate(ctx))
	check(t, store.Warm(ctx))
	inbox, err := postgres.OpenInbox(ctx, dsn, postgres.OpenOptions{})
	check(t, err)
	t.Cleanup(inbox.Close)

	return map[string]committer{
		"ApplyTx": func(work func(pgx.Tx) error) error {
			_, err := inbox.ApplyTx(ctx, "orders", rand.Text(), time.Now(), work)
			return err
		},
		"CommitTx": func(work func(pgx.Tx) error) error {
			id := rand.Text()
			record, _, err := store.Begin(ctx, "orders", id, time.Now(), time.Minute)
			if err != nil {
				return err
			}
			return store.CommitTx(ctx, postgres.Claim{Consumer: "orders", MessageID: id, Record: record, Now: time.Now()}, work)
		},
	}
}
