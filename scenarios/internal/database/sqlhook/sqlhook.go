// Package sqlhook shows the kit the context of each request, for a driver of database/sql that has no hook of its own.
package sqlhook

import (
	"context"
	"database/sql/driver"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// Connector calls [instance.BeforeRequest]. alive is the worker's Env.Alive. The drivers of MySQL and lib/pq export no type of
// connection, so no code can tell the difference.
func Connector(alive context.Context, inner driver.Connector) driver.Connector {
	return connector{inner, alive}
}

type connector struct {
	driver.Connector
	alive context.Context
}

// fullConn and fullStmt have the optional interfaces that both drivers implement.
type fullConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

type fullStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

// Connect leaves a connection as it is if a wrapper would change its behaviour.
func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	opened, err := c.Connector.Connect(ctx)
	if full, isFull := opened.(fullConn); isFull && err == nil {
		return conn{full, c.alive}, nil
	}
	return opened, err
}

type conn struct {
	fullConn
	alive context.Context
}

// CheckNamedValue falls back to the conversions of database/sql, as old versions of lib/pq do.
func (c conn) CheckNamedValue(value *driver.NamedValue) error {
	if checker, hasOwn := c.fullConn.(driver.NamedValueChecker); hasOwn {
		return checker.CheckNamedValue(value)
	}
	return driver.ErrSkip
}

func (c conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	instance.BeforeRequest(c.alive, ctx)
	result, err := c.fullConn.BeginTx(ctx, options)
	return result, instance.ErrorOfRequest(c.alive, ctx, err)
}

func (c conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	instance.BeforeRequest(c.alive, ctx)
	result, err := c.fullConn.ExecContext(ctx, query, args)
	return result, instance.ErrorOfRequest(c.alive, ctx, err)
}

func (c conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	instance.BeforeRequest(c.alive, ctx)
	result, err := c.fullConn.QueryContext(ctx, query, args)
	return result, instance.ErrorOfRequest(c.alive, ctx, err)
}

func (c conn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	prepared, err := c.fullConn.PrepareContext(ctx, query)
	if full, isFull := prepared.(fullStmt); isFull && err == nil {
		return stmt{full, c.alive}, nil
	}
	return prepared, err
}

type stmt struct {
	fullStmt
	alive context.Context
}

func (s stmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	instance.BeforeRequest(s.alive, ctx)
	result, err := s.fullStmt.ExecContext(ctx, args)
	return result, instance.ErrorOfRequest(s.alive, ctx, err)
}

func (s stmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	instance.BeforeRequest(s.alive, ctx)
	result, err := s.fullStmt.QueryContext(ctx, args)
	return result, instance.ErrorOfRequest(s.alive, ctx, err)
}
