package mariadbtest

import (
	"context"
	"database/sql/driver"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

// blockers returns the session 0 as the holder of any lock that the session waits for. Only information_schema names the real
// holder, and it answers from a cache that is never refreshed while it is read often.
func (d *databases) blockers(ctx context.Context, _ string, session uint32) ([]uint32, error) {
	rows, err := sqlstore.QueryText(ctx, d.admin, "SHOW ENGINE INNODB STATUS; SHOW PROCESSLIST")
	if err != nil {
		return nil, failed("look for lock waits", err)
	}
	id := strconv.FormatUint(uint64(session), 10)
	innodbStatus, processes := rows[0][2], rows[1:]
	if waitsInInnoDB(innodbStatus, id) || waitsInServer(processes, id) {
		return []uint32{0}, nil
	}
	return nil, nil
}

func waitsInInnoDB(status, session string) bool {
	for _, transaction := range strings.Split(status, "\n---TRANSACTION ")[1:] {
		head, thread, _ := strings.Cut(transaction, " thread id ")
		if strings.HasPrefix(thread, session+",") && strings.Contains(head, "\nLOCK WAIT") {
			return true
		}
	}
	return false
}

func waitsInServer(processes [][]string, session string) bool {
	const idColumn, stateColumn = 0, 6
	return slices.ContainsFunc(processes, func(process []string) bool {
		state := process[stateColumn]
		return process[idColumn] == session && isLockWait(state)
	})
}

func isLockWait(state string) bool {
	return state == "User lock" || (strings.HasPrefix(state, "Waiting for") && strings.HasSuffix(state, " lock"))
}

func (d *databases) age(ctx context.Context, name string, by time.Duration) error {
	db, err := d.open(name)
	if err != nil {
		return err
	}
	var tables []table
	if saved := db.tables.Load(); saved != nil {
		tables = *saved
	} else if tables, err = d.readTables(ctx, db); err != nil {
		return failed("age the data", err)
	}
	var updates strings.Builder
	for _, t := range db.tracker.Load().toAge(ctx, tables) {
		ofTexts, err := db.agedTexts(ctx, t)
		if err != nil {
			return failed("age the texts", err)
		}
		updates.WriteString(t.ageStatement(by, ageing.RulesOf(ctx), ofTexts...))
	}
	return failed("age the data", db.transact(ctx, updates.String()))
}

func (d *databases) table(ctx context.Context, namespace, name string) (adapters.Rows, error) {
	db, err := d.open(namespace)
	if err != nil {
		return adapters.Rows{}, err
	}
	tables, err := d.readTables(ctx, db)
	if err != nil {
		return adapters.Rows{}, failed("read a table", err)
	}
	at := slices.IndexFunc(tables, func(t table) bool { return ageing.ColumnOf(t.name, "") == ageing.ColumnOf(name, "") })
	if at < 0 {
		return adapters.Rows{}, nil
	}
	db.tables.Store(&tables)
	rows, err := sqlstore.Query(ctx, db.DB, "SELECT * FROM "+tables[at].name)
	return rows, failed("read a table", err)
}

// ageStatement returns the UPDATE that ages a table, or "" if no column can hold a time. It also assigns to a timestamp that is
// to stay, because ON UPDATE CURRENT_TIMESTAMP would otherwise change it. sets are further assignments.
func (t table) ageStatement(by time.Duration, rules ageing.Rules, sets ...string) string {
	for _, c := range t.columns {
		name := quote(c.name)
		step := by
		if !rules.Moves(c.inKey, c.name, t.name) {
			step = 0
		}
		switch c.dataType {
		case "date":
			step = step.Truncate(24 * time.Hour)
			fallthrough
		case "timestamp", "datetime":
			const moveIfRecent = "%s = IF(datediff(%[1]s, now()) BETWEEN -%d AND %d, %[1]s - INTERVAL %[4]d MICROSECOND, %[1]s)"
			sets = append(sets, fmt.Sprintf(moveIfRecent, name, ageing.RecentDays, ageing.FutureDays, step.Microseconds()))
		case "int", "bigint", "decimal", "double":
			if step != 0 {
				sets = append(sets, fmt.Sprintf("%s = %[1]s - coalesce(%d DIV %s, 0)", name, step, ageing.EpochUnit(name)))
			}
		}
	}
	if sets == nil {
		return ""
	}
	return fmt.Sprintf("UPDATE %s SET %s;", t.name, strings.Join(sets, ", "))
}

func (d *databases) save(ctx context.Context, name string) (restore func(context.Context) error, err error) {
	db, err := d.open(name)
	if err != nil {
		return nil, err
	}
	tables, err := d.readTables(ctx, db)
	if err != nil {
		return nil, failed("save the data", err)
	}
	db.tables.Store(&tables)
	scripts := map[string]string{}
	for _, t := range tables {
		scripts[t.name], err = db.restoreScript(ctx, t)
		if err != nil {
			return nil, failed("save the data", err)
		}
	}
	tracker, err := d.trackChanges(ctx, db, tables)
	if err != nil {
		return nil, failed("save the data", err)
	}
	db.tracker.Store(tracker)
	return func(ctx context.Context) error {
		return failed("restore the data", tracker.restore(ctx, db, tables, scripts))
	}, nil
}

func (db *database) restoreScript(ctx context.Context, t table) (string, error) {
	var names, literals []string
	for _, c := range t.columns {
		names = append(names, quote(c.name))
		literals = append(literals, c.literal())
	}
	rows, err := sqlstore.QueryText(ctx, db.DB, fmt.Sprintf("SELECT concat_ws(',', %s) FROM %s", strings.Join(literals, ", "), t.name))
	if err != nil {
		return "", err
	}
	script := fmt.Sprintf("DELETE FROM %s;", t.name)
	if rows != nil {
		values := strings.Join(slices.Concat(rows...), "), (")
		script += fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s);", t.name, strings.Join(names, ", "), values)
	}
	return script, nil
}

func (c column) literal() string {
	value := quote(c.name)
	if c.dataType == "float" {
		value += " + 0e0" // a float is printed with six digits only
	}
	charset := "utf8mb4"
	for _, raw := range []string{"binary", "blob", "bit", "geom", "point", "linestring", "polygon", "vector"} {
		if strings.Contains(c.dataType, raw) {
			charset = "binary"
		}
	}
	return fmt.Sprintf(`coalesce(concat('_%s x''', hex(CONVERT(%s USING %[1]s)), ''''), 'NULL')`, charset, value)
}

func (db *database) transact(ctx context.Context, statements string) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err = conn.ExecContext(ctx, "BEGIN;"+statements+"COMMIT"); err != nil {
		_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // closes the connection, which rolls back
	}
	return err
}
