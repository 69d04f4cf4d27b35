package mariadbtest

import (
	"context"
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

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
	rows, err = sqlstore.Query(ctx, db.reader, "SET SESSION TRANSACTION READ ONLY; "+query+"; ROLLBACK")
	for i, column := range rows.Columns { // a column without an alias is named by its expression
		if before, _, hasID := strings.Cut(column, "_utf8mb4 x'"); hasID {
			rows.Columns[i] = strings.TrimRight(before, " ") + " $1"
		}
	}
	sqlstore.ShowBytesAsHex(rows)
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
		tables, err := sqlstore.QueryText(ctx, db.DB, "SHOW FULL TABLES FROM "+quote(database)+" WHERE table_type NOT IN ('VIEW', 'SEQUENCE')")
		if err != nil {
			return nil, failed("list the tables", err)
		}
		for _, t := range tables {
			names = append(names, quote(database)+"."+quote(t[0]))
		}
	}
	rows, err := sqlstore.QueryText(ctx, db.DB, "CHECKSUM TABLE "+strings.Join(names, ", "))
	sums := map[string]string{}
	for _, row := range rows {
		table := strings.TrimPrefix(row[0], name+".")
		table = strings.TrimPrefix(table, db.login.DBName+".")
		sums[table] = row[1]
	}
	delete(sums, "effectonce_effects")
	return sums, failed("read the tables", err)
}
