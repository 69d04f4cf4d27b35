package mariadbserver

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/namespaces"
)

// On an existing MariaDB, the sign of life is a lock (GET_LOCK). The server releases it when the connection ends; a stopped
// process keeps it. Each guest also creates an empty table with the name of its lock, its marker. What a process has made is
// removed only if there is a marker of it, and none of its locks.

// mariaDBGuest holds its lock until leave.
type mariaDBGuest struct {
	db     *sql.DB // with one connection at most
	marker mariaDBObject
	stop   context.CancelFunc
	left   chan struct{}
}

// mariaDBObject is a database, or a table of the DSN's database.
type mariaDBObject struct{ kind, name string }

func (o mariaDBObject) drop() string {
	return "DROP " + o.kind + " IF EXISTS `" + strings.ReplaceAll(o.name, "`", "``") + "`"
}

func (o mariaDBObject) isMarker() bool {
	owner := namespaces.Owner(o.name)
	return owner != "" && strings.HasPrefix(o.name, owner+server.MarkerName)
}

// visitMariaDB makes this process a guest, and removes what killed runs left. The run goes on if that is impossible. It
// returns what to do at the end, and a note for the Description. It closes db.
func visitMariaDB(ctx context.Context, db *sql.DB, c *mysql.Config) (leave func() error, note string) {
	if server.IsWorkerProcess() {
		return db.Close, ""
	}
	ctx, cancel := context.WithTimeout(ctx, server.CleanupLimit)
	defer cancel()
	db.SetMaxOpenConns(1)
	g := &mariaDBGuest{db: db, marker: mariaDBObject{"TABLE", namespaces.OfThisProcess() + server.MarkerName + server.NewGuestID()}, left: make(chan struct{})}
	create := "CREATE TABLE " + g.marker.name + " (n int)"
	if c.DBName == "" {
		g.marker.kind, create = "DATABASE", "CREATE DATABASE "+g.marker.name
	}
	err := g.takeLock(ctx)
	if err == nil {
		_, err = db.ExecContext(ctx, create)
	}
	if err != nil {
		return db.Close, server.NoteRemoved(0, "tables and databases", server.WithoutSecrets(err, c.Passwd))
	}
	n, err := removeKilledMariaDBRuns(ctx, db)
	watch, stop := context.WithCancel(context.Background())
	g.stop = stop
	go g.keepLock(watch)
	return g.leave, server.NoteRemoved(n, "tables and databases", server.WithoutSecrets(err, c.Passwd))
}

// takeLock succeeds if this connection has the lock already.
func (g *mariaDBGuest) takeLock(ctx context.Context) error {
	var taken sql.NullBool
	if err := g.db.QueryRowContext(ctx, "SELECT GET_LOCK('"+g.marker.name+"', 0)").Scan(&taken); err != nil {
		return err
	}
	if !taken.Bool {
		return errors.New("the server gives no locks")
	}
	return nil
}

// keepLock takes the lock again whenever the connection broke. At the end it removes the marker.
func (g *mariaDBGuest) keepLock(ctx context.Context) {
	defer close(g.left)
	look := time.Tick(server.RenewEvery)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-look:
			if used, err := isMariaDBLocked(ctx, g.db, g.marker.name); err == nil && !used {
				_ = g.takeLock(ctx) // after an error the next look tries again
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), server.LeaveLimit)
	defer cancel()
	_, _ = g.db.ExecContext(ctx, g.marker.drop()) // after an error the next run removes it
}

func isMariaDBLocked(ctx context.Context, db *sql.DB, name string) (used bool, err error) {
	err = db.QueryRowContext(ctx, "SELECT IS_USED_LOCK('"+name+"') IS NOT NULL").Scan(&used)
	return used, err
}

func (g *mariaDBGuest) leave() error {
	g.stop()
	<-g.left
	return g.db.Close()
}

// removeKilledMariaDBRuns removes what processes made that no longer give a sign of life, and returns the number of things.
func removeKilledMariaDBRuns(ctx context.Context, db *sql.DB) (removed int, err error) {
	all, err := listMariaDBObjects(ctx, db)
	if err != nil {
		return 0, err
	}
	killed, err := killedMariaDBRuns(ctx, db, all)
	if err != nil || len(killed) == 0 {
		return 0, err
	}
	select { // a run whose connection broke takes its lock again
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(server.ReturnLimit):
	}
	if killed, err = killedMariaDBRuns(ctx, db, all); err != nil {
		return 0, err
	}
	if err := dropUsers(ctx, db, killed); err != nil {
		return 0, err
	}
	// The markers come last: if this run is killed, too, the next one finds the rest by them.
	for _, markers := range []bool{false, true} {
		for _, o := range all {
			if !killed[namespaces.Owner(o.name)] || o.isMarker() != markers {
				continue
			}
			if _, err := db.ExecContext(ctx, o.drop()); err != nil {
				return removed, err
			}
			if !markers {
				removed++
			}
		}
	}
	return removed, nil
}

// dropUsers removes the users and roles of these owners: each test of a message handler has its own.
func dropUsers(ctx context.Context, db *sql.DB, owners map[string]bool) error {
	for owner := range owners {
		var accounts sql.NullString
		const list = "SELECT group_concat(DISTINCT grantee) FROM information_schema.user_privileges WHERE locate(?, grantee) = 2"
		err := db.QueryRowContext(ctx, list, owner).Scan(&accounts)
		if accounts.Valid {
			_, err = db.ExecContext(ctx, "DROP USER IF EXISTS "+accounts.String)
		}
		if err != nil {
			return err
		}
		// MySQL lists roles among the users, and may lack this table.
		const listRoles = "SELECT group_concat(DISTINCT role_name) FROM information_schema.applicable_roles WHERE locate(?, role_name) = 1"
		if db.QueryRowContext(ctx, listRoles, owner).Scan(&accounts) == nil && accounts.Valid {
			if _, err := db.ExecContext(ctx, "DROP ROLE IF EXISTS "+accounts.String); err != nil {
				return err
			}
		}
	}
	return nil
}

func listMariaDBObjects(ctx context.Context, db *sql.DB) (all []mariaDBObject, err error) {
	rows, err := db.QueryContext(ctx, `SELECT 'DATABASE', schema_name FROM information_schema.schemata WHERE schema_name LIKE 'effectonce\_%'
		UNION ALL SELECT 'TABLE', table_name FROM information_schema.tables
		WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE' AND table_name LIKE 'effectonce\_%'`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var o mariaDBObject
		if err := rows.Scan(&o.kind, &o.name); err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, rows.Err()
}

// killedMariaDBRuns returns the owners that have a marker and hold no lock.
func killedMariaDBRuns(ctx context.Context, db *sql.DB, all []mariaDBObject) (map[string]bool, error) {
	killed, alive := map[string]bool{}, map[string]bool{namespaces.OfThisProcess(): true}
	for _, o := range all {
		owner := namespaces.Owner(o.name)
		if !o.isMarker() || alive[owner] {
			continue
		}
		used, err := isMariaDBLocked(ctx, db, o.name)
		if err != nil {
			return nil, err
		}
		if killed[owner] = true; used {
			alive[owner] = true
			delete(killed, owner)
		}
	}
	return killed, nil
}
