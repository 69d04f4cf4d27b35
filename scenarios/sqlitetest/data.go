package sqlitetest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

// bind returns no argument for a statement without a parameter, because a driver may refuse that.
func bind(statement, id string) (bound string, args []any, err error) {
	bound, err = sqlscript.Bind(sqlscript.SQLite, statement, func() string {
		args = []any{id}
		return "$1"
	})
	return bound, args, err
}

func (all *files) query(ctx context.Context, namespace, query, id string) (adapters.Rows, error) {
	bound, args, err := bind(query, id)
	if err != nil {
		return adapters.Rows{}, err
	}
	rows, err := sqlstore.Query(ctx, all.Get(namespace).reader, bound, args...)
	sqlstore.ShowBytesAsHex(rows)
	return rows, err
}

func (all *files) write(ctx context.Context, namespace, text, id string) error {
	statements, err := sqlscript.SplitSeed(sqlscript.SQLite, text)
	if err != nil {
		return err
	}
	tx, err := all.Get(namespace).shared.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // fails after the commit
	for _, s := range statements {
		bound, args, err := bind(s.Text, id)
		if err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, bound, args...); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func (f *file) tableNames(ctx context.Context) ([]string, error) {
	rows, err := sqlstore.QueryText(ctx, f.own, "SELECT name FROM sqlite_master t WHERE "+isOwnTable)
	return slices.Concat(rows...), err
}

func (all *files) table(ctx context.Context, namespace, name string) (adapters.Rows, error) {
	f := all.Get(namespace)
	names, err := f.tableNames(ctx)
	if !slices.Contains(names, name) {
		return adapters.Rows{}, err
	}
	return sqlstore.Query(ctx, f.own, "SELECT * FROM "+quote(name))
}

func (all *files) checksums(ctx context.Context, namespace string) (map[string]string, error) {
	f := all.Get(namespace)
	names, err := f.tableNames(ctx)
	sums := map[string]string{}
	for _, name := range names {
		lines, err := f.dump(ctx, name)
		if err != nil {
			return nil, err
		}
		slices.Sort(lines)
		sums[name] = fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(lines, ""))))
	}
	return sums, err
}

// dump returns a line for each row. SQLite spells the values, because a driver would change the form of a time.
func (f *file) dump(ctx context.Context, table string) (lines []string, err error) {
	columns, err := sqlstore.Query(ctx, f.own, "SELECT name FROM pragma_table_info(?)", table)
	if err != nil {
		return nil, err
	}
	const literal = `iif(typeof(%s) = 'text', 'CAST(x''' || hex(%[1]s) || ''' AS TEXT)', quote(%[1]s))` // quote ends a text at a NUL
	var literals []string
	for _, column := range slices.Concat(columns.Values...) {
		literals = append(literals, fmt.Sprintf(literal, quote(column)))
	}
	rows, err := sqlstore.QueryText(ctx, f.own, "SELECT "+strings.Join(literals, ", ")+" FROM "+quote(table))
	for _, row := range rows {
		lines = append(lines, strings.Join(row, ", ")+"\n")
	}
	return lines, err
}

// copyTable copies the rows into a temporary table, which only the kit's connection sees. It returns the script that restores them.
func (f *file) copyTable(ctx context.Context, table string) (refill string, err error) {
	columns, err := sqlstore.Query(ctx, f.own, "SELECT name FROM pragma_table_info(?)", table)
	if err != nil {
		return "", err
	}
	var values []string
	for _, column := range slices.Concat(columns.Values...) {
		values = append(values, "+"+quote(column)) // the plus drops the affinity, so the copy converts no value
	}
	saved := "temp." + quote("effectonce_saved_"+table)
	script := fmt.Sprintf("DROP TABLE IF EXISTS %s; CREATE TABLE %[1]s AS SELECT %s FROM %s", saved, strings.Join(values, ", "), quote(table))
	_, err = f.own.ExecContext(ctx, script)
	return fmt.Sprintf("DELETE FROM %s; INSERT INTO %[1]s SELECT * FROM %s;", quote(table), saved), err
}

func (all *files) save(ctx context.Context, namespace string) (restore func(context.Context) error, err error) {
	f := all.Get(namespace)
	names, err := f.tableNames(ctx)
	if err != nil {
		return nil, err
	}
	var refill strings.Builder
	for _, name := range append(names, effectsTable) {
		script, err := f.copyTable(ctx, name)
		if err != nil {
			return nil, err
		}
		refill.WriteString(script)
	}
	return func(ctx context.Context) error {
		if err := f.readLayout(ctx); err != nil {
			return err
		}
		_, err := f.own.ExecContext(ctx, "BEGIN EXCLUSIVE;"+f.layout.dropTriggers+refill.String()+f.layout.createTriggers+"COMMIT")
		if err != nil {
			_, _ = f.own.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
		}
		return err
	}, nil
}
