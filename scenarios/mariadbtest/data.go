package mariadbtest

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

// isDenied reports whether the user lacks a right: to a database, a table, a column, a routine, or a global one.
func isDenied(err error) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && slices.Contains([]uint16{1044, 1045, 1142, 1143, 1370, 1227}, e.Number)
}

// failed names what failed. Missing rights become [errors.ErrUnsupported].
func failed(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case isDenied(err):
		return fmt.Errorf("mariadbtest: %s: %w: %w", what, err, errors.ErrUnsupported)
	}
	return fmt.Errorf("mariadbtest: %s: %w", what, err)
}

// blockers returns the session 0 for every wait. Only information_schema names the holder, and it answers from a cache that is
// never refreshed while it is read often.
func (d *databases) blockers(ctx context.Context, _ string, session uint32) ([]uint32, error) {
	rows, err := queryText(ctx, d.admin, "SHOW ENGINE INNODB STATUS; SHOW PROCESSLIST")
	if err != nil {
		return nil, failed("look for lock waits", err)
	}
	id := strconv.FormatUint(uint64(session), 10)
	for _, transaction := range strings.Split(rows[0][2], "\n---TRANSACTION ")[1:] {
		head, thread, _ := strings.Cut(transaction, " thread id ")
		if strings.HasPrefix(thread, id+",") && strings.Contains(head, "\nLOCK WAIT") {
			return []uint32{0}, nil
		}
	}
	for _, process := range rows[1:] {
		state := process[6]
		if process[0] == id && (state == "User lock" || strings.HasPrefix(state, "Waiting for") && strings.HasSuffix(state, " lock")) {
			return []uint32{0}, nil
		}
	}
	return nil, nil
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
	for _, t := range db.written.Load().toAge(ctx, tables) {
		updates.WriteString(t.ageStatement(by, ageing.RulesOf(ctx)))
	}
	return failed("age the data", db.transact(ctx, updates.String()))
}

// table also makes ageing reach a table that the code has created since the data was saved.
func (d *databases) table(ctx context.Context, namespace, name string) (adapters.Rows, error) {
	db, err := d.open(namespace)
	if err != nil {
		return adapters.Rows{}, err
	}
	tables, err := d.readTables(ctx, db)
	at := slices.IndexFunc(tables, func(t table) bool { return ageing.ColumnOf(t.name, "") == ageing.ColumnOf(name, "") })
	if err != nil || at < 0 {
		return adapters.Rows{}, failed("read a table", err)
	}
	db.tables.Store(&tables)
	rows, err := queryRows(ctx, db.DB, "SELECT * FROM "+tables[at].name)
	return rows, failed("read a table", err)
}

// ageStatement assigns to each timestamp, which keeps ON UPDATE CURRENT_TIMESTAMP from doing so. The result is empty if no column
// can hold a time.
func (t table) ageStatement(by time.Duration, rules ageing.Rules) string {
	var sets []string
	for _, c := range t.columns {
		name, step := quote(c.name), by
		if !rules.Moves(c.inKey, c.name, t.name) {
			step = 0
		}
		switch c.dataType {
		case "date":
			step = step.Truncate(24 * time.Hour)
			fallthrough
		case "timestamp", "datetime":
			sets = append(sets, fmt.Sprintf("%s = IF(datediff(%[1]s, now()) BETWEEN -%d AND %d, %[1]s - INTERVAL %[4]d MICROSECOND, %[1]s)", name, ageing.RecentDays, ageing.FutureDays, step.Microseconds()))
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
		var names, literals []string
		for _, c := range t.columns {
			names, literals = append(names, quote(c.name)), append(literals, c.literal())
		}
		rows, err := queryText(ctx, db.DB, fmt.Sprintf("SELECT concat_ws(',', %s) FROM %s", strings.Join(literals, ", "), t.name))
		if err != nil {
			return nil, failed("save the data", err)
		}
		if scripts[t.name] = fmt.Sprintf("DELETE FROM %s;", t.name); rows != nil {
			scripts[t.name] += fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s);", t.name, strings.Join(names, ", "), strings.Join(slices.Concat(rows...), "), ("))
		}
	}
	w, err := d.follow(ctx, db, tables)
	if err != nil {
		return nil, failed("save the data", err)
	}
	db.written.Store(w)
	return func(ctx context.Context) error {
		return failed("restore the data", w.restore(ctx, db, tables, scripts))
	}, nil
}

// literal returns an expression that gives the column's value as an SQL literal.
func (c column) literal() string {
	value, charset := quote(c.name), "utf8mb4"
	if c.dataType == "float" {
		value += " + 0e0" // a float is printed with six digits only
	}
	for _, raw := range []string{"binary", "blob", "bit", "geom", "point", "linestring", "polygon", "vector"} {
		if strings.Contains(c.dataType, raw) {
			charset = "binary"
		}
	}
	return fmt.Sprintf(`coalesce(concat('_%s x''', hex(CONVERT(%s USING %[1]s)), ''''), 'NULL')`, charset, value)
}

// transact runs statements as one transaction, in one round trip.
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
