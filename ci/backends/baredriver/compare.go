// Package baredriver runs the same statements through sqlitetest and on a bare driver, and compares all that the caller sees.
//
// It is a package because mattn's and ncruces' drivers register the same name, so they need two test binaries.
package baredriver

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/sqlitetest"
)

const schema = `CREATE TABLE t (n UNIQUE); CREATE TABLE child (n REFERENCES t (n) DEFERRABLE INITIALLY DEFERRED)`

type label string

type example struct {
	text string
	args []any
}

func with(text string, args ...any) example { return example{text, args} }

func examples() []example {
	return []example{
		with(`INSERT INTO t VALUES (?), (?), (?), (?), (?)`, int32(1), label("a"), []byte("b"), sql.NullString{}, time.Unix(1e9, 0).UTC()),
		with(`INSERT INTO t VALUES (?), (?)`, 1),
		with(`INSERT INTO t VALUES (1), (2) RETURNING n`),
		with(`INSERT INTO t VALUES (1), (1) RETURNING n`),
		with(`INSERT INTO child VALUES (1) RETURNING n`),
		with(`WITH c AS (SELECT 1) INSERT INTO t SELECT * FROM c RETURNING n`),
		with(`SELECT abs(column1) FROM (VALUES (1), (2), (-9223372036854775808))`),
		with(`SELECT * FROM missing`),
		with(`SELECT 'never ends`),

		with(`INSERT INTO t VALUES (1); INSERT INTO t VALUES (2), (3)`),
		with(`INSERT INTO t VALUES (1); INSERT INTO t VALUES (1); INSERT INTO t VALUES (2)`),
		with(`INSERT INTO t VALUES (?); INSERT INTO t VALUES (? + 10)`, 1, 2),
		with(`INSERT INTO t VALUES (?); INSERT INTO t VALUES (7)`, 1),
		with(`INSERT INTO t VALUES (?1); INSERT INTO t VALUES (?2)`, 1, 2),
		with(`INSERT INTO t VALUES ($1); INSERT INTO t VALUES ($1 + 10)`, 1),
		with(`INSERT INTO t VALUES (:b); INSERT INTO t VALUES (:a)`, sql.Named("a", 1), sql.Named("b", 2)),
		with(`INSERT INTO t VALUES (?); SELECT n FROM t`, 1),
		with("INSERT INTO t VALUES (1) RETURNING n; DELETE FROM child;\n"),
		with("INSERT INTO t AS [a;'] VALUES (';'); /* ; */ INSERT INTO t AS `b;` VALUES (2) -- ;"),
		with(`BEGIN; INSERT INTO t VALUES (1); INSERT INTO t VALUES (1); COMMIT`),
		with(`CREATE TRIGGER c AFTER INSERT ON t BEGIN SELECT CASE 1 WHEN 1 THEN 1 END; INSERT INTO t VALUES (9); END; INSERT INTO t VALUES (1)`),

		with(`PRAGMA busy_timeout`),
		with(`PRAGMA main.synchronous`),
		with(`PRAGMA busy_timeout = 0`),
		with(`PRAGMA synchronous = EXTRA`),
	}
}

// Compare takes the name of a registered driver.
func Compare(t *testing.T, driver string) {
	c := newComparison(t, driver, "")
	for _, e := range examples() {
		for name, call := range calls() {
			c.run(t, name+" "+e.text, func(s *side) { call(s, e) })
		}
	}
	for name, call := range calls() {
		c.run(t, name+" on a locked file", func(s *side) {
			scenarios.Must(s.rival.Exec("BEGIN IMMEDIATE"))
			call(s, with(`INSERT INTO t VALUES (?) RETURNING n`, 1))
		})
	}
	for _, lock := range []string{"deferred", "immediate", "exclusive"} {
		c := newComparison(t, driver, "?_txlock="+lock)
		for _, options := range []sql.TxOptions{{}, {ReadOnly: true}, {Isolation: sql.LevelSerializable}, {Isolation: sql.LevelSnapshot}} {
			c.run(t, fmt.Sprint(lock, options), func(s *side) { s.transact(&options) })
		}
	}
	compareFullDisk(t, driver)
}

func calls() map[string]func(*side, example) {
	return map[string]func(*side, example){
		"Exec":  func(s *side, e example) { s.noteResult(s.db.Exec(e.text, e.args...)) },
		"Query": func(s *side, e example) { s.noteRows(s.db.Query(e.text, e.args...)) },
		"QueryRow": func(s *side, e example) {
			var value sql.NullString
			s.succeeds("Scan", s.db.QueryRow(e.text, e.args...).Scan(&value))
		},
		"Query without Next": func(s *side, e example) {
			rows, err := s.db.Query(e.text, e.args...)
			if s.succeeds("Query", err) {
				s.succeeds("Close", rows.Close())
			}
		},
		"Stmt.Exec": func(s *side, e example) {
			stmt, err := s.db.Prepare(e.text)
			if s.succeeds("Prepare", err) {
				defer stmt.Close()
				s.noteResult(stmt.Exec(e.args...))
			}
		},
		"Stmt.Query": func(s *side, e example) {
			stmt, err := s.db.Prepare(e.text)
			if s.succeeds("Prepare", err) {
				defer stmt.Close()
				s.noteRows(stmt.Query(e.args...))
			}
		},
	}
}

type comparison struct {
	driver, parameters string
	kit                scenarios.Database[*sql.DB]
}

func newComparison(t *testing.T, driver, parameters string) comparison {
	return comparison{driver, parameters, sqlitetest.Database(t, driver, "file:app.db"+parameters, "")}
}

func (c comparison) run(t *testing.T, name string, script func(*side)) {
	const namespace = "compared"
	if err := c.kit.Prepare(t.Context(), namespace); err != nil {
		t.Fatal(err)
	}
	defer c.kit.Drop(t.Context(), namespace)
	dsn := "file:" + filepath.Join(t.TempDir(), "app.db") + c.parameters
	bare := play(script, func() (*sql.DB, error) { return sql.Open(c.driver, dsn) })
	kit := play(script, func() (*sql.DB, error) { return c.kit.Connect(t.Context(), namespace, c.kit.Upstreams) })
	if !slices.Equal(bare, kit) {
		t.Errorf("%s\nbare: %s\n kit: %s", name, strings.Join(bare, " | "), strings.Join(kit, " | "))
	}
}

// side is two connections to one file, and what they have returned.
type side struct {
	db, rival *sql.DB
	seen      []string
}

func play(script func(*side), open func() (*sql.DB, error)) []string {
	s := &side{db: scenarios.Must(open()), rival: scenarios.Must(open())}
	for _, db := range []*sql.DB{s.db, s.rival} {
		defer db.Close()
		db.SetMaxOpenConns(1)
		s.noteRows(db.Query(readPragmas))
		scenarios.Must(db.Exec("PRAGMA busy_timeout = 3; PRAGMA foreign_keys = ON; PRAGMA synchronous = OFF"))
	}
	scenarios.Must(s.db.Exec(schema))
	script(s)
	s.noteRows(s.db.Query(readPragmas))
	s.noteRows(s.db.Query("SELECT n FROM t"))
	s.noteRows(s.rival.Query("SELECT n FROM t"))
	return s.seen
}

const readPragmas = "SELECT timeout || '/' || synchronous AS pragmas FROM pragma_busy_timeout, pragma_synchronous()"

func (s *side) transact(options *sql.TxOptions) {
	tx, err := s.db.BeginTx(context.Background(), options)
	if !s.succeeds("BeginTx", err) {
		return
	}
	s.noteResult(s.rival.Exec("INSERT INTO t VALUES (1)"))
	s.noteRows(tx.Query("SELECT n FROM t"))
	s.noteResult(tx.Exec("INSERT INTO child VALUES (1)"))
	s.succeeds("Commit", tx.Commit())
	s.noteResult(s.db.Exec("INSERT INTO t VALUES (2)"))
}

func (s *side) succeeds(call string, err error) bool {
	// The kit gets the error of a statement's commit from Next. A driver's Close may join that with nil.
	if joined, ok := err.(interface{ Unwrap() []error }); ok && call == "Scan" {
		err = joined.Unwrap()[0]
	}
	if err != nil {
		s.seen = append(s.seen, fmt.Sprintf("%s: %T %v", call, err, err))
	}
	return err == nil
}

func (s *side) noteResult(result sql.Result, err error) {
	if s.succeeds("Exec", err) {
		s.seen = append(s.seen, fmt.Sprint("changed ", scenarios.Must(result.RowsAffected()), ", id ", scenarios.Must(result.LastInsertId())))
	}
}

func (s *side) noteRows(rows *sql.Rows, err error) {
	if !s.succeeds("Query", err) {
		return
	}
	s.seen = append(s.seen, fmt.Sprint(scenarios.Must(rows.Columns())))
	for rows.Next() {
		var value any
		s.succeeds("Scan", rows.Scan(&value))
		s.seen = append(s.seen, fmt.Sprintf("%T %v", value, value))
	}
	s.succeeds("Err", rows.Err())
	s.succeeds("Close", rows.Close())
}
