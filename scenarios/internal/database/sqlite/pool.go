package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
)

// Open returns a pool whose statements run at once.
func (f *File) Open() *sql.DB { return sql.OpenDB(connector{file: f}) }

// OpenForKit is [File.Open] without faults. A script runs as a whole, so no worker meets the locks of its transaction. The pragmas
// follow those of the file.
func (f *File) OpenForKit(pragmas ...string) *sql.DB {
	return sql.OpenDB(connector{file: f, isOfKit: true, pragmas: pragmas})
}

// OpenWithSteps returns a pool whose statements pass a worker's proxy.
func (f *File) OpenWithSteps(steps *Steps, dial callsite.Dial, proxy string) *sql.DB {
	return sql.OpenDB(connector{file: f, steps: steps, dial: dial, proxy: proxy})
}

type connector struct {
	file  *File
	steps *Steps // nil: the pool has none
	dial  callsite.Dial
	proxy string

	isOfKit bool
	pragmas []string
}

func (k connector) Driver() driver.Driver { return k.file.driver.Driver }

func (k connector) Connect(ctx context.Context) (driver.Conn, error) {
	s, err := k.file.open()
	if err != nil {
		return nil, err
	}
	for _, pragma := range slices.Concat(k.file.Pragmas, k.pragmas) {
		st := parse(pragma)
		st.run = func(ownConn) error { return s.exec(pragma) }
		if err := s.run(ctx, st); err != nil {
			return nil, errors.Join(err, s.close())
		}
	}
	c := &conn{session: s, isOfKit: k.isOfKit}
	c.checker, _ = s.own.txConn.(driver.NamedValueChecker)
	if k.steps == nil {
		return c, nil
	}
	if c.line, err = k.steps.dial(ctx, k.dial, k.proxy, s); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return c, nil
}

// conn is what database/sql gets in place of the driver's own connection. It is also its own transaction.
type conn struct {
	*session
	line    *line                    // nil: its statements are no steps
	checker driver.NamedValueChecker // the driver's; it may be nil
	isOfKit bool
}

func (c *conn) do(ctx context.Context, st statement) (err error) {
	st.outlivesCtx = c.mayCommitAndFail(ctx, st)
	switch {
	case c.isOfKit:
		err = c.run(ctx, st)
	case c.line == nil:
		err = c.runUnlessArmed(ctx, st)
	default:
		err = c.line.take(ctx, st)
	}
	if err != nil || !st.outlivesCtx {
		return err
	}
	c.file.countCommit()
	return ctx.Err()
}

func (c *conn) mayCommitAndFail(ctx context.Context, st statement) bool {
	canStillEnd := ctx.Done() != nil && ctx.Err() == nil
	if !c.file.driver.commitsAndFails || !canStillEnd {
		return false
	}
	if st.writes() {
		return !c.isInTransaction()
	}
	return st.mayCommit()
}

func (c *conn) Close() error {
	if c.line != nil {
		defer c.line.conn.Close()
	}
	return c.close()
}

// IsValid and ResetSession let database/sql keep a connection after a cancelled transaction. A crash ends it.
func (c *conn) IsValid() bool                      { return true }
func (c *conn) ResetSession(context.Context) error { return c.look(func(ownConn) error { return nil }) }

func (c *conn) CheckNamedValue(v *driver.NamedValue) error {
	if c.checker == nil {
		return driver.ErrSkip
	}
	return c.checker.CheckNamedValue(v)
}

func (c *conn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	return c.execRequest(ctx, request{text: text, args: args})
}

func (c *conn) execRequest(ctx context.Context, r request) (driver.Result, error) {
	st, r, err := c.runUpToLast(ctx, r, false)
	if err != nil {
		return nil, err
	}
	return c.change(ctx, st, func(own ownConn) (driver.Result, error) { return own.exec(context.Background(), r) })
}

func (c *conn) change(ctx context.Context, st statement, exec func(ownConn) (driver.Result, error)) (result driver.Result, _ error) {
	st.rows = new(int64)
	st.run = func(own ownConn) (err error) {
		result, err = exec(own)
		if err == nil && result != nil {
			*st.rows, _ = result.RowsAffected()
		}
		return err
	}
	err := c.do(ctx, st)
	return result, err
}

func (c *conn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	return c.queryRequest(ctx, request{text: text, args: args})
}

func (c *conn) queryRequest(ctx context.Context, r request) (driver.Rows, error) {
	st, r, err := c.runUpToLast(ctx, r, true)
	if err != nil {
		return nil, err
	}
	if unstarted := c.unstartedRows(ctx, st, r); unstarted != nil {
		return unstarted, nil
	}
	found, err := c.read(ctx, st, r)
	if err != nil {
		return nil, err
	}
	return found, nil
}

// unstartedRows returns nil if the driver runs the statement in Query, or fails there.
func (c *conn) unstartedRows(ctx context.Context, st statement, r request) (unstarted *rows) {
	if c.isOfKit {
		return nil
	}
	if !c.file.driver.startsInNext || st.hasPragma() {
		return nil
	}
	err := c.look(func(own ownConn) (err error) {
		unstarted, err = own.queryWith(context.Background(), r, readNothing)
		return err
	})
	if err != nil {
		return nil
	}
	unstarted.start = func() *rows {
		found, err := c.read(ctx, st, r)
		if err != nil {
			return &rows{errAtEnd: err}
		}
		return found
	}
	return unstarted
}

// read leaves an error in the rows if the driver does so.
func (c *conn) read(ctx context.Context, st statement, r request) (found *rows, _ error) {
	st.rows = new(int64)
	st.run = func(own ownConn) (err error) {
		r.text = c.withUserPragmas(st, r.text)
		found, err = own.query(context.Background(), r)
		if c.isOfKit && isBusy(err) {
			found, err = c.file.queryPastWriter(r, err)
		}
		if found != nil {
			*st.rows = int64(len(found.values))
		}
		return err
	}
	err := c.do(ctx, st)
	switch {
	case err == nil:
		return found, nil
	case errors.Is(err, errCrashed), errors.Is(err, ctx.Err()):
		return nil, err
	case found != nil && len(found.values) > 0:
		found.errAtEnd = err
		if st.writes() {
			found.errAtClose = err
		}
		return found, nil
	case !c.file.driver.failsInNext:
		return nil, err
	case found != nil, errors.Is(err, c.file.driver.busy), errors.Is(err, c.file.driver.full):
		return &rows{errAtEnd: err}, nil
	}
	return nil, err
}

// BeginTx leaves the BEGIN to the driver, because its DSN may ask for an immediate one.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	st := statement{text: "BEGIN", verb: "BEGIN", locks: c.file.driver.beginLocks[options]}
	switch st.locks {
	case writeLock:
		st.text += " IMMEDIATE"
	case exclusiveLock:
		st.text += " EXCLUSIVE"
	}
	st.run = func(own ownConn) (err error) {
		c.tx, err = own.BeginTx(context.Background(), options)
		return err
	}
	return c, c.do(ctx, st)
}

func (c *conn) Begin() (driver.Tx, error) { return c.BeginTx(context.Background(), driver.TxOptions{}) }

// Commit does not use the driver's, which would roll back where this one has to wait for a lock.
func (c *conn) Commit() error   { return c.end("COMMIT") }
func (c *conn) Rollback() error { return c.end("ROLLBACK") }

func (c *conn) end(text string) error {
	return c.do(context.Background(), statement{text: text, verb: text, endsTx: true, run: func(ownConn) error { return c.exec(text) }})
}

// Prepare keeps only the text. An open statement of the driver would keep the locks of a crashed worker.
func (c *conn) Prepare(text string) (driver.Stmt, error) {
	stmt := prepared{conn: c, text: text}
	if c.file.parseOnce(text).hasPragma() {
		return stmt, nil
	}
	err := c.look(func(own ownConn) error {
		_, err := own.countInputs(text)
		return err
	})
	if err != nil && !isBusy(err) { // the statement waits for that lock when it runs
		return nil, err
	}
	return stmt, nil
}

type prepared struct {
	driver.Stmt // nil: database/sql calls only the methods with a context
	conn        *conn
	text        string
}

func (p prepared) Close() error  { return nil }
func (p prepared) NumInput() int { return -1 }

func (p prepared) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return p.conn.execRequest(ctx, request{text: p.text, args: args, isPrepared: true})
}

func (p prepared) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return p.conn.queryRequest(ctx, request{text: p.text, args: args, isPrepared: true})
}
