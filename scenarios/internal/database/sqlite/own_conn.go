package sqlite

import (
	"context"
	"database/sql/driver"
	"fmt"
	"slices"
)

// ownConn is the driver's own connection. Its methods call that as database/sql does.
type ownConn struct{ txConn }

type txConn interface {
	driver.Conn
	driver.ConnBeginTx
}

type ownStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

// request is one Exec or Query of the user.
type request struct {
	text       string
	args       []driver.NamedValue
	isPrepared bool
}

func (c ownConn) exec(ctx context.Context, r request) (driver.Result, error) {
	if direct, ok := c.txConn.(driver.ExecerContext); ok && !r.isPrepared {
		result, err := direct.ExecContext(ctx, r.text, r.args)
		if err != driver.ErrSkip {
			return result, err
		}
	}
	stmt, args, err := c.prepare(r)
	if err != nil {
		return nil, err
	}
	defer stmt.Close()
	return stmt.ExecContext(ctx, args)
}

// query reads all rows at once, so that the statement ends with its step. The rows are nil if the driver's Query has failed.
func (c ownConn) query(ctx context.Context, r request) (*rows, error) {
	return c.queryWith(ctx, r, readAll)
}

func (c ownConn) queryWith(ctx context.Context, r request, read func(driver.Rows) (*rows, error)) (*rows, error) {
	if direct, ok := c.txConn.(driver.QueryerContext); ok && !r.isPrepared {
		open, err := direct.QueryContext(ctx, r.text, r.args)
		if err == nil {
			return read(open)
		}
		if err != driver.ErrSkip {
			return nil, err
		}
	}
	stmt, args, err := c.prepare(r)
	if err != nil {
		return nil, err
	}
	defer stmt.Close()
	open, err := stmt.QueryContext(ctx, args)
	if err != nil {
		return nil, err
	}
	return read(open)
}

func (c ownConn) prepare(r request) (ownStmt, []driver.NamedValue, error) {
	prepared, err := c.Prepare(r.text)
	if err != nil {
		return nil, nil, err
	}
	args, err := argsFor(prepared, r.args)
	stmt, ok := prepared.(ownStmt)
	if !ok {
		err = fmt.Errorf("the driver's statement %T lacks ExecContext or QueryContext", prepared)
	}
	if err != nil {
		_ = prepared.Close() // it has not run
		return nil, nil, err
	}
	return stmt, args, nil
}

// argsFor converts the arguments once more, because a statement may accept fewer types than its connection.
func argsFor(stmt driver.Stmt, args []driver.NamedValue) ([]driver.NamedValue, error) {
	if want := stmt.NumInput(); want >= 0 && want != len(args) {
		return nil, fmt.Errorf("sql: expected %d arguments, got %d", want, len(args))
	}
	checker, ok := stmt.(driver.NamedValueChecker)
	if !ok {
		return args, nil
	}
	args = slices.Clone(args)
	for i := range args {
		err := checker.CheckNamedValue(&args[i])
		if err == driver.ErrSkip {
			args[i].Value, err = driver.DefaultParameterConverter.ConvertValue(args[i].Value)
		}
		if err != nil {
			return nil, fmt.Errorf("sql: converting argument $%d type: %w", i+1, err)
		}
	}
	return args, nil
}

// countInputs returns -1 if the driver does not tell.
func (c ownConn) countInputs(text string) (int, error) {
	stmt, err := c.Prepare(text)
	if err != nil {
		return 0, err
	}
	defer stmt.Close()
	return stmt.NumInput(), nil
}
