package pgtest

import (
	"github.com/jackc/pgx/v5"
)

// A publication forbids UPDATE and DELETE on a table without a fitting replica identity. The kit needs both to age and
// restore it. So the kit's transaction suspends the publications, and the code under test meets them unchanged.

const (
	suspendPublications = `DO $$DECLARE p pg_publication; resume text := ''; BEGIN
	PERFORM pg_advisory_xact_lock(hashtext('effectonce publications'));
	FOR p IN SELECT * FROM pg_publication WHERE pubupdate OR pubdelete LOOP
		EXECUTE format('ALTER PUBLICATION %I SET (publish = %L)', p.pubname, '');
		resume := resume || format('ALTER PUBLICATION %I SET (publish = %L);', p.pubname, concat_ws(',',
			CASE WHEN p.pubinsert THEN 'insert' END, CASE WHEN p.pubupdate THEN 'update' END,
			CASE WHEN p.pubdelete THEN 'delete' END, CASE WHEN p.pubtruncate THEN 'truncate' END));
	END LOOP;
	PERFORM set_config('effectonce.resume', resume, true);
END$$`
	resumePublications = `DO $$BEGIN EXECUTE current_setting('effectonce.resume'); END$$`

	lacksReplicaIdentity  = "55000"
	beyondReplicaIdentity = "42P10" // of a row filter or a list of columns
)

// writeDespitePublications calls write, and calls it again if a publication has refused it. Publications are suspended only from
// then on, because suspending them discards all query plans.
func (db *database) writeDespitePublications(write func() error) error {
	err := write()
	if state := sqlState(err); state != lacksReplicaIdentity && state != beyondReplicaIdentity {
		return err
	}
	db.suspendsPublications.Store(true)
	return write()
}

func (db *database) unpublished(writes *pgx.Batch) *pgx.Batch {
	if !db.suspendsPublications.Load() {
		return writes
	}
	var batch pgx.Batch
	batch.Queue(suspendPublications)
	batch.QueuedQueries = append(batch.QueuedQueries, writes.QueuedQueries...)
	batch.Queue(resumePublications)
	return &batch
}
