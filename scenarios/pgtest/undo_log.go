package pgtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

// This file restores and ages only what was written. A trigger on each table logs the rows that come and go.

// The log identifies a version of a row by its ctid (place) and its xmin (born). The entry of a removed version has the row's text
// in gone, and the entry of a new version has NULL there. The trigger fires in every session, unless the kit silences it.
const (
	createUndoLog = `DROP FUNCTION IF EXISTS effectonce.note CASCADE; DROP TABLE IF EXISTS effectonce.undo;
CREATE UNLOGGED TABLE effectonce.undo (source int, place tid, born xid, gone text) WITH (autovacuum_enabled = off);
CREATE FUNCTION effectonce.note() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
	SET extra_float_digits = 3 SET datestyle = ISO SET intervalstyle = postgres SET search_path = pg_catalog AS $$BEGIN
	IF TG_OP <> 'INSERT' THEN INSERT INTO effectonce.undo VALUES (TG_ARGV[0]::int, OLD.ctid, OLD.xmin, OLD::text); END IF;
	IF TG_OP <> 'DELETE' THEN INSERT INTO effectonce.undo VALUES (TG_ARGV[0]::int, NEW.ctid, NEW.xmin); END IF;
	RETURN NULL;
END$$;`
	createTrigger = `
CREATE TRIGGER effectonce_undo AFTER INSERT OR UPDATE OR DELETE ON %[1]s FOR EACH ROW
	WHEN (current_setting('effectonce.silent', true) IS DISTINCT FROM 'on') EXECUTE FUNCTION effectonce.note('%[2]d');
ALTER TABLE ONLY %[1]s ENABLE ALWAYS TRIGGER effectonce_undo;`
	silence = `SELECT set_config('effectonce.silent', $1, true)`

	// readFingerprint gives another result if a table loses its trigger, or is truncated or rewritten. The log misses all of that.
	readFingerprint = `SELECT count(*), coalesce(sum(pg_relation_filenode(tgrelid)::bigint), 0)::bigint FROM pg_trigger WHERE tgname = 'effectonce_undo' AND tgenabled = 'A'`
	// isSavedAndGone matches the entries of removed versions that the log has not seen come, which are saved rows.
	isSavedAndGone = `gone IS NOT NULL AND (place::text, born::text) NOT IN (SELECT place::text, born::text FROM effectonce.undo WHERE gone IS NULL AND source = %d)`
	// readWritten returns the fields of [writtenTable].
	readWritten = `SELECT source, bool_or(NOT came), count(*) FROM
		(SELECT source, bool_or(gone IS NULL) AS came FROM effectonce.undo GROUP BY source, place::text, born::text) versions GROUP BY source ORDER BY source`
	isNew = `ctid = ANY (ARRAY(SELECT place FROM effectonce.undo WHERE gone IS NULL AND source = %d))`
)

const (
	// A database whose size is below minSizeForLog is restored faster as a whole. The size is the number of rows, plus
	// rowsPerTable for each table.
	minSizeForLog = 600
	rowsPerTable  = 20

	// A restore truncates the tables once they have more than baseDeadRows + deadRowsPerSaved*size dead rows.
	baseDeadRows     = 20_000
	deadRowsPerSaved = 5
)

// undoLog knows how a database differs from its saved tables. The log and the maps name a table by its index in tables.
type undoLog struct {
	db     *database
	tables []savedTable
	size   int // see minSizeForLog

	mu          sync.Mutex
	fingerprint fingerprint  // as of the last full restore; zero: the log may lack a write
	aged        map[int]bool // tables that were aged as a whole, which is not logged
	shuffled    map[int]bool // tables whose saved rows have come back in another order
	deadRows    int          // since the last TRUNCATE
	restores    int
}

type fingerprint struct{ Triggers, Files int64 }

type writtenTable struct {
	Table    int
	LostRows bool // a saved row was updated or deleted
	Versions int
}

// newUndoLog returns nil if the database is small, or refuses the triggers. It also returns nil unless the kit's sessions run as a
// replica, which needs a superuser. Otherwise foreign keys would react when single rows are restored.
func newUndoLog(ctx context.Context, db *database, tables []savedTable) *undoLog {
	l := &undoLog{db: db, tables: tables, aged: map[int]bool{}, shuffled: map[int]bool{}}
	var script strings.Builder
	for i, t := range tables {
		l.size += rowsPerTable + t.count
		fmt.Fprintf(&script, createTrigger, t.Name, i)
	}
	if l.size < minSizeForLog {
		return nil
	}
	var isReplica bool
	err := db.QueryRow(ctx, "SELECT current_setting('session_replication_role') = 'replica'").Scan(&isReplica)
	if err != nil || !isReplica {
		return nil
	}
	if _, err := db.Exec(ctx, createUndoLog+script.String()); err != nil {
		return nil
	}
	return l
}

// forget marks the log as incomplete after a write that it has missed. The next restore brings all tables back.
func (l *undoLog) forget() {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.fingerprint = fingerprint{}
	}
}

var errLogIsIncomplete = errors.New("the undo log has missed a write")

// withWritten reads the log, and sends what queue adds to the batch. Both see the same data, so a late write of a background job
// stays in the log.
func (l *undoLog) withWritten(ctx context.Context, queue func(*pgx.Batch, []writtenTable)) error {
	if l.fingerprint.Triggers != int64(len(l.tables)) {
		return errLogIsIncomplete
	}
	conn, err := l.db.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release() // which closes it if the transaction is still open
	var now fingerprint
	var written []writtenTable
	var read, write pgx.Batch
	read.Queue("BEGIN ISOLATION LEVEL REPEATABLE READ")
	read.Queue(readFingerprint).QueryRow(func(row pgx.Row) error { return row.Scan(&now.Triggers, &now.Files) })
	read.Queue(readWritten).Query(func(rows pgx.Rows) (err error) {
		written, err = pgx.CollectRows(rows, pgx.RowToStructByPos[writtenTable])
		return err
	})
	if err := conn.SendBatch(ctx, &read).Close(); err != nil {
		return err
	}
	if now != l.fingerprint {
		_, err := conn.Exec(ctx, "ROLLBACK")
		return errors.Join(errLogIsIncomplete, err)
	}
	queue(&write, written)
	batch := l.db.unpublished(&write)
	batch.Queue("COMMIT")
	return conn.SendBatch(ctx, batch).Close()
}

// restore brings the saved rows back. It keeps their order, which a query without ORDER BY sees, unless the context has a shortcut.
func (l *undoLog) restore(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	truncates := l.deadRows > baseDeadRows+deadRowsPerSaved*l.size
	l.restores++
	if l.restores%truncateEvery == 0 {
		_, _ = l.db.Exec(ctx, "VACUUM effectonce.undo") // it only saves time
	}
	if !truncates {
		mayShuffle := ageing.TakeShortcut(ctx) != nil
		if err := l.undo(ctx, mayShuffle); err == nil {
			return nil
		}
	}
	return l.restoreAll(ctx, truncates)
}

// restoreAll refills every table, and starts the log afresh. The caller holds l.mu.
func (l *undoLog) restoreAll(ctx context.Context, truncates bool) error {
	if truncates {
		l.deadRows = 0
	} else {
		l.deadRows += l.size
	}
	clear(l.aged)
	clear(l.shuffled)
	var batch pgx.Batch
	batch.Queue(silence, "on")
	refill(&batch, l.tables, truncates)
	batch.Queue("DELETE FROM effectonce.undo")
	batch.Queue(readFingerprint).QueryRow(func(row pgx.Row) error { return row.Scan(&l.fingerprint.Triggers, &l.fingerprint.Files) })
	if err := l.db.sendInSnapshot(ctx, l.db.unpublished(&batch)); err == nil {
		return nil
	}
	// A background job may have written meanwhile, which fails a transaction with a snapshot. The retry has none, and leaves
	// the log incomplete.
	l.fingerprint = fingerprint{}
	var retry pgx.Batch
	refill(&retry, l.tables, truncates)
	return l.db.SendBatch(ctx, l.db.unpublished(&retry)).Close()
}

// undo reverts the logged writes. It refills a table as a whole if the table was aged as a whole, or if the order of its saved rows
// has to be repaired. The caller holds l.mu.
func (l *undoLog) undo(ctx context.Context, mayShuffle bool) error {
	return l.withWritten(ctx, func(batch *pgx.Batch, written []writtenTable) {
		whole := maps.Clone(l.aged)
		clear(l.aged)
		if !mayShuffle {
			maps.Copy(whole, l.shuffled)
			clear(l.shuffled)
		}
		batch.Queue(silence, "on")
		for _, w := range written {
			l.deadRows += w.Versions
			if w.LostRows && !mayShuffle {
				whole[w.Table] = true
			}
			if !whole[w.Table] {
				l.undoRows(batch, w)
			}
		}
		var tables []savedTable
		for _, i := range slices.Sorted(maps.Keys(whole)) {
			tables = append(tables, l.tables[i])
			l.deadRows += 2 * l.tables[i].count
		}
		refill(batch, tables, false)
		batch.Queue("DELETE FROM effectonce.undo")
	})
}

func (l *undoLog) undoRows(batch *pgx.Batch, w writtenTable) {
	t := l.tables[w.Table]
	batch.Queue("DELETE FROM ONLY " + t.Name + " WHERE " + fmt.Sprintf(isNew, w.Table))
	if w.LostRows {
		l.shuffled[w.Table] = true
		isLost := fmt.Sprintf(isSavedAndGone, w.Table)
		lostRows := fmt.Sprintf("ARRAY(SELECT gone FROM effectonce.undo WHERE source = %d AND %s)", w.Table, isLost)
		batch.Queue(t.insertStatement(lostRows))
	}
}

// age runs the updates. It leaves out the saved rows of a table if they hold no time, or if the context's shortcut says that the
// code reads none of their times. It reports false if the log cannot tell the saved rows from the new ones.
func (l *undoLog) age(ctx context.Context, updates []update, by time.Duration) (done bool) {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	shortcut := ageing.TakeShortcut(ctx)
	indexOf := map[string]int{}
	for i, t := range l.tables {
		indexOf[t.Name] = i
	}
	err := l.withWritten(ctx, func(batch *pgx.Batch, written []writtenTable) {
		var whole []update
		for _, u := range updates {
			i, isSaved := indexOf[u.Name]
			mayAgeByRow := isSaved && u.Root == "" && !l.aged[i]
			switch {
			case !mayAgeByRow || l.tables[i].needsAgeing(shortcut):
				whole = append(whole, u)
			case slices.ContainsFunc(written, func(w writtenTable) bool { return w.Table == i }):
				batch.Queue(u.text()+" AND "+fmt.Sprintf(isNew, i), by.Nanoseconds())
			}
		}
		batch.Queue(silence, "on")
		for _, u := range whole {
			batch.Queue(u.text(), by.Nanoseconds())
			for _, name := range u.writes {
				if i, isSaved := indexOf[name]; isSaved {
					l.aged[i] = true
				}
			}
		}
	})
	return err == nil
}

func (t savedTable) needsAgeing(shortcut *ageing.Shortcut) bool {
	return slices.ContainsFunc(t.times, func(name string) bool {
		return shortcut == nil || t.Indirect || shortcut.Reads(ageing.ColumnOf(t.Name, name))
	})
}
