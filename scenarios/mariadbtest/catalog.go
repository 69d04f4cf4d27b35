package mariadbtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

type table struct {
	name    string   // quoted, with its database
	columns []column // without generated columns
}

type column struct {
	name, dataType string
	inKey          bool // part of a unique or foreign key
}

func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

const listColumns = `
SELECT table_name, column_name, data_type,
	(table_name, column_name) IN (SELECT table_name, column_name FROM information_schema.key_column_usage WHERE table_schema = %[1]s)
FROM information_schema.columns
WHERE table_schema = %[1]s AND coalesce(generation_expression, '') = '' AND table_name IN
	(SELECT table_name FROM information_schema.tables WHERE table_schema = %[1]s AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED'))
ORDER BY CAST(table_name AS BINARY), ordinal_position`

const listIndirect = `
SELECT table_name, '' FROM information_schema.views WHERE table_schema NOT IN ('mysql', 'sys')
UNION SELECT routine_name, '' FROM information_schema.routines WHERE routine_schema NOT IN ('mysql', 'sys')
UNION SELECT event_object_table, event_manipulation FROM information_schema.triggers WHERE trigger_schema <> 'sys'
UNION SELECT event_object_table, 'REPLACE' FROM information_schema.triggers WHERE trigger_schema <> 'sys' AND event_manipulation <> 'UPDATE'
UNION SELECT referenced_table_name, 'DELETE' FROM information_schema.referential_constraints WHERE delete_rule IN ('CASCADE', 'SET NULL')`

func literal(text string) string { return fmt.Sprintf("_utf8mb4 x'%x'", text) }

func (d *databases) readTables(ctx context.Context, db *database) (tables []table, err error) {
	databases, err := d.databasesOf(ctx, db)
	if err != nil {
		return nil, err
	}
	for _, database := range databases {
		rows, err := sqlstore.QueryText(ctx, db.DB, fmt.Sprintf(listColumns, literal(database)))
		if err != nil {
			return nil, err
		}
		for i, row := range rows { // one for each column
			beginsTable := i == 0 || row[0] != rows[i-1][0]
			if beginsTable {
				tables = append(tables, table{name: quote(database) + "." + quote(row[0])})
			}
			t := &tables[len(tables)-1]
			t.columns = append(t.columns, column{name: row[1], dataType: row[2], inKey: row[3] == "1"})
		}
		if err := guardTriggers(ctx, db.DB, database); err != nil {
			return nil, err
		}
	}
	return tables, nil
}

const kitVariable = "@effectonce_session"

// guardTriggers wraps the body of each trigger in a condition, because a session cannot switch triggers off.
func guardTriggers(ctx context.Context, db *sql.DB, database string) error {
	names, err := sqlstore.QueryText(ctx, db, `SELECT trigger_name FROM information_schema.triggers
		WHERE trigger_schema = `+literal(database)+` AND action_statement NOT LIKE '%`+kitVariable+`%' ORDER BY action_order`)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := guardTrigger(ctx, db, database, name[0]); err != nil {
			return err
		}
	}
	return nil
}

// guardTrigger creates a trigger again, with a body that does nothing in the kit's sessions. If the server refuses that, the
// original comes back.
func guardTrigger(ctx context.Context, db *sql.DB, database, name string) error {
	shown, err := sqlstore.QueryText(ctx, db, "SHOW CREATE TRIGGER "+quote(database)+"."+quote(name))
	if err != nil {
		return err
	}
	mode, original := shown[0][1], shown[0][2]
	parts := regexp.MustCompile(`(?is)^(.*?\bFOR\s+EACH\s+ROW\b)(.*?)[;\s]*$`).FindStringSubmatch(original)
	if parts == nil {
		return fmt.Errorf("the trigger %s cannot be switched off: %w", name, errors.ErrUnsupported)
	}
	head, body := parts[1], parts[2]
	replace := func(create string) error {
		_, err := db.ExecContext(ctx, fmt.Sprintf("USE %s; SET sql_mode = '%s'; DROP TRIGGER IF EXISTS %s; %s\n; SET sql_mode = %s",
			quote(database), mode, quote(name), create, kitMode))
		return err
	}
	guardErr := replace(fmt.Sprintf("%s IF %s IS NULL THEN %s\n; END IF", head, kitVariable, body))
	if guardErr == nil {
		return nil
	}
	if err := replace(original); err != nil {
		return err
	}
	return fmt.Errorf("the trigger %s cannot be switched off: %w: %w", name, guardErr, errors.ErrUnsupported)
}
