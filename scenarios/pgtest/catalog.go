package pgtest

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// table is a table or a partition that holds rows. Names are quoted for SQL.
type table struct {
	Name     string
	Columns  []column // without generated columns
	Root     string   // the partitioned table at the top; empty if this table is not a partition
	Triggers bool     // a trigger or row security applies even to the kit's session
	Indirect bool     // a statement can read a column of it without naming the column
}

type column struct {
	Name, Type string
	InKey      bool // part of a unique, foreign or partition key
}

const listTables = `
WITH functions AS MATERIALIZED (SELECT lower(coalesce(string_agg(prosrc, ' '), '')) AS text FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
	WHERE nspname !~ '^(pg_|information_schema$|effectonce$)'
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e'))
SELECT format('%I.%I', nspname, relname),
	(SELECT json_agg(json_build_object(
		'Name', quote_ident(attname),
		'Type', coalesce(nullif(typbasetype, 0), atttypid)::regtype::text,
		'InKey', attidentity <> ''
			OR EXISTS (SELECT FROM pg_index WHERE indrelid = r.oid AND indisunique AND attnum = ANY (indkey[0:indnkeyatts-1]))
			OR EXISTS (SELECT FROM pg_constraint WHERE conrelid = r.oid AND contype = 'f' AND attnum = ANY (conkey))
			OR EXISTS (SELECT FROM pg_partition_ancestors(r.oid) JOIN pg_partitioned_table ON partrelid = relid
				JOIN pg_attribute k ON k.attrelid = relid AND (k.attnum = ANY (partattrs) OR strpos(pg_get_expr(partexprs, relid), k.attname) > 0)
				WHERE k.attname = a.attname)) ORDER BY attnum)
	FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid
	WHERE attrelid = r.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''),
	CASE WHEN relispartition THEN pg_partition_root(r.oid)::regclass::text ELSE '' END,
	row_security_active(r.oid) OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = r.oid AND NOT tgisinternal AND tgname <> 'effectonce_undo'
		AND tgenabled::text IN ('A', CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END)),
	relrowsecurity OR EXISTS (SELECT FROM pg_inherits WHERE inhrelid = r.oid)
		OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = r.oid AND attgenerated <> '')
		OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = r.oid AND NOT tgisinternal AND tgname <> 'effectonce_undo')
		OR EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = r.oid
			AND classid IN ('pg_rewrite'::regclass, 'pg_policy'::regclass, 'pg_proc'::regclass))
		OR (SELECT strpos(text, lower(relname)) > 0 OR text ~ '\mexecute\M' FROM functions)
FROM pg_class r JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind = 'r' AND relnatts > 0 AND nspname !~ '^(pg_|information_schema$)' AND (nspname, relname) <> ('effectonce', 'undo')
	AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = r.oid AND deptype = 'e')
ORDER BY 1`

func readTables(ctx context.Context, pool *pgxpool.Pool) ([]table, error) {
	rows, _ := pool.Query(ctx, listTables) // CollectRows returns the error
	tables, err := pgx.CollectRows(rows, pgx.RowToStructByPos[table])
	for _, t := range tables {
		if t.Triggers {
			return nil, fmt.Errorf("the triggers or row security of %s cannot be switched off: %w", t.Name, errors.ErrUnsupported)
		}
	}
	return tables, err
}

// listIndirect has routines outside C, then the relations with a rule, a policy, or a check or default that calls such a routine,
// then triggers and cascades. A view has a rule.
const listIndirect = `
WITH routines AS (SELECT p.oid, proname FROM pg_proc p JOIN pg_language l ON l.oid = prolang
	WHERE p.oid >= 16384 AND lanname <> 'c' AND pronamespace::regnamespace::text <> 'effectonce')
SELECT proname::text, '' FROM routines
UNION SELECT relname, '' FROM pg_class WHERE oid >= 16384 AND (relhasrules OR relrowsecurity OR oid IN (
	SELECT owner.refobjid FROM pg_depend owner JOIN pg_depend call USING (classid, objid) JOIN routines ON routines.oid = call.refobjid
	WHERE classid <> 'pg_trigger'::regclass))
UNION SELECT relname, verb FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid OR c.oid IN (SELECT pg_partition_ancestors(tgrelid))
	JOIN (VALUES (4, 'INSERT'), (4, 'COPY'), (8, 'DELETE'), (16, 'UPDATE')) fires (type_bit, verb) ON tgtype & type_bit <> 0
	WHERE NOT tgisinternal AND tgname <> 'effectonce_undo'
UNION SELECT confrelid::regclass::text, 'DELETE' FROM pg_constraint WHERE confdeltype IN ('c', 'n', 'd')`

// sumOfTables changes if a table or a column is added. Objects below that oid belong to the server.
const sumOfTables = `SELECT coalesce(sum(oid::bigint * relnatts), 0)::bigint FROM pg_class
	WHERE oid >= 16384 AND relkind = 'r' AND relpersistence <> 't'`

// noticeNewColumns refreshes db.tables, because a store may create its tables in any call.
func (d *databases) noticeNewColumns(ctx context.Context, name string) error {
	db, err := d.open(ctx, name)
	if err != nil {
		return err
	}
	var sum int64
	err = db.QueryRow(ctx, sumOfTables).Scan(&sum)
	if err != nil || sum == db.sumOfTables.Load() {
		return err
	}
	tables, err := readTables(ctx, db.Pool)
	if err != nil {
		return err
	}
	db.tables.Store(&tables)
	db.sumOfTables.Store(sum)
	return nil
}
