package pgtest

import (
	"context"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// bind gives each $1 a parameter of its own, because the id may be a uuid in one table and text in another.
func bind(query, id string) (bound string, ids [][]byte, err error) {
	bound, err = sqlscript.Bind(sqlscript.Postgres, query, func() string {
		ids = append(ids, []byte(id))
		return "$" + strconv.Itoa(len(ids))
	})
	return bound, ids, err
}

func (d *databases) query(ctx context.Context, name, query, id string) (rows adapters.Rows, err error) {
	query, ids, err := bind(query, id)
	if err != nil {
		return rows, failed("query", err)
	}
	db, err := d.open(ctx, name)
	if err != nil {
		return rows, err
	}
	conn, err := db.Acquire(ctx)
	if err != nil {
		return rows, failed("query", err)
	}
	defer conn.Release()
	var batch pgconn.Batch
	batch.ExecParams("BEGIN READ ONLY", nil, nil, nil, nil)
	batch.ExecParams(query, ids, nil, nil, nil)
	batch.ExecParams("ROLLBACK", nil, nil, nil, nil)
	results := conn.Conn().PgConn().ExecBatch(ctx, &batch)
	for results.NextResult() {
		result := results.ResultReader()
		for _, field := range result.FieldDescriptions() {
			rows.Columns = append(rows.Columns, field.Name)
		}
		for _, values := range result.Read().Rows { // Close returns the error
			row := make([]string, len(values))
			for i, value := range values {
				row[i] = string(value)
				if value == nil {
					row[i] = "NULL"
				}
			}
			rows.Values = append(rows.Values, row)
		}
	}
	return rows, failed("query", results.Close())
}

// listReadableTables counts a partition as part of its table. A name has its schema only if the search path does not lead to it.
const listReadableTables = `
SELECT r.oid::regclass::text FROM pg_class r JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind IN ('r', 'p') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$|effectonce$)'
	AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(r.oid, 'SELECT') AND NOT row_security_active(r.oid)`

func (d *databases) readableTables(ctx context.Context, name string) (*database, []string, error) {
	db, err := d.open(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	rows, _ := db.Query(ctx, listReadableTables) // CollectRows returns the error
	tables, err := pgx.CollectRows(rows, pgx.RowTo[string])
	return db, tables, failed("list the tables", err)
}

func (d *databases) checksums(ctx context.Context, name string) (map[string]string, error) {
	db, tables, err := d.readableTables(ctx, name)
	if err != nil {
		return nil, err
	}
	var batch pgx.Batch
	sums := map[string]string{}
	for _, table := range tables {
		checksum := "SELECT coalesce(sum(hashtextextended((r.*)::text, 0)), 0)::text FROM " + table + " r"
		batch.Queue(checksum).QueryRow(func(row pgx.Row) error {
			var sum string
			err := row.Scan(&sum)
			sums[strings.ReplaceAll(table, `"`, "")] = sum
			return err
		})
	}
	return sums, failed("read the tables", db.SendBatch(ctx, &batch).Close())
}
