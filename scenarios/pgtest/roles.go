package pgtest

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// A role belongs to the whole server, so tests share the roles that their schemas create. Such a role gets a comment, and a grant
// on the database of each test. The server then refuses to drop it until the last of these databases is gone.
const (
	roleComment = `'created by the schema of an effectonce test'`
	isTestRole  = `shobj_description(oid, 'pg_authid') IS NOT DISTINCT FROM ` + roleComment

	lockRoles   = `SELECT pg_advisory_xact_lock(hashtext('effectonce roles'))`
	forEachRole = `DO $$DECLARE r name; BEGIN FOR r IN SELECT rolname FROM pg_roles WHERE ` + isTestRole + ` LOOP `
	holdRoles   = forEachRole + `EXECUTE format('GRANT CONNECT ON DATABASE %s TO %%I', r); END LOOP; END$$`
	dropRoles   = forEachRole + `PERFORM FROM (` + lockRoles + `) locked; BEGIN EXECUTE format('DROP ROLE IF EXISTS %I', r);
		EXCEPTION WHEN dependent_objects_still_exist OR insufficient_privilege THEN END; END LOOP; END$$`

	// On an existing server, another client may have created a role meanwhile. So a new role counts only if the script or the
	// database refers to it.
	listNewRoles = `SELECT quote_ident(rolname) FROM pg_roles r WHERE rolname <> ALL ($1::text[]) AND NOT ` + isTestRole + `
		AND ($2 OR strpos(lower($3), lower(rolname)) > 0
			OR EXISTS (SELECT FROM pg_shdepend JOIN pg_database d ON d.oid IN (dbid, objid) WHERE refobjid = r.oid AND datname = $4))`
)

// roles tells the roles of a schema from the others.
type roles struct {
	foreign []string // existed before, and belong to no test
	script  string   // the schema's SQL, if the kit sees it
}

// applySchema applies the schema and marks the roles that it creates, even if it fails halfway. home is a connection to the
// database of the DSN.
func (d *databases) applySchema(ctx context.Context, home *pgx.Conn, name string) error {
	config, err := d.configOf(name, "")
	if err != nil {
		return err
	}
	lock, err := d.connectHome(ctx)
	if err != nil {
		return err
	}
	defer lock.Close(ctx)
	if _, err := lock.Exec(ctx, "BEGIN;"+lockRoles); err != nil {
		return err
	}
	hold := fmt.Sprintf(holdRoles, name)
	if _, err := home.Exec(ctx, hold); err != nil {
		return err
	}
	var r roles
	if err := home.QueryRow(ctx, "SELECT array_agg(rolname::text) FROM pg_roles WHERE NOT "+isTestRole).Scan(&r.foreign); err != nil {
		return err
	}
	applying := d.schema(ctx, config, &r)
	rows, _ := home.Query(ctx, listNewRoles, r.foreign, d.private, r.script, name) // CollectRows returns the error
	created, err := pgx.CollectRows(rows, pgx.RowTo[string])
	for _, role := range created {
		_, marking := home.Exec(ctx, "COMMENT ON ROLE "+role+" IS "+roleComment+";"+hold)
		err = errors.Join(err, marking)
	}
	return errors.Join(applying, err)
}
