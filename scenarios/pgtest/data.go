package pgtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

const insufficientPrivilege = "42501"

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// failed names what failed. Missing rights become [errors.ErrUnsupported].
func failed(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case sqlState(err) == insufficientPrivilege:
		return fmt.Errorf("pgtest: %s: %w: %w", what, err, errors.ErrUnsupported)
	}
	return fmt.Errorf("pgtest: %s: %w", what, err)
}

func (d *databases) blockers(ctx context.Context, name string, session uint32) (by []uint32, err error) {
	db, err := d.open(ctx, name)
	if err != nil {
		return nil, err
	}
	err = db.QueryRow(ctx, "SELECT pg_blocking_pids($1)::bigint[]", int32(session)).Scan(&by)
	return by, failed("look for lock waits", err)
}

func (d *databases) age(ctx context.Context, name string, by time.Duration) error {
	db, err := d.open(ctx, name)
	if err != nil {
		return err
	}
	var tables []table
	if saved := db.tables.Load(); saved != nil {
		tables = *saved
	} else if tables, err = readTables(ctx, db.Pool); err != nil {
		return failed("age the data", err)
	}
	updates := ageUpdates(tables, ageing.RulesOf(ctx))
	return failed("age the data", db.rewrite(func() error { return db.age(ctx, updates, by) }))
}

func (db *database) age(ctx context.Context, updates []update, by time.Duration) error {
	log := db.log.Load()
	if log.age(ctx, updates, by) {
		return nil
	}
	var batch pgx.Batch
	if log.forget(); log != nil {
		batch.Queue(silence, "on")
	}
	for _, u := range updates {
		batch.Queue(u.text(), by.Nanoseconds())
	}
	return db.SendBatch(ctx, db.unpublished(&batch)).Close()
}

// ageUpdates ages a partitioned table as a whole if a key moves, because its rows may have to change their partition.
func ageUpdates(tables []table, rules ageing.Rules) (all []update) {
	families := map[string][]string{} // by root
	for _, t := range tables {
		families[t.Root] = append(families[t.Root], t.Name)
	}
	for _, t := range tables {
		names, target := []string{t.Name}, "ONLY "+t.Name
		if t.Root != "" {
			names = append([]string{t.Root}, families[t.Root]...)
		}
		t.Columns = slices.DeleteFunc(slices.Clone(t.Columns), func(c column) bool { return !c.holdsTimes() || !rules.Moves(c.InKey, c.Name, names...) })
		if t.Root != "" && slices.ContainsFunc(t.Columns, func(c column) bool { return c.InKey }) {
			if target = t.Root; t.Name != names[1] {
				continue
			}
		}
		if len(t.Columns) > 0 {
			all = append(all, update{t, target, names})
		}
	}
	return all
}

// table also makes ageing reach a table that the code has created since the data was saved.
func (d *databases) table(ctx context.Context, namespace, name string) (adapters.Rows, error) {
	db, readable, err := d.readableTables(ctx, namespace)
	at := slices.IndexFunc(readable, func(quoted string) bool { return strings.ReplaceAll(quoted, `"`, "") == name })
	if err != nil || at < 0 {
		return adapters.Rows{}, err
	}
	if saved := db.tables.Load(); saved != nil && !slices.ContainsFunc(*saved, func(t table) bool { return ageing.ColumnOf(t.Name, "") == ageing.ColumnOf(name, "") }) {
		if tables, err := readTables(ctx, db.Pool); err == nil { // otherwise its times count as unmoved
			db.tables.Store(&tables)
		}
	}
	return d.query(ctx, namespace, "SELECT * FROM "+readable[at], "")
}

// update ages a table. It moves all times of a row at once, because a constraint may compare them.
type update struct {
	table  // with the columns that can hold a time
	target string
	writes []string // the tables whose rows it may change
}

// text has $1 for the nanoseconds. It ends with its condition.
func (u update) text() string {
	var sets, conditions []string
	for _, c := range u.Columns {
		recent, step := c.ageing()
		sets = append(sets, fmt.Sprintf("%s = CASE WHEN %s THEN %[1]s - %[3]s ELSE %[1]s END", c.Name, recent, step))
		conditions = append(conditions, recent)
	}
	return fmt.Sprintf("UPDATE %s SET %s WHERE (%s)", u.target, strings.Join(sets, ", "), strings.Join(conditions, " OR "))
}

// holdsTimes reports whether the column's type can.
func (c column) holdsTimes() bool {
	return slices.Contains([]string{"timestamp with time zone", "timestamp without time zone", "date", "integer", "bigint", "numeric", "double precision"}, c.Type)
}

// ageing returns the condition for a value that moves, and by how much it does.
func (c column) ageing() (recent, step string) {
	switch {
	case strings.HasPrefix(c.Type, "timestamp"):
		return fmt.Sprintf("%s BETWEEN now() - interval '%d days' AND now() + interval '%d days'", c.Name, ageing.RecentDays, ageing.FutureDays),
			"$1::bigint / 1000 * interval '1 microsecond'"
	case c.Type == "date":
		return fmt.Sprintf("%s BETWEEN current_date - %d AND current_date + %d", c.Name, ageing.RecentDays, ageing.FutureDays), fmt.Sprintf("($1::bigint / %d)::int", 24*time.Hour)
	}
	return ageing.EpochUnit(c.Name) + " > 0", "$1::bigint / " + ageing.EpochUnit(c.Name)
}
