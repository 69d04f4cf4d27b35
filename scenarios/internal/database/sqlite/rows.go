package sqlite

import (
	"bytes"
	"cmp"
	"database/sql/driver"
	"io"
)

// rows are those that the caller has not read yet.
type rows struct {
	columns, types []string
	values         [][]driver.Value
	errAtEnd       error
	errAtClose     error        // of the statement's own commit
	start          func() *rows // runs the statement; nil: it has run
}

func columnsOf(open driver.Rows) *rows {
	r := &rows{columns: open.Columns(), types: make([]string, len(open.Columns()))}
	if typed, ok := open.(driver.RowsColumnTypeDatabaseTypeName); ok {
		for i := range r.types {
			r.types[i] = typed.ColumnTypeDatabaseTypeName(i)
		}
	}
	return r
}

func readNothing(open driver.Rows) (*rows, error) { return columnsOf(open), open.Close() }

// readAll also returns the rows before an error.
func readAll(open driver.Rows) (_ *rows, err error) {
	defer func() { err = cmp.Or(err, open.Close()) }()
	all := columnsOf(open)
	for {
		row := make([]driver.Value, len(all.columns))
		switch err := open.Next(row); {
		case err == io.EOF:
			return all, nil
		case err != nil:
			return all, err
		}
		for i, value := range row {
			if borrowed, ok := value.([]byte); ok {
				row[i] = bytes.Clone(borrowed)
			}
		}
		all.values = append(all.values, row)
	}
}

func (r *rows) Columns() []string                       { return r.columns }
func (r *rows) ColumnTypeDatabaseTypeName(i int) string { return r.types[i] }
func (r *rows) Close() error                            { return r.errAtClose }

func (r *rows) Next(row []driver.Value) error {
	if r.start != nil {
		*r = *r.start()
	}
	if len(r.values) == 0 {
		return cmp.Or(r.errAtEnd, io.EOF)
	}
	copy(row, r.values[0])
	r.values = r.values[1:]
	return nil
}
