package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// sharedTable is a table that one migration creates beside the dedup table. The table of versions counts by
// Options.Table, so it cannot tell whether such a table exists: two stores may name the same ledger, and one store may
// be opened with several inboxes.
type sharedTable struct {
	option, name string
	columns      []string
}

// sharedTables returns the tables by the version that creates them.
func (o Options) sharedTables() map[int]sharedTable {
	return map[int]sharedTable{
		2: {"Ledger", o.Ledger, []string{"effect_id", "account", "amount", "consumer", "message_id"}},
		4: {"Inbox", o.Inbox, []string{"consumer", "message_id", "applied_at", "seq"}},
	}
}

// exists returns an error if the name belongs to a table of another kind. It reads the catalog, which needs no
// privilege on the table.
func (t sharedTable) exists(ctx context.Context, tx pgx.Tx, schema string) (bool, error) {
	var found, fits bool
	err := tx.QueryRow(ctx, sharedTableSQL, schema, t.name, t.columns).Scan(&found, &fits)
	if err == nil && found && !fits {
		err = fmt.Errorf("option %s: the table %q exists, but lacks one of the columns %s", t.option, t.name, strings.Join(t.columns, ", "))
	}
	return found, err
}

const sharedTableSQL = `select count(*) > 0, coalesce(array_agg(a.attname::text) @> $3::text[], false)
from pg_catalog.pg_attribute a
	join pg_catalog.pg_class c on c.oid = a.attrelid
	join pg_catalog.pg_namespace n on n.oid = c.relnamespace
where n.nspname = $1::text and c.relname = $2::text`
