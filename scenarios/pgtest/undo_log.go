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

// A version of a row is known by its place and its transaction. The trigger fires in each session, unless the kit silences it.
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

	// readShape changes if a table loses its trigger, or is truncated or rewritten. The log misses all of that.
	readShape = `SELECT count(*), coalesce(sum(pg_relation_filenode(tgrelid)::bigint), 0)::bigint FROM pg_trigger WHERE tgname = 'effectonce_undo' AND tgenabled = 'A'`
	// savedAndGone are the entries of saved rows.
	savedAndGone = `gone IS NOT NULL AND (place::text, born::text) NOT IN (SELECT place::text, born::text FROM effectonce.undo WHERE gone IS NULL AND source = %d)`
	readWritten  = `SELECT source, bool_or(NOT came), count(*) FROM
		(SELECT source, bool_or(gone IS NULL) AS came FROM effectonce.undo GROUP BY source, place::text, born::text) versions GROUP BY source ORDER BY source`
	isNew = `ctid = ANY (ARRAY(SELECT place FROM effectonce.undo WHERE gone IS NULL AND source = %d))`
)

const (
	// A smaller database is restored faster as a whole. A table costs as much as so many rows.
	leastRows, rowsPerTable = 600, 20
	// mostDead rows, beyond a multiple of the saved ones, lead to a TRUNCATE.
	mostDead, deadPerSaved = 20_000, 5
)

// undoLog knows how a database differs from its saved tables.
type undoLog struct {
	db     *database
	tables []saved
	size   int

	mu       sync.Mutex
	shape    shape        // zero: the log may lack something
	aged     map[int]bool // as a whole, which is not logged
	shuffled map[int]bool // saved rows have come back in another order
	dead     int          // rows since the last TRUNCATE
	restores int
}

type shape struct{ Triggers, Files int64 }

// written is a table with entries in the log.
type written struct {
	Table    int
	LostRows bool // that were saved
	Versions int
}

// newUndoLog returns nil if the database is small, or refuses the triggers. Only a superuser can restore single rows, because a
// foreign key must not see that.
func newUndoLog(ctx context.Context, db *database, tables []saved) *undoLog {
	l := &undoLog{db: db, tables: tables, aged: map[int]bool{}, shuffled: map[int]bool{}}
	var script strings.Builder
	for i, t := range tables {
		l.size += rowsPerTable + t.count
		fmt.Fprintf(&script, createTrigger, t.Name, i)
	}
	isReplica := false
	if l.size < leastRows || db.QueryRow(ctx, "SELECT current_setting('session_replication_role') = 'replica'").Scan(&isReplica) != nil || !isReplica {
		return nil
	}
	if _, err := db.Exec(ctx, createUndoLog+script.String()); err != nil {
		return nil
	}
	return l
}

// forget is for writes that the log has missed. The next restore brings all tables back.
func (l *undoLog) forget() {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.shape = shape{}
	}
}

var errLogIsIncomplete = errors.New("the undo log has missed a write")

// withWritten reads the log, and sends what queue adds to the batch. Both see the same data, so a late write of a background job
// stays in the log.
func (l *undoLog) withWritten(ctx context.Context, queue func(*pgx.Batch, []written)) error {
	if l.shape.Triggers != int64(len(l.tables)) {
		return errLogIsIncomplete
	}
	conn, err := l.db.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release() // which closes it if the transaction is still open
	var now shape
	var all []written
	var read, write pgx.Batch
	read.Queue("BEGIN ISOLATION LEVEL REPEATABLE READ")
	read.Queue(readShape).QueryRow(func(row pgx.Row) error { return row.Scan(&now.Triggers, &now.Files) })
	read.Queue(readWritten).Query(func(rows pgx.Rows) (err error) {
		all, err = pgx.CollectRows(rows, pgx.RowToStructByPos[written])
		return err
	})
	if err := conn.SendBatch(ctx, &read).Close(); err != nil {
		return err
	}
	if now != l.shape {
		_, err := conn.Exec(ctx, "ROLLBACK")
		return errors.Join(errLogIsIncomplete, err)
	}
	queue(&write, all)
	batch := l.db.unpublished(&write)
	batch.Queue("COMMIT")
	return conn.SendBatch(ctx, batch).Close()
}

// restore keeps the order of the saved rows, which a query without ORDER BY sees, unless the context allows a shortcut.
func (l *undoLog) restore(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	truncates := l.dead > mostDead+deadPerSaved*l.size
	if l.restores++; l.restores%truncateEvery == 0 {
		_, _ = l.db.Exec(ctx, "VACUUM effectonce.undo") // it only saves time
	}
	if !truncates && l.undo(ctx, ageing.TakeShortcut(ctx) != nil) == nil {
		return nil
	}
	if l.dead += l.size; truncates {
		l.dead = 0
	}
	clear(l.aged)
	clear(l.shuffled)
	var batch pgx.Batch
	batch.Queue(silence, "on")
	refill(&batch, l.tables, truncates)
	batch.Queue("DELETE FROM effectonce.undo")
	batch.Queue(readShape).QueryRow(func(row pgx.Row) error { return row.Scan(&l.shape.Triggers, &l.shape.Files) })
	if err := l.db.once(ctx, l.db.unpublished(&batch)); err == nil {
		return nil
	}
	l.shape, batch = shape{}, pgx.Batch{} // a job may have written meanwhile
	refill(&batch, l.tables, truncates)
	return l.db.SendBatch(ctx, l.db.unpublished(&batch)).Close()
}

func (l *undoLog) undo(ctx context.Context, mayShuffle bool) error {
	return l.withWritten(ctx, func(batch *pgx.Batch, all []written) {
		whole := maps.Clone(l.aged)
		if clear(l.aged); !mayShuffle {
			maps.Copy(whole, l.shuffled)
			clear(l.shuffled)
		}
		batch.Queue(silence, "on")
		for _, w := range all {
			t := l.tables[w.Table]
			if l.dead += w.Versions; whole[w.Table] || w.LostRows && !mayShuffle {
				whole[w.Table] = true
				continue
			}
			if batch.Queue("DELETE FROM ONLY " + t.Name + " WHERE " + fmt.Sprintf(isNew, w.Table)); w.LostRows {
				l.shuffled[w.Table] = true
				batch.Queue(t.insertStatement(fmt.Sprintf("ARRAY(SELECT gone FROM effectonce.undo WHERE source = %d AND %s)", w.Table, fmt.Sprintf(savedAndGone, w.Table))))
			}
		}
		var tables []saved
		for _, i := range slices.Sorted(maps.Keys(whole)) {
			tables, l.dead = append(tables, l.tables[i]), l.dead+2*l.tables[i].count
		}
		refill(batch, tables, false)
		batch.Queue("DELETE FROM effectonce.undo")
	})
}

// age leaves out the saved rows of a table if they hold no time, or none that the context's shortcut says the code reads. It reports
// false if the log cannot tell which rows those are.
func (l *undoLog) age(ctx context.Context, updates []update, by time.Duration) (done bool) {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	numbers, reads := map[string]int{}, ageing.TakeShortcut(ctx)
	for i, t := range l.tables {
		numbers[t.Name] = i
	}
	err := l.withWritten(ctx, func(batch *pgx.Batch, all []written) {
		var whole []update
		for _, u := range updates {
			i, isSaved := numbers[u.Name]
			switch {
			case !isSaved || u.Root != "" || l.aged[i] || l.tables[i].isRead(reads):
				whole = append(whole, u)
			case slices.ContainsFunc(all, func(w written) bool { return w.Table == i }):
				batch.Queue(u.text()+" AND "+fmt.Sprintf(isNew, i), by.Nanoseconds())
			}
		}
		batch.Queue(silence, "on")
		for _, u := range whole {
			batch.Queue(u.text(), by.Nanoseconds())
			for _, name := range u.writes {
				if i, isSaved := numbers[name]; isSaved {
					l.aged[i] = true
				}
			}
		}
	})
	return err == nil
}

func (t saved) isRead(reads *ageing.Shortcut) bool {
	return slices.ContainsFunc(t.times, func(name string) bool {
		return reads == nil || t.Indirect || reads.Reads(ageing.ColumnOf(t.Name, name))
	})
}
