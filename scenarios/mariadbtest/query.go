package mariadbtest

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

func respell(query string) string {
	if bound, err := sqlscript.Bind(sqlscript.MySQL, query, func() string { return "$1" }); err == nil {
		return bound
	}
	return query
}

// bind passes the id as a hexadecimal literal, which needs neither escapes nor a second round trip.
func bind(query, id string) (string, error) {
	return sqlscript.Bind(sqlscript.MySQL, query, func() string { return " " + literal(id) })
}

func (d *databases) query(ctx context.Context, name, query, id string) (rows adapters.Rows, err error) {
	query, err = bind(query, id)
	if err != nil {
		return rows, failed("query", err)
	}
	db, err := d.open(name)
	if err != nil {
		return rows, err
	}
	rows, err = queryRows(ctx, db.reader, "SET SESSION TRANSACTION READ ONLY; "+query+"; ROLLBACK")
	for i, column := range rows.Columns { // a column without an alias is named by its expression
		if before, _, hasID := strings.Cut(column, "_utf8mb4 x'"); hasID {
			rows.Columns[i] = strings.TrimRight(before, " ") + " $1"
		}
	}
	for _, row := range rows.Values {
		for i, value := range row {
			if !utf8.ValidString(value) {
				row[i] = fmt.Sprintf("0x%x", value)
			}
		}
	}
	return rows, failed("query", err)
}

func (d *databases) checksums(ctx context.Context, name string) (map[string]string, error) {
	db, err := d.open(name)
	if err != nil {
		return nil, err
	}
	databases, err := d.databasesOf(ctx, db)
	if err != nil {
		return nil, failed("list the databases", err)
	}
	var names []string
	for _, database := range databases {
		tables, err := queryText(ctx, db.DB, "SHOW FULL TABLES FROM "+quote(database)+" WHERE table_type NOT IN ('VIEW', 'SEQUENCE')")
		if err != nil {
			return nil, failed("list the tables", err)
		}
		for _, t := range tables {
			names = append(names, quote(database)+"."+quote(t[0]))
		}
	}
	rows, err := queryText(ctx, db.DB, "CHECKSUM TABLE "+strings.Join(names, ", "))
	sums := map[string]string{}
	for _, row := range rows {
		table := strings.TrimPrefix(row[0], name+".")
		table = strings.TrimPrefix(table, db.login.DBName+".")
		sums[table] = row[1]
	}
	delete(sums, "effectonce_effects")
	return sums, failed("read the tables", err)
}

func queryText(ctx context.Context, db *sql.DB, query string) ([][]string, error) {
	rows, err := queryRows(ctx, db, query)
	return rows.Values, err
}

func queryRows(ctx context.Context, db *sql.DB, query string) (result adapters.Rows, err error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return result, err
	}
	defer rows.Close()
	for more := true; more; more = rows.NextResultSet() {
		if result.Columns, err = rows.Columns(); err != nil {
			return result, err
		}
		cells := make([]sql.NullString, len(result.Columns))
		pointers := make([]any, len(cells))
		for i := range cells {
			pointers[i] = &cells[i]
		}
		for rows.Next() {
			if err := rows.Scan(pointers...); err != nil {
				return result, err
			}
			row := make([]string, len(cells))
			for i, cell := range cells {
				row[i] = cell.String
				if !cell.Valid {
					row[i] = "NULL"
				}
			}
			result.Values = append(result.Values, row)
		}
	}
	return result, rows.Err()
}
