package pgtest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// guard keeps the migrations of one test from changing the rest of the server. Each statement runs in a transaction that only the
// guard commits, after it has compared the catalogs that all databases share.
type guard struct {
	config           *pgx.ConnConfig       // of the test's database
	retire           func()                // keeps a private server from later tests; nil on an existing server
	alive            context.Context       // ends when the database is dropped
	refusal          atomic.Pointer[error] // the first one; it is kept because a tool may ignore the error
	partlyRolledBack atomic.Bool           // a transaction was rolled back after releaseRoles had committed its first part
}

func (g *guard) apply(ctx context.Context, migrations schema) error {
	err := migrations(ctx, g)
	if refusal := g.refusal.Load(); refusal != nil {
		return *refusal
	}
	if err == nil && g.partlyRolledBack.Load() {
		return errors.New("the tool rolled back a transaction that had changed a role. " +
			"On an existing server the kit commits such a change at once; " +
			"give it a transaction of its own, or unset EFFECTONCE_POSTGRES_DSN to run on a private server")
	}
	return err
}

type session struct {
	*guard
	conn           *pgconn.PgConn
	database       string         // a tool may connect to another one than the test's
	witness        *pgconn.PgConn // a second connection, which sees only what is committed; nil until it is needed
	tx             transaction
	rollsBack      bool                // the current file or query has a ROLLBACK
	lastWrite      sqlscript.Statement // errors name it if a deferred trigger writes to a shared catalog
	catalogOIDs    string              // of the shared catalogs, as an array
	customSettings []string            // the names of those that statements have set; pg_settings lacks them
}

type transaction struct {
	implicit        bool                 // the guard began it
	hasSavepoint    bool                 // of the migration; the server then exports no snapshot, so inspect waits for the end
	partlyCommitted bool                 // by releaseRoles
	suspect         *sqlscript.Statement // the first write to a shared catalog that is not yet inspected
	maySetPassword  bool
	setsConstraints bool
	writes          *writeCounts // as of the last statement; nil if unknown
}

type sender func(text string) error

// SQLSTATE codes.
const (
	invalidTermination = "2D000"
	inTransactionBlock = "25001"
	uniqueViolation    = "23505"
	duplicateObject    = "42710"
	undefinedObject    = "42704"
	reservedName       = "42939"
)

// The values of [pgconn.PgConn.TxStatus].
const (
	txIdle   = 'I'
	txOpen   = 'T'
	txFailed = 'E'
)

const (
	begin   = "BEGIN ISOLATION LEVEL READ COMMITTED"
	asLogin = "SET LOCAL SESSION AUTHORIZATION DEFAULT; SET LOCAL role TO DEFAULT;"
	// undoStatement makes a transaction usable again after an error of run.
	undoStatement = "ROLLBACK TO effectonce_statement; RELEASE effectonce_statement"
)

// run sends one statement. If it begins a transaction for that, the caller ends it with finish.
func (s *session) run(ctx context.Context, st sqlscript.Statement, send sender) error {
	switch {
	case st.Begins("COMMIT|END|ROLLBACK|ABORT", "PREPARE TRANSACTION") && !st.Has("TO|PREPARED"):
		return s.end(ctx, st, send)
	case s.conn.TxStatus() == txFailed:
		return send(st.Text)
	case st.Begins("BEGIN|START"):
		s.tx.implicit = false
		return send(st.Text)
	case s.conn.TxStatus() == txIdle:
		if err := s.exec(ctx, begin); err != nil {
			return err
		}
		s.tx = transaction{implicit: true}
	}
	s.noteSettings(st)
	if st.Begins("SAVEPOINT") && !s.tx.hasSavepoint {
		if err := s.exec(ctx, "SAVEPOINT effectonce_transaction"); err != nil {
			return err
		}
		s.tx.hasSavepoint = true
	}
	if st.Begins("SET|RESET|SHOW|LOCK|SAVEPOINT|RELEASE|ROLLBACK") && !st.Begins("SET CONSTRAINTS", "ROLLBACK PREPARED") {
		return send(st.Text) // writes nothing, and may have to come before the transaction's first query
	}
	return s.runWrite(ctx, st, send)
}

func (s *session) runWrite(ctx context.Context, st sqlscript.Statement, send sender) error {
	s.lastWrite = st
	err := s.withoutCommits(ctx, st, func(text string) error {
		return s.watchWrites(ctx, st, func() error { return send(text) })
	})
	state := sqlState(err)
	refusedInTransaction := state == inTransactionBlock || state == invalidTermination
	if refusedInTransaction && s.tx.implicit && needsSavepoint(st) {
		if err := s.exec(ctx, undoStatement); err != nil {
			return err
		}
		return s.runOutside(ctx, st, send, err)
	}
	if errors.Is(err, errCommits) {
		return s.runOutside(ctx, st, send, err)
	}
	if err != nil {
		return err
	}
	if s.tx.suspect == nil || s.tx.hasSavepoint {
		return nil
	}
	if err := s.inspect(ctx); err != nil {
		return err
	}
	s.tx.suspect = nil
	s.tx.writes = nil // the counts are stale, because inspect writes, too
	return s.releaseRoles(ctx)
}

func (s *session) watchWrites(ctx context.Context, st sqlscript.Statement, send func() error) (err error) {
	before := s.tx.writes
	s.tx.writes = nil
	if before == nil {
		if before, err = s.countWrites(ctx, ""); err != nil {
			return err
		}
	}
	release := ""
	if needsSavepoint(st) {
		release = "RELEASE effectonce_statement;"
		err = s.repeatAfterRace(ctx, send)
	} else {
		err = send()
	}
	if err != nil {
		return err
	}
	after, err := s.countWrites(ctx, release)
	if err != nil {
		return err
	}
	s.tx.writes = after
	if after.all != before.all && s.tx.suspect == nil {
		s.tx.suspect = &st
	}
	if after.roleUpdates != before.roleUpdates && (!st.Begins("ALTER ROLE|USER|GROUP") || st.Has("PASSWORD")) {
		s.tx.maySetPassword = true
	}
	return nil
}

// needsSavepoint is false for statements that load rows. A dump has thousands of them, and a savepoint rules out COPY FREEZE.
func needsSavepoint(st sqlscript.Statement) bool { return !st.Begins("INSERT|COPY") }

// runOutside runs a statement that the server refuses in a transaction. The guard cannot undo such a statement. So on an existing
// server it allows only those that work on tables, or on the test's database itself.
func (s *session) runOutside(ctx context.Context, st sqlscript.Statement, send sender, cause error) error {
	onOwnDatabase := st.Begins("CREATE|DROP DATABASE") && st.At(max(2, st.After("IF EXISTS"))).Name() == s.config.Database
	if !onOwnDatabase && !worksOnTables(st) {
		s.tx.suspect = &st
		if err := s.refuseOrRetire(fmt.Sprintf("the kit cannot check it in a transaction (%v)", cause)); err != nil {
			return err
		}
	}
	if err := s.commit(ctx); err != nil {
		return err
	}
	return send(st.Text)
}

func worksOnTables(st sqlscript.Statement) bool {
	return st.Has("CONCURRENTLY") || st.Begins("VACUUM|REINDEX|CLUSTER|DISCARD")
}

func (s *session) end(ctx context.Context, st sqlscript.Statement, send sender) error {
	var err error
	if s.conn.TxStatus() == txOpen && !isRollback(st) {
		err = s.inspectRest(ctx)
	} else if s.tx.partlyCommitted {
		s.partlyRolledBack.Store(true)
	}
	s.tx = transaction{}
	if err != nil {
		return errors.Join(err, s.exec(ctx, "ROLLBACK"))
	}
	return send(st.Text)
}

func isRollback(st sqlscript.Statement) bool { return st.Begins("ROLLBACK|ABORT") }

// inspectRest inspects what could not be inspected before the end: savepoints and deferred triggers.
func (s *session) inspectRest(ctx context.Context) error {
	if s.tx.hasSavepoint {
		if err := s.exec(ctx, "RELEASE effectonce_transaction"); err != nil {
			return err
		}
	}
	fireDeferredTriggers := func() error { return s.exec(ctx, "SET CONSTRAINTS ALL IMMEDIATE") }
	if err := s.watchWrites(ctx, s.lastWrite, fireDeferredTriggers); err != nil {
		return err
	}
	if s.tx.suspect == nil {
		return nil
	}
	return s.inspect(ctx)
}

func (s *session) commit(ctx context.Context) error {
	if s.conn.TxStatus() == txIdle {
		return nil
	}
	return s.end(ctx, sqlscript.Statement{}, func(string) error { return s.exec(ctx, "COMMIT") }) // rolls back after an error
}

func (s *session) finish(ctx context.Context) error {
	if !s.tx.implicit {
		return nil
	}
	return s.commit(ctx)
}

func (s *session) refuseOrRetire(how string) error {
	if s.retire != nil {
		s.retire()
		return nil
	}
	return s.refuse(fmt.Errorf("the statement reaches beyond the test's database: %s. A test may not change what existed before it; "+
		"leave the statement out, or unset EFFECTONCE_POSTGRES_DSN to run on a private server", how))
}

// refuse makes the migrations fail, whatever they do with the error. The caller must not commit.
func (s *session) refuse(reason error) error {
	err := s.tx.suspect.Failed(0, reason)
	s.refusal.CompareAndSwap(nil, &err)
	return err
}

func (s *session) exec(ctx context.Context, text string) error { return s.conn.Exec(ctx, text).Close() }

func (s *session) openWitness(ctx context.Context) (_ *pgconn.PgConn, err error) {
	if s.witness == nil {
		config := s.config.Config.Copy()
		config.Database = s.database // a snapshot is valid in one database
		s.witness, err = pgconn.ConnectConfig(ctx, config)
	}
	return s.witness, err
}

func (s *session) askWitness(ctx context.Context, query string) ([][]string, error) {
	witness, err := s.openWitness(ctx)
	if err != nil {
		return nil, err
	}
	return queryText(ctx, witness, query)
}

func (s *session) closeWitness(ctx context.Context) {
	if s.witness != nil {
		_ = s.witness.Close(ctx) // a broken connection is closed, too
		s.witness = nil
	}
}

func (s *session) close(ctx context.Context) {
	s.closeWitness(ctx)
	_ = s.conn.Close(ctx)
}

func queryText(ctx context.Context, conn *pgconn.PgConn, query string) (rows [][]string, err error) {
	results, err := conn.Exec(ctx, query).ReadAll()
	for _, result := range results {
		for _, cells := range result.Rows {
			var row []string
			for _, cell := range cells {
				row = append(row, string(cell))
			}
			rows = append(rows, row)
		}
	}
	return rows, err
}

func literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(text) + "'"
}
