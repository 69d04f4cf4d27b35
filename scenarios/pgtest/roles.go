package pgtest

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/namespaces"
)

// A role belongs to the whole server, so tests share the roles that their schemas create. Such a role gets a comment in the
// transaction that creates it, and is dropped when no test has a database on the server.
const (
	roleComment = `'created by the schema of an effectonce test'`
	isTestRole  = `shobj_description(oid, 'pg_authid') IS NOT DISTINCT FROM ` + roleComment

	markRoles = `DO $$DECLARE r name; BEGIN FOR r IN SELECT rolname FROM pg_roles WHERE oid = ANY ('{%s}') AND NOT ` + isTestRole + ` LOOP
		EXECUTE 'COMMENT ON ROLE ' || quote_ident(r) || $c$ IS ` + roleComment + `$c$; END LOOP; END$$`
	dropRoles = `DO $$DECLARE r name; BEGIN FOR r IN SELECT rolname FROM pg_roles WHERE ` + isTestRole + ` LOOP
		BEGIN EXECUTE format('DROP ROLE IF EXISTS %I', r);
		EXCEPTION WHEN dependent_objects_still_exist OR insufficient_privilege OR internal_error THEN END; END LOOP; END$$`
)

// dropUnusedRoles drops the roles of tests, unless a test still has a database on the server. The caller's own database, which is
// empty or dropped, does not count. A new test calls dropUnusedRoles before its migrations: that removes the roles of a killed run,
// and waits for a call that is under way.
func dropUnusedRoles(ctx context.Context, home *pgx.Conn, ownDatabase string) error {
	return pgx.BeginTxFunc(ctx, home, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtext('effectonce roles'))`); err != nil {
			return err
		}
		rows, _ := tx.Query(ctx, "SELECT datname::text FROM pg_database WHERE datname <> $1", ownDatabase) // CollectRows returns the error
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return err
		}
		if slices.ContainsFunc(names, func(name string) bool { return namespaces.Owner(name) != "" }) {
			return nil // another test may use the roles
		}
		_, err = tx.Exec(ctx, dropRoles)
		return err
	})
}
