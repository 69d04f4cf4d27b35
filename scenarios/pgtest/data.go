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
	if err := db.writeDespitePublications(func() error { return db.ageTexts(ctx, tables) }); err != nil {
		return failed("age the texts", err)
	}
	updates := ageUpdates(tables, ageing.RulesOf(ctx))
	return failed("age the data", db.writeDespitePublications(func() error { return db.age(ctx, updates, by) }))
}

func (db *database) age(ctx context.Context, updates []update, by time.Duration) error {
	log := db.log.Load()
	if log.age(ctx, updates, by) {
		return nil
	}
	var batch pgx.Batch
	if log != nil {
		log.forget()
		batch.Queue(silence, "on")
	}
	for _, u := range updates {
		batch.Queue(u.text(), by.Nanoseconds())
	}
	return db.SendBatch(ctx, db.unpublished(&batch)).Close()
}

// ageUpdates returns an update for each table that has times to move. If a key moves, it updates a partitioned table as a whole,
// because its rows may have to change their partition.
func ageUpdates(tables []table, rules ageing.Rules) (updates []update) {
	partitions := map[string][]string{} // by root
	for _, t := range tables {
		partitions[t.Root] = append(partitions[t.Root], t.Name)
	}
	for _, t := range tables {
		isPartition := t.Root != ""
		names := []string{t.Name}
		if isPartition {
			names = append([]string{t.Root}, partitions[t.Root]...)
		}
		stays := func(c column) bool { return !c.mayHoldTime() || !rules.Moves(c.InKey, c.Name, names...) }
		t.Columns = slices.DeleteFunc(slices.Clone(t.Columns), stays)
		mayChangePartition := isPartition && slices.ContainsFunc(t.Columns, func(c column) bool { return c.InKey })
		target := "ONLY " + t.Name
		if mayChangePartition {
			if t.Name != partitions[t.Root][0] {
				continue // the update of the first partition covers this one
			}
			target = t.Root
		}
		if len(t.Columns) > 0 {
			updates = append(updates, update{table: t, target: target, writes: names})
		}
	}
	return updates
}

// table returns the rows of a table. If the code has created the table since the data was saved, it also refreshes db.tables, so
// that ageing reaches the table.
func (d *databases) table(ctx context.Context, namespace, name string) (adapters.Rows, error) {
	db, readable, err := d.readableTables(ctx, namespace)
	if err != nil {
		return adapters.Rows{}, err
	}
	at := slices.IndexFunc(readable, func(quoted string) bool { return strings.ReplaceAll(quoted, `"`, "") == name })
	if at < 0 {
		return adapters.Rows{}, nil
	}
	hasName := func(t table) bool { return ageing.ColumnOf(t.Name, "") == ageing.ColumnOf(name, "") }
	if saved := db.tables.Load(); saved != nil && !slices.ContainsFunc(*saved, hasName) {
		if tables, err := readTables(ctx, db.Pool); err == nil { // otherwise its times count as unmoved
			db.tables.Store(&tables)
		}
	}
	return d.query(ctx, namespace, "SELECT * FROM "+readable[at], "")
}

func quote(identifier string) string { return pgx.Identifier{identifier}.Sanitize() }

// update ages a table. It moves all times of a row at once, because a constraint may compare them.
type update struct {
	table  // with the columns that can hold a time
	target string
	writes []string // the tables whose rows it may change
}

// text returns the statement, with $1 for the nanoseconds. It ends with its WHERE clause, so a caller can append a condition.
func (u update) text() string {
	var sets, conditions []string
	for _, c := range u.Columns {
		recent, step := c.ageing()
		sets = append(sets, fmt.Sprintf("%s = CASE WHEN %s THEN %[1]s - %[3]s ELSE %[1]s END", c.Name, recent, step))
		conditions = append(conditions, recent)
	}
	return fmt.Sprintf("UPDATE %s SET %s WHERE (%s)", u.target, strings.Join(sets, ", "), strings.Join(conditions, " OR "))
}

func (c column) mayHoldTime() bool {
	switch c.Type {
	case "timestamp with time zone", "timestamp without time zone", "date", "integer", "bigint", "numeric", "double precision":
		return true
	}
	return false
}

// ageing returns two SQL expressions: the condition under which a value moves, and the step by which it moves.
func (c column) ageing() (recent, step string) {
	switch {
	case strings.HasPrefix(c.Type, "timestamp"):
		recent = fmt.Sprintf("%s BETWEEN now() - interval '%d days' AND now() + interval '%d days'",
			c.Name, ageing.RecentDays, ageing.FutureDays)
		step = "$1::bigint / 1000 * interval '1 microsecond'"
	case c.Type == "date":
		recent = fmt.Sprintf("%s BETWEEN current_date - %d AND current_date + %d", c.Name, ageing.RecentDays, ageing.FutureDays)
		step = fmt.Sprintf("($1::bigint / %d)::int", 24*time.Hour)
	default: // a number since 1970
		recent = ageing.EpochUnit(c.Name) + " > 0"
		step = "$1::bigint / " + ageing.EpochUnit(c.Name)
	}
	return recent, step
}
