package pgtest

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// truncateEvery is the number of restores after which TRUNCATE removes the dead rows. VACUUM would also change the query plans.
const truncateEvery = 200

type savedTable struct {
	table
	rows  string
	count int
	times []string // the columns that hold a time which ageing moves
}

func (d *databases) save(ctx context.Context, name string) (restore func(context.Context) error, err error) {
	db, err := d.open(ctx, name)
	if err != nil {
		return nil, err
	}
	tables, err := readTables(ctx, db.Pool)
	if err != nil {
		return nil, failed("save the data", err)
	}
	db.tables.Store(&tables)
	saved, err := db.saveRows(ctx, tables)
	if err != nil {
		return nil, failed("save the data", err)
	}
	log := newUndoLog(ctx, db, saved)
	db.log.Store(log)
	return func(ctx context.Context) error {
		return failed("restore the data", db.writeDespitePublications(func() error { return db.restore(ctx, saved, log) }))
	}, nil
}

func (db *database) saveRows(ctx context.Context, tables []table) ([]savedTable, error) {
	saved := make([]savedTable, len(tables))
	var batch pgx.Batch
	for i, t := range tables {
		s := &saved[i]
		s.table = t
		batch.Queue(t.saveStatement()).QueryRow(func(row pgx.Row) error { return row.Scan(&s.rows, &s.count, &s.times) })
	}
	err := db.sendInSnapshot(ctx, &batch)
	return saved, err
}

// restore brings the saved tables back. Their undo log, which may be nil, is valid only until the next save.
func (db *database) restore(ctx context.Context, saved []savedTable, log *undoLog) error {
	if log != nil && log == db.log.Load() {
		return log.restore(ctx)
	}
	db.log.Load().forget()
	truncates := db.restores.Add(1)%truncateEvery == 0
	var batch pgx.Batch // one transaction
	refill(&batch, saved, truncates)
	return db.SendBatch(ctx, db.unpublished(&batch)).Close()
}

func (db *database) sendInSnapshot(ctx context.Context, batch *pgx.Batch) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
		return tx.SendBatch(ctx, batch).Close()
	})
}

func (t table) saveStatement() string {
	times := []string{"NULL"}
	for _, c := range t.Columns {
		if c.mayHoldTime() {
			recent, _ := c.ageing()
			times = append(times, fmt.Sprintf("CASE WHEN bool_or(%s) THEN %s END", recent, literal(c.Name)))
		}
	}
	return fmt.Sprintf("SELECT coalesce(array_agg(r.*)::text, ''), count(*), array_remove(ARRAY[%s]::text[], NULL) FROM ONLY %s r",
		strings.Join(times, ", "), t.Name)
}

func refill(batch *pgx.Batch, tables []savedTable, truncates bool) {
	var names, deletes, inserts, rows []string
	for _, t := range tables {
		names = append(names, t.Name)
		deletes = append(deletes, "DELETE FROM ONLY "+t.Name)
		if t.count > 0 {
			rows = append(rows, t.rows)
			inserts = append(inserts, t.insertStatement(fmt.Sprintf("($1::text[])[%d]", len(rows))))
		}
	}
	if truncates {
		batch.Queue("TRUNCATE " + strings.Join(names, ", ") + " CASCADE")
	} else if deletes != nil {
		batch.Queue(asOneStatement(deletes))
	}
	if inserts != nil {
		batch.Queue(asOneStatement(inserts), rows)
	}
}

func (t table) insertStatement(array string) string {
	var names []string
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %[2]s FROM unnest(%[3]s::%[1]s[])",
		t.Name, strings.Join(names, ", "), array)
}

// asOneStatement makes the order of the tables irrelevant, because foreign keys are checked at the end of a statement.
func asOneStatement(statements []string) string {
	var parts []string
	for i, s := range statements {
		parts = append(parts, fmt.Sprintf("s%d AS (%s)", i, s))
	}
	return "WITH " + strings.Join(parts, ", ") + " SELECT"
}
