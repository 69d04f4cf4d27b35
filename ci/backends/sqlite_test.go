package backends

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/sqlitetest"
)

// setting is a driver with a DSN.
type setting struct{ name, driver, dsn string }

func mattn() setting { return setting{"mattn", "sqlite3", "app.db?_journal_mode=WAL"} }
func modernc() setting {
	return setting{"modernc", "sqlite", "file:app.db?_pragma=busy_timeout(5000)&_pragma=journal_mode(WAL)"}
}

func (s setting) store(t testing.TB, schema string, open func(*sql.DB) scenarios.Store) scenarios.Harness {
	return sqlitetest.Database(t, s.driver, s.dsn, schema).Store(open)
}

func (s setting) oneProcess(t testing.TB, schema string, open func(*sql.DB) scenarios.Store) scenarios.Harness {
	return sqlitetest.OneProcess(t, s.driver, s.dsn, schema).Store(open)
}

func TestSQLiteHasOnlyFaultsOfFile(t *testing.T) {
	r := wantComplete(t, modernc().store(t, claimsSchema, claimsWith(none)), acceptsBareRefusal)
	if slices.Contains(r.Scope.FaultClasses, "network") || len(r.Toxics)+len(r.Scope.OfServer) > 0 {
		t.Errorf("the pass claims the classes %v, and the toxics %v", r.Scope.FaultClasses, r.Toxics)
	}
}

func TestRightSQLiteStores(t *testing.T) {
	for _, s := range []setting{
		mattn(),
		{"rollback journal", "sqlite3", "app.db"},
		{"immediate", "sqlite3", "app.db?_journal_mode=WAL&_txlock=immediate"},
		{"no busy timeout", "sqlite", "app.db"},
	} {
		t.Run(s.name+"/claims", func(t *testing.T) { wantComplete(t, s.store(t, claimsSchema, claimsWith(none)), acceptsBareRefusal) })
		t.Run(s.name+"/inbox", func(t *testing.T) { wantComplete(t, s.store(t, inboxSchema, inboxWith(none))) })
		t.Run(s.name+"/GORM", func(t *testing.T) { wantComplete(t, s.store(t, "", inboxOnGORM)) })
	}
}

func TestSQLiteRaceHasItsLine(t *testing.T) {
	for _, s := range []setting{mattn(), modernc()} {
		r := wantViolation(t, s.store(t, claimsSchema, claimsWith(race)), model.ExclusiveClaim)
		if !strings.Contains(r.Reasons[0].Source, "sqlite_stores_test.go:") || !strings.Contains(r.Explain(), "INSERT INTO claims") {
			t.Errorf("%s: the failure lacks its statement or its line", s.name)
		}
	}
}

func TestWrongSQLiteStores(t *testing.T) {
	wantViolation(t, mattn().store(t, claimsSchema, claimsWith(takeover)), model.StaleClaimRefused, model.DoneStaysDone)
	wantViolation(t, mattn().store(t, claimsSchema, lockedInMemory), model.ExclusiveClaim)
	for _, f := range []flaw{markFirst, blindCommit, busyIsDone} {
		t.Run(string(f), func(t *testing.T) {
			wantViolation(t, mattn().store(t, inboxSchema, inboxWith(f)), model.NoLostEffect, model.TypedAnswers)
		})
	}
}

func TestOneProcessFailsStatements(t *testing.T) {
	wantViolation(t, mattn().oneProcess(t, inboxSchema, inboxWith(blindCommit)), model.NoLostEffect)
}

func TestOneProcessMayLockInMemory(t *testing.T) {
	wantComplete(t, mattn().oneProcess(t, claimsSchema, lockedInMemory), acceptsBareRefusal)
	wantViolation(t, mattn().oneProcess(t, claimsSchema, claimsWith(race)), model.ExclusiveClaim)
}

// fatal keeps the text with which a test has ended.
type fatal struct {
	testing.TB
	text string
}

func (f *fatal) Fatal(parts ...any) {
	f.text = fmt.Sprint(parts...)
	runtime.Goexit()
}

func TestSQLiteRefusesBadInput(t *testing.T) {
	for _, c := range []struct{ driver, dsn, schema, want string }{
		{"sqlite4", "app.db", "", `no driver is registered as "sqlite4"`},
		{"sqlite3", "app.db", "CREATE TABEL inbox (key)", `the schema fails: near "TABEL"`},
		{"sqlite3", "app.db", "CREATE TABLE a (n);\n\nCREATE TABLE b (\nn,\n);", "schema:5: )"},
		{"sqlite", "app.db", "\nCREATE TABLE a (n", "schema:2: CREATE TABLE a"},
		{"sqlite", "app.db", "\nCREATE TABLE 'a (n)", "schema:2: the quote"},
		{"sqlite3", ":memory:", "", "a database in memory"},
		{"sqlite", "file:app?mode=memory&cache=shared", "", "a database in memory"},
		{"sqlite3", "_txlock=immediate", "", `have to follow a "?"`},
		{"sqlite3", "app.db?_txlock=sometimes", "", "_txlock"},
	} {
		ended := &fatal{TB: t}
		var wait sync.WaitGroup
		wait.Go(func() { sqlitetest.Database(ended, c.driver, c.dsn, c.schema) })
		wait.Wait()
		if !strings.Contains(ended.text, c.want) {
			t.Errorf("%+v: the error is %q", c, ended.text)
		}
	}
}

func TestSQLiteLeavesPathOfDSNAlone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "production.db")
	setting{driver: "sqlite3", dsn: path}.store(t, inboxSchema, inboxWith(none))
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the kit has opened the path: %v", err)
	}
}

func BenchmarkSQLitePass(b *testing.B) {
	for b.Loop() {
		wantComplete(b, mattn().store(b, claimsSchema, claimsWith(none)), acceptsBareRefusal)
	}
}

func BenchmarkSQLiteRace(b *testing.B) {
	for b.Loop() {
		wantViolation(b, mattn().store(b, claimsSchema, claimsWith(race)), model.ExclusiveClaim)
	}
}
