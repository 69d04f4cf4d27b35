package sqlitetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

// A column of SQLite holds values of any type, so ageing goes by each value. A time is a number since 1970, a Julian day, or a text
// that begins with a date and a time. Each driver ends that text in its own way, and whole seconds leave the end as it is.

// rollbackTimeout is for a transaction whose context has ended. database/sql rolls that back in the background.
const rollbackTimeout = time.Second

func (all *files) age(ctx context.Context, namespace string, by time.Duration) error {
	short, cancel := context.WithTimeout(ctx, rollbackTimeout)
	defer cancel()
	if err := all.settled(short, namespace); err != nil {
		return fmt.Errorf("sqlitetest: a transaction is open: %w", err)
	}
	f := all.Get(namespace)
	if err := f.readLayout(ctx); err != nil {
		return err
	}
	script := "BEGIN IMMEDIATE;" + f.layout.dropTriggers
	for table, columns := range f.layout.columns {
		var sets []string
		for _, column := range columns {
			aged, err := f.agedValue(ctx, table, column, by)
			if err != nil {
				return err
			}
			sets = append(sets, column+" = "+aged)
		}
		script += fmt.Sprintf("UPDATE %s SET %s;", table, strings.Join(sets, ", "))
	}
	_, err := f.own.ExecContext(ctx, script+f.layout.createTriggers+"COMMIT")
	if err != nil {
		_, _ = f.own.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
	}
	return err
}

func (f *file) agedValue(ctx context.Context, table, column string, by time.Duration) (string, error) {
	if slices.Contains(ageing.RulesOf(ctx).FromMessage, ageing.ColumnOf(table, column)) {
		return column, nil
	}
	ofText, err := f.agedText(ctx, table, column, by)
	const aged = `CASE
		WHEN typeof(%[1]s) IN ('text', 'blob') THEN %[2]s
		WHEN typeof(%[1]s) = 'real' AND abs(%[1]s - julianday()) < %[3]d THEN %[1]s - %[4]d / 86400e9
		ELSE %[1]s - coalesce(%[4]d / %[5]s, 0) END`
	return fmt.Sprintf(aged, column, ofText, ageing.RecentDays, by, ageing.EpochUnit(column)), err
}

func (f *file) agedText(ctx context.Context, table, column string, by time.Duration) (string, error) {
	ageText := ageing.RulesOf(ctx).AgeText
	if ageText == nil {
		const aged = `iif(%[1]s GLOB '????-??-?????:??:??*' AND julianday(substr(%[1]s, 1, 19)) - julianday() BETWEEN -%[2]d AND %[3]d,
			replace(datetime(substr(%[1]s, 1, 19), '%[4]d seconds'), ' ', substr(%[1]s, 11, 1)) || substr(%[1]s, 20), %[1]s)`
		return fmt.Sprintf(aged, column, ageing.RecentDays, ageing.FutureDays, -by/time.Second), nil
	}
	const read = "SELECT DISTINCT CAST(%s AS BLOB), typeof(%[1]s) FROM %s WHERE typeof(%[1]s) IN ('text', 'blob') AND CAST(%[1]s AS TEXT) GLOB '*[0-9][0-9][0-9][0-9]*'"
	rows, err := sqlstore.QueryText(ctx, f.own, fmt.Sprintf(read, column, table))
	var cases strings.Builder
	for _, row := range rows {
		stored, storageClass := row[0], row[1]
		if aged := ageText(column, stored); aged != stored {
			fmt.Fprintf(&cases, " WHEN x'%x' THEN CAST(x'%x' AS %s)", stored, aged, storageClass)
		}
	}
	if cases.Len() == 0 {
		return column, err
	}
	return fmt.Sprintf("CASE CAST(%s AS BLOB)%s ELSE %[1]s END", column, cases.String()), err
}

// layout is what ageing needs of a schema. Its names are quoted.
type layout struct {
	version int
	columns map[string][]string // that may hold a time, by table
	// A session cannot switch triggers off, and one of them may renew a time with each UPDATE.
	dropTriggers, createTriggers string
}

const listColumns = `
SELECT printf('"%w"', t.name), printf('"%w"', c.name), c.name FROM sqlite_master t, pragma_table_info(t.name) c
WHERE ` + isOwnTable + ` AND c.pk = 0
	AND c.name NOT IN (SELECT "from" FROM pragma_foreign_key_list(t.name))
	AND NOT EXISTS (SELECT 1 FROM pragma_index_list(t.name) i, pragma_index_info(i.name) k WHERE i."unique" AND k.name = c.name)`

func (f *file) readLayout(ctx context.Context) error {
	l := layout{columns: map[string][]string{}}
	if err := f.own.QueryRowContext(ctx, "PRAGMA schema_version").Scan(&l.version); err != nil || l.version == f.layout.version {
		return err
	}
	columns, columnsErr := sqlstore.QueryText(ctx, f.own, listColumns)
	triggers, triggersErr := sqlstore.QueryText(ctx, f.own, `SELECT printf('"%w"', name), sql FROM sqlite_master WHERE type = 'trigger'`)
	if err := errors.Join(columnsErr, triggersErr); err != nil {
		return err
	}
	for _, row := range columns {
		table, column, name := row[0], row[1], row[2]
		if !ageing.IsIdentifier(name) {
			l.columns[table] = append(l.columns[table], column)
		}
	}
	for _, row := range triggers {
		l.dropTriggers += "DROP TRIGGER " + row[0] + ";"
		l.createTriggers += row[1] + ";"
	}
	f.layout = l
	return nil
}
