package pgtest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlhook"
)

// WithDriver returns db with your service's driver behind each *sql.DB. The default is pgx, and code that looks for a *pq.Error
// takes other paths there than in production. For lib/pq:
//
//	pgtest.WithDriver(pgtest.Database[*sql.DB](t, schema), pq.NewConnector).Handler(open)
//
// newConnector gets a URL for each worker. A failure shows the lines of your statements if the connector has the method Dialer of
// lib/pq, which the kit calls for that. The kit still uses pgx for the schema and for queries that you give it as text.
func WithDriver[C driver.Connector](db scenarios.Database[*sql.DB], newConnector func(dsn string) (C, error)) scenarios.Database[*sql.DB] {
	return withOpener(db, func(alive context.Context, config *pgx.ConnConfig) (*sql.DB, error) {
		connector, err := newConnector(dsnOf(config))
		if err != nil {
			return nil, fmt.Errorf("pgtest: make the connector of WithDriver: %w", err)
		}
		if isLibpq := setDialer(connector, pqDialer(config.DialFunc)); isLibpq {
			return sql.OpenDB(sqlhook.Connector(alive, connector)), nil
		}
		return sql.OpenDB(connector), nil
	})
}

// WithPgx states that your service uses the default driver. Without it or [WithDriver], a test that links lib/pq fails as
// inconclusive. A migration tool may link lib/pq, for example.
func WithPgx(db scenarios.Database[*sql.DB]) scenarios.Database[*sql.DB] {
	return withOpener(db, func(_ context.Context, config *pgx.ConnConfig) (*sql.DB, error) {
		return stdlib.OpenDB(*config), nil
	})
}

type opener func(alive context.Context, config *pgx.ConnConfig) (*sql.DB, error)

// driverChoice travels in the context of one Connect, because the copies of a Database share that function and may differ in their driver.
type driverChoice struct {
	open   opener
	isUsed bool
}

type driverKey struct{}

func withOpener(db scenarios.Database[*sql.DB], open opener) scenarios.Database[*sql.DB] {
	connect := db.Connect
	db.Connect = func(alive context.Context, namespace string, addrs []string) (*sql.DB, error) {
		choice := &driverChoice{open: open}
		opened, err := connect(context.WithValue(alive, driverKey{}, choice), namespace, addrs)
		if err == nil && !choice.isUsed {
			return nil, errors.New("pgtest: WithDriver and WithPgx need a database of pgtest that names no driver yet")
		}
		return opened, err
	}
	return db
}

func openSQL(alive context.Context, config *pgx.ConnConfig, notice libpqNotice) (*sql.DB, error) {
	if choice, isNamed := alive.Value(driverKey{}).(*driverChoice); isNamed {
		choice.isUsed = true
		return choice.open(alive, config)
	}
	notice(alive)
	return stdlib.OpenDB(*config), nil
}
