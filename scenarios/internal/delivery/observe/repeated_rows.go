package observe

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/adapters"
)

// A watch such as SELECT EXISTS returns the same for one effect and for two. So this file looks at the rows themselves.
//
// A repeat leaves a second row like one that a clean message has. The row of a failed attempt or of a dead letter is unlike those.

// SQLTable is one of the team's tables. Each lane has its own rows in it.
type SQLTable struct {
	Name      string
	IsWatched bool // a watching query names it
	server    adapters.Data
}

// Tables lists the tables of all servers.
func (d *Data) Tables(ctx context.Context) (tables []SQLTable, err error) {
	for _, server := range d.harness.Data {
		if server.Quote == nil {
			continue
		}
		checksums, err := server.Checksums(ctx, d.namespace)
		if err != nil {
			return nil, fmt.Errorf("scenarios: %s: read the tables: %w", d.harness.Name, err)
		}
		for _, name := range slices.Sorted(maps.Keys(checksums)) {
			tables = append(tables, SQLTable{Name: name, IsWatched: d.isWatched(name), server: server})
		}
	}
	return tables, nil
}

// CountRows returns the size of a table.
func (d *Data) CountRows(ctx context.Context, t SQLTable) (int, error) {
	var parts []string
	for part := range strings.SplitSeq(t.Name, ".") {
		parts = append(parts, t.server.Quote(part))
	}
	count, err := t.server.Query(ctx, d.namespace, "SELECT count(*) FROM "+strings.Join(parts, "."), "")
	if err != nil { // a dot may be a part of the name, and only the server's own list knows that
		all, err := t.server.Table(ctx, d.namespace, t.Name)
		return len(all.Values), err
	}
	return strconv.Atoi(count.Values[0][0])
}

// CleanRows is what each clean message leaves in one table.
type CleanRows struct {
	SQLTable

	ofMessage, others int            // how many rows name each message, and how many name none
	steadyColumns     []int          // two clean messages have the same values there, unlike in a serial or a time
	copies            map[string]int // of each row of a message, by its steady values
}

// LearnRows reads the tables after two clean messages. A function or a view hides which tables a watch reads. If no query
// names a table, all of them count as watched.
func (d *Data) LearnRows(ctx context.Context, ms *Messages) ([]CleanRows, error) {
	tables, err := d.Tables(ctx)
	if err != nil {
		return nil, err
	}
	namesTable := slices.ContainsFunc(tables, func(t SQLTable) bool { return t.IsWatched })
	var learned []CleanRows
	for _, t := range tables {
		all, err := t.server.Table(ctx, d.namespace, t.Name)
		if err != nil {
			return nil, err
		}
		t.IsWatched = t.IsWatched || !namesTable
		if clean := cleanRowsOf(t, ms, all); clean.ofMessage > 0 {
			learned = append(learned, clean)
		}
	}
	return learned, nil
}

func cleanRowsOf(t SQLTable, ms *Messages, all adapters.Rows) CleanRows {
	first, second := rowsOf(1, ms, all), rowsOf(2, ms, all)
	clean := CleanRows{SQLTable: t, ofMessage: len(first), others: len(all.Values) - len(first) - len(second)}
	for c := range all.Columns {
		if slices.Equal(sortedColumn(first, c), sortedColumn(second, c)) {
			clean.steadyColumns = append(clean.steadyColumns, c)
		}
	}
	clean.copies = clean.countCopies(first)
	return clean
}

// HasRepeatedRow reports whether some message has more copies of a row than a clean one. It reads the table only if that is too large.
func (d *Data) HasRepeatedRow(ctx context.Context, ms *Messages, clean CleanRows) (bool, error) {
	size, err := d.CountRows(ctx, clean.SQLTable)
	if err != nil || size <= clean.others+len(ms.All)*clean.ofMessage {
		return false, err
	}
	all, err := clean.server.Table(ctx, d.namespace, clean.Name)
	for k := range ms.All {
		for row, copies := range clean.countCopies(rowsOf(k+1, ms, all)) {
			if usual := clean.copies[row]; usual > 0 && copies > usual {
				return true, nil
			}
		}
	}
	return false, err
}

// rowsOf returns the rows that name a message, with one placeholder for its id.
func rowsOf(message int, ms *Messages, all adapters.Rows) (rows [][]string) {
	label := fmt.Sprintf("<m%d>", message)
	for _, row := range all.Values {
		const separator = "\x00"
		text := ms.Anonymous(strings.Join(row, separator))
		if strings.Contains(text, label) {
			rows = append(rows, strings.SplitN(strings.ReplaceAll(text, label, "<id>"), separator, len(row)))
		}
	}
	return rows
}

func sortedColumn(rows [][]string, column int) (values []string) {
	for _, row := range rows {
		values = append(values, row[column])
	}
	slices.Sort(values)
	return values
}

func (c CleanRows) countCopies(rows [][]string) map[string]int {
	copies := map[string]int{}
	for _, row := range rows {
		var steady []string
		for _, column := range c.steadyColumns {
			steady = append(steady, row[column])
		}
		copies[fmt.Sprintf("%q", steady)]++
	}
	return copies
}
