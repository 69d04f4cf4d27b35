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

// truncateEvery is the number of restores after which the dead rows go. VACUUM would also change the query plans.
const truncateEvery = 200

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
	var batch pgx.Batch
	for _, update := range ageStatements(tables, ageing.RulesOf(ctx)) {
		batch.Queue(update, by.Nanoseconds())
	}
	return failed("age the data", db.SendBatch(ctx, &batch).Close())
}

// ageStatements ages a partitioned table as a whole if a key moves, because its rows may have to change their partition.
func ageStatements(tables []table, rules ageing.Rules) (all []string) {
	families := map[string][]string{} // by root
	for _, t := range tables {
		families[t.Root] = append(families[t.Root], t.Name)
	}
	for _, t := range tables {
		names, target := []string{t.Name}, "ONLY "+t.Name
		if t.Root != "" {
			names = append([]string{t.Root}, families[t.Root]...)
		}
		t.Columns = slices.DeleteFunc(slices.Clone(t.Columns), func(c column) bool { return !rules.Moves(c.InKey, c.Name, names...) })
		if t.Root != "" && slices.ContainsFunc(t.Columns, func(c column) bool { return c.InKey }) {
			if target = t.Root; t.Name != names[1] {
				continue
			}
		}
		if update := t.ageStatement(target); update != "" {
			all = append(all, update)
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

// ageStatement moves all times of a row at once, because a constraint may compare them. $1 is in nanoseconds. The result is empty if
// no column can hold a time.
func (t table) ageStatement(target string) string {
	var sets, conditions []string
	for _, c := range t.Columns {
		var recent, step string
		switch c.Type {
		case "timestamp with time zone", "timestamp without time zone":
			recent = fmt.Sprintf("%s BETWEEN now() - interval '%d days' AND now() + interval '%d days'", c.Name, ageing.RecentDays, ageing.FutureDays)
			step = "$1::bigint / 1000 * interval '1 microsecond'"
		case "date":
			recent = fmt.Sprintf("%s BETWEEN current_date - %d AND current_date + %d", c.Name, ageing.RecentDays, ageing.FutureDays)
			step = fmt.Sprintf("($1::bigint / %d)::int", 24*time.Hour)
		case "integer", "bigint", "numeric", "double precision":
			recent, step = ageing.EpochUnit(c.Name)+" > 0", "$1::bigint / "+ageing.EpochUnit(c.Name)
		}
		if recent != "" {
			sets = append(sets, fmt.Sprintf("%s = CASE WHEN %s THEN %[1]s - %[3]s ELSE %[1]s END", c.Name, recent, step))
			conditions = append(conditions, recent)
		}
	}
	if sets == nil {
		return ""
	}
	return fmt.Sprintf("UPDATE %s SET %s WHERE %s", target, strings.Join(sets, ", "), strings.Join(conditions, " OR "))
}

func (d *databases) save(ctx context.Context, name string) (restore func(context.Context) error, err error) {
	db, err := d.open(ctx, name)
	if err != nil {
		return nil, err
	}
	tables, err := readTables(ctx, db.Pool)
	if err != nil {
		return nil, failed("save the data", err)
	}
	db.tables.Store(&tables)
	var names, selects, deletes, inserts, rows []string
	for _, t := range tables {
		names = append(names, t.Name)
		selects = append(selects, "(SELECT coalesce(array_agg(r.*)::text, '') FROM ONLY "+t.Name+" r)")
		deletes = append(deletes, "DELETE FROM ONLY "+t.Name)
	}
	if err := db.QueryRow(ctx, "SELECT ARRAY["+strings.Join(selects, ", ")+"]").Scan(&rows); err != nil {
		return nil, failed("save the data", err)
	}
	for i, t := range tables {
		if rows[i] != "" {
			inserts = append(inserts, t.insertStatement(fmt.Sprintf("($1::text[])[%d]", i+1)))
		}
	}
	empty, fill := asOneStatement(deletes), asOneStatement(inserts)
	return func(ctx context.Context) error {
		var batch pgx.Batch // one transaction
		if db.restores.Add(1)%truncateEvery == 0 {
			batch.Queue("TRUNCATE " + strings.Join(names, ", ") + " CASCADE")
		} else {
			batch.Queue(empty)
		}
		if inserts != nil {
			batch.Queue(fill, rows)
		}
		return failed("restore the data", db.SendBatch(ctx, &batch).Close())
	}, nil
}

// insertStatement inserts rows from the text of an array.
func (t table) insertStatement(array string) string {
	var names []string
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %[2]s FROM unnest(%[3]s::%[1]s[])", t.Name, strings.Join(names, ", "), array)
}

// asOneStatement makes the order of the tables irrelevant, because foreign keys are checked at the end of a statement.
func asOneStatement(statements []string) string {
	var parts []string
	for i, s := range statements {
		parts = append(parts, fmt.Sprintf("s%d AS (%s)", i, s))
	}
	return "WITH " + strings.Join(parts, ", ") + " SELECT"
}
