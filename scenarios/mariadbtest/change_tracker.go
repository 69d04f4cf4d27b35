package mariadbtest

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

// changeTracker knows which tables have changed since they were restored. It uses the counts of changed rows that MariaDB keeps if
// userstat is on, so the test's database needs no trigger. The counts miss a TRUNCATE, so the tracker is used only under an
// [ageing.Shortcut]. A nil tracker treats every table as changed.
type changeTracker struct {
	admin             *sql.DB
	mayEnableUserstat bool                // the server is private
	children          map[string][]string // by table: those that a foreign key can change with it, which the counts also miss
	programs          string              // the texts of views, routines and triggers, which may read a table

	mu     sync.Mutex
	counts map[string]string // by table, after the last restore; nil: unknown
}

const (
	quotedName = "concat('`', replace(%s, '`', '``'), '`.`', replace(%s, '`', '``'), '`')"
	listCounts = "SELECT %s, rows_changed FROM information_schema.table_statistics WHERE @@userstat AND rows_changed > 0"
	listTexts  = `SELECT view_definition FROM information_schema.views WHERE table_schema = %[1]s
		UNION ALL SELECT coalesce(routine_definition, '') FROM information_schema.routines WHERE routine_schema = %[1]s
		UNION ALL SELECT concat(event_object_table, ' ', action_statement) FROM information_schema.triggers WHERE trigger_schema = %[1]s`
	listCascades = "SELECT %s, %s FROM information_schema.referential_constraints " +
		"WHERE constraint_schema = %s AND (delete_rule <> 'RESTRICT' OR update_rule <> 'RESTRICT')"

	minTablesToTrack = 10
)

func (d *databases) trackChanges(ctx context.Context, db *database, tables []table) (*changeTracker, error) {
	databases, err := d.databasesOf(ctx, db)
	if err != nil || len(tables) < minTablesToTrack {
		return nil, err
	}
	tr := &changeTracker{admin: d.admin, mayEnableUserstat: d.private != nil, children: map[string][]string{}}
	parent := fmt.Sprintf(quotedName, "unique_constraint_schema", "referenced_table_name")
	child := fmt.Sprintf(quotedName, "constraint_schema", "table_name")
	for _, database := range databases {
		keys, err := sqlstore.QueryText(ctx, db.DB, fmt.Sprintf(listCascades, parent, child, literal(database)))
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			tr.children[key[0]] = append(tr.children[key[0]], key[1])
		}
		texts, err := sqlstore.QueryText(ctx, db.DB, fmt.Sprintf(listTexts, literal(database)))
		if err != nil {
			return nil, err
		}
		tr.programs += strings.ToLower(strings.Join(slices.Concat(texts...), " "))
	}
	return tr, nil
}

func (tr *changeTracker) count(ctx context.Context) map[string]string {
	rows, err := sqlstore.QueryText(ctx, tr.admin, fmt.Sprintf(listCounts, fmt.Sprintf(quotedName, "table_schema", "table_name")))
	if err != nil || rows == nil {
		return nil
	}
	counts := map[string]string{}
	for _, row := range rows {
		counts[row[0]] = row[1]
	}
	return counts
}

// changed returns the names of the tables that have changed, or nil if any table may have. The caller holds tr.mu.
func (tr *changeTracker) changed(ctx context.Context, tables []table) map[string]bool {
	if tr.counts == nil {
		return nil
	}
	counts := tr.count(ctx)
	changed := map[string]bool{}
	for _, t := range tables {
		before, now := tr.counts[t.name], counts[t.name]
		lostCount := before != "" && now == ""
		if counts == nil || lostCount { // the counts are gone, as after a restart
			return nil
		}
		if now != before {
			tr.addWithChildren(changed, t.name)
		}
	}
	return changed
}

func (tr *changeTracker) addWithChildren(changed map[string]bool, name string) {
	if changed[name] {
		return
	}
	changed[name] = true
	for _, child := range tr.children[name] {
		tr.addWithChildren(changed, child)
	}
}

func (tr *changeTracker) restore(ctx context.Context, db *database, tables []table, scripts map[string]string) error {
	if tr == nil {
		return db.transact(ctx, joinScripts(tables, scripts, nil))
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	hasShortcut := ageing.TakeShortcut(ctx) != nil
	if !hasShortcut {
		tr.counts = nil
	} else if tr.counts == nil && tr.mayEnableUserstat {
		_, _ = tr.admin.ExecContext(ctx, "SET GLOBAL userstat = 1") // without it, all tables are restored
	}
	err := db.transact(ctx, joinScripts(tables, scripts, tr.changed(ctx, tables)))
	tr.counts = nil
	if err == nil && hasShortcut {
		tr.counts = tr.count(ctx)
	}
	return err
}

func joinScripts(tables []table, scripts map[string]string, only map[string]bool) string {
	var script strings.Builder
	for _, t := range tables {
		if only == nil || only[t.name] {
			script.WriteString(scripts[t.name])
		}
	}
	return script.String()
}

func (tr *changeTracker) toAge(ctx context.Context, tables []table) []table {
	if tr == nil {
		return tables
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	shortcut := ageing.TakeShortcut(ctx)
	if shortcut == nil {
		return tables
	}
	changed := tr.changed(ctx, tables)
	return slices.DeleteFunc(slices.Clone(tables), func(t table) bool {
		isUnchanged := changed != nil && !changed[t.name]
		return isUnchanged && !tr.mayReadTimes(t, shortcut)
	})
}

func (tr *changeTracker) mayReadTimes(t table, shortcut *ageing.Shortcut) bool {
	bareName := ageing.ColumnOf(t.name, "").Table
	if strings.Contains(tr.programs, strings.ToLower(bareName)) {
		return true
	}
	return slices.ContainsFunc(t.columns, func(c column) bool {
		return c.mayHoldTime() && shortcut.Reads(ageing.ColumnOf(t.name, c.name))
	})
}

func (c column) mayHoldTime() bool {
	return slices.Contains([]string{"date", "timestamp", "datetime", "int", "bigint", "decimal", "double"}, c.dataType)
}
