package mariadbtest

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

// written knows which tables have changed since they were restored. MariaDB counts their changed rows if userstat is on, so the
// test's database gets no trigger. It does not count a TRUNCATE, and therefore only schedules rely on it.
type written struct {
	admin    *sql.DB
	mayStart bool                // the counting, because the server is private
	children map[string][]string // by table: a foreign key can change them, and that is not counted either
	programs string              // the texts of views, routines and triggers, which may read a table

	mu     sync.Mutex
	counts map[string]string // by table, after the last restore; nil: unknown
}

const (
	quotedName = "concat('`', replace(%s, '`', '``'), '`.`', replace(%s, '`', '``'), '`')"
	listCounts = "SELECT %s, rows_changed FROM information_schema.table_statistics WHERE @@userstat AND rows_changed > 0"
	listTexts  = `SELECT view_definition FROM information_schema.views WHERE table_schema = %[1]s
		UNION ALL SELECT coalesce(routine_definition, '') FROM information_schema.routines WHERE routine_schema = %[1]s
		UNION ALL SELECT concat(event_object_table, ' ', action_statement) FROM information_schema.triggers WHERE trigger_schema = %[1]s`
	// manyTables are worth the two queries for their counts.
	manyTables = 10
)

// follow returns nil if the tables are few.
func (d *databases) follow(ctx context.Context, db *database, tables []table) (*written, error) {
	databases, err := d.databasesOf(ctx, db)
	if err != nil || len(tables) < manyTables {
		return nil, err
	}
	w := &written{admin: d.admin, mayStart: d.private != nil, children: map[string][]string{}}
	for _, database := range databases {
		keys, err := queryText(ctx, db.DB, fmt.Sprintf("SELECT %s, %s FROM information_schema.referential_constraints WHERE constraint_schema = %s AND (delete_rule <> 'RESTRICT' OR update_rule <> 'RESTRICT')",
			fmt.Sprintf(quotedName, "unique_constraint_schema", "referenced_table_name"), fmt.Sprintf(quotedName, "constraint_schema", "table_name"), literal(database)))
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			w.children[key[0]] = append(w.children[key[0]], key[1])
		}
		texts, err := queryText(ctx, db.DB, fmt.Sprintf(listTexts, literal(database)))
		if err != nil {
			return nil, err
		}
		w.programs += strings.ToLower(strings.Join(slices.Concat(texts...), " "))
	}
	return w, nil
}

// count returns nil if the server does not count.
func (w *written) count(ctx context.Context) map[string]string {
	rows, err := queryText(ctx, w.admin, fmt.Sprintf(listCounts, fmt.Sprintf(quotedName, "table_schema", "table_name")))
	if err != nil || rows == nil {
		return nil
	}
	counts := map[string]string{}
	for _, row := range rows {
		counts[row[0]] = row[1]
	}
	return counts
}

// changed returns nil if each table may have changed. The caller holds mu.
func (w *written) changed(ctx context.Context, tables []table) map[string]bool {
	if w.counts == nil {
		return nil
	}
	now, changed := w.count(ctx), map[string]bool{}
	var add func(name string)
	add = func(name string) {
		if !changed[name] {
			changed[name] = true
			for _, child := range w.children[name] {
				add(child)
			}
		}
	}
	for _, t := range tables {
		if now == nil || now[t.name] == "" && w.counts[t.name] != "" { // the server has started again
			return nil
		}
		if now[t.name] != w.counts[t.name] {
			add(t.name)
		}
	}
	return changed
}

// restore runs the scripts, by table, of those that have changed.
func (w *written) restore(ctx context.Context, db *database, tables []table, scripts map[string]string) error {
	if w == nil {
		return db.transact(ctx, join(tables, scripts, nil))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	isQuick := ageing.TakeShortcut(ctx) != nil
	if !isQuick {
		w.counts = nil
	} else if w.counts == nil && w.mayStart {
		_, _ = w.admin.ExecContext(ctx, "SET GLOBAL userstat = 1") // without it, all tables are restored
	}
	err := db.transact(ctx, join(tables, scripts, w.changed(ctx, tables)))
	if w.counts = nil; err == nil && isQuick {
		w.counts = w.count(ctx)
	}
	return err
}

// join takes the scripts of all tables if only is nil.
func join(tables []table, scripts map[string]string, only map[string]bool) string {
	var script strings.Builder
	for _, t := range tables {
		if only == nil || only[t.name] {
			script.WriteString(scripts[t.name])
		}
	}
	return script.String()
}

// toAge leaves out the tables that are as they were saved, if the context's shortcut says that the code reads none of their times.
func (w *written) toAge(ctx context.Context, tables []table) []table {
	if w == nil {
		return tables
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	reads := ageing.TakeShortcut(ctx)
	if reads == nil {
		return tables
	}
	changed := w.changed(ctx, tables)
	return slices.DeleteFunc(slices.Clone(tables), func(t table) bool {
		isRead := func(c column) bool { return c.mayHoldTime() && reads.Reads(ageing.ColumnOf(t.name, c.name)) }
		return changed != nil && !changed[t.name] && !strings.Contains(w.programs, strings.ToLower(ageing.ColumnOf(t.name, "").Table)) && !slices.ContainsFunc(t.columns, isRead)
	})
}

func (c column) mayHoldTime() bool {
	return slices.Contains([]string{"date", "timestamp", "datetime", "int", "bigint", "decimal", "double"}, c.dataType)
}
