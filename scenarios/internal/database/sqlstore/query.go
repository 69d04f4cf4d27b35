package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"unicode/utf8"

	"github.com/effectonce/effectonce/adapters"
)

// QueryText returns only the values of [Query].
func QueryText(ctx context.Context, db *sql.DB, query string) ([][]string, error) {
	rows, err := Query(ctx, db, query)
	return rows.Values, err
}

// Query returns the rows of all statements in the query, and the columns of the last one that has some.
func Query(ctx context.Context, db *sql.DB, query string, args ...any) (result adapters.Rows, err error) {
	rows, err := db.QueryContext(ctx, query, args...)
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

// ShowBytesAsHex replaces each value that is not valid UTF-8.
func ShowBytesAsHex(rows adapters.Rows) {
	for _, row := range rows.Values {
		for i, value := range row {
			if !utf8.ValidString(value) {
				row[i] = fmt.Sprintf("0x%x", value)
			}
		}
	}
}
