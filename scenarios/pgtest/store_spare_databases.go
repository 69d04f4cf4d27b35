package pgtest

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

// spares lets a later namespace have the database of an earlier one. The test of a store has dozens of namespaces, and a new
// database takes many times as long as a reset.
type spares struct {
	*databases

	mu    sync.Mutex
	inUse map[string]*spare // by namespace
	free  []*spare
}

type spare struct {
	name      string
	restore   func(context.Context) error // nil: the database serves once
	relations string                      // the result of listRelations
	sequences string                      // statements that set them back
}

const (
	// listRelations gives another result if the store creates or drops a table, which a restore would miss. The result ends in
	// "true" if the database has a replication slot.
	listRelations = `SELECT coalesce(string_agg(oid::text, ' ' ORDER BY oid), '') || EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database())::text
		FROM pg_class WHERE relkind IN ('r', 'p', 'S', 'm') AND relpersistence <> 't'`
	saveSequences = `SELECT coalesce(string_agg(format('SELECT setval(%L, %s, %L)', format('%I.%I', schemaname, sequencename),
		coalesce(last_value, start_value), last_value IS NOT NULL), ';'), '') FROM pg_sequences`
	endSessions = `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
		WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type = 'client backend'`
	// endBusySessions leaves the idle sessions, which wait for the next plan.
	endBusySessions = endSessions + ` AND state <> 'idle'`
)

func (s *spares) nameOf(namespace string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if db := s.inUse[namespace]; db != nil {
		return db.name
	}
	return namespace
}

func (s *spares) take(ctx context.Context, namespace string) (err error) {
	s.folder.Warn(ctx, forTools) // a spare database may come from an earlier run
	var db *spare
	s.mu.Lock()
	if last := len(s.free) - 1; last >= 0 {
		db = s.free[last]
		s.free = s.free[:last]
	}
	s.mu.Unlock()
	if db == nil {
		if err := s.create(ctx, namespace); err != nil {
			return err
		}
		db = s.remember(ctx, namespace)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inUse[namespace] = db
	return nil
}

func (d *databases) remember(ctx context.Context, name string) *spare {
	db := &spare{name: name}
	pool, err := d.open(ctx, name)
	if err != nil {
		return db
	}
	restore, err := d.save(ctx, name) // first, because it may create the table of the undo log
	if err != nil {
		return db
	}
	err = pool.QueryRow(ctx, "SELECT ("+listRelations+"), ("+saveSequences+")").Scan(&db.relations, &db.sequences)
	if err == nil {
		db.restore = restore
	}
	return db
}

// reusable returns the function that resets a database for the next plan. It returns nil if the database cannot be saved, or has a
// replication slot, which would still hold the changes of the earlier plan.
func (d *databases) reusable(ctx context.Context, name string) func(context.Context) error {
	db := d.remember(ctx, name)
	if db.restore == nil || db.hasReplicationSlot() {
		return nil
	}
	return func(ctx context.Context) error { return d.reset(ctx, db, endBusySessions) }
}

func (db *spare) hasReplicationSlot() bool { return strings.HasSuffix(db.relations, "true") }

func (s *spares) giveBack(ctx context.Context, namespace string) error {
	name := s.nameOf(namespace)
	s.mu.Lock()
	db := s.inUse[namespace]
	delete(s.inUse, namespace)
	s.mu.Unlock()
	if db == nil || db.restore == nil {
		return s.drop(ctx, name)
	}
	if err := s.reset(ctx, db, endSessions); err != nil {
		return s.drop(ctx, name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = append(s.free, db)
	return nil
}

func (d *databases) reset(ctx context.Context, db *spare, endQuery string) error {
	pool, err := d.open(ctx, db.name)
	if err != nil {
		return err
	}
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return err
	}
	var relations string
	endErr := sqlstore.AwaitIdle(ctx, func(sessions *int) error { return conn.QueryRow(ctx, endQuery).Scan(sessions) })
	listErr := conn.QueryRow(ctx, listRelations).Scan(&relations)
	sequencesErr := conn.Conn().PgConn().Exec(ctx, db.sequences).Close()
	conn.Release()
	if endQuery == endSessions {
		pool.Reset() // its other sessions have ended, too
	}
	if err := errors.Join(endErr, listErr, sequencesErr); err != nil {
		return err
	}
	if relations != db.relations {
		return errors.New("the store has changed the schema")
	}
	return db.restore(ctx)
}

func (s *spares) dropAll(ctx context.Context) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, db := range s.free {
		err = errors.Join(err, s.drop(ctx, db.name))
	}
	s.free = nil
	return err
}
