package postgres

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"strings"

	"github.com/jackc/pgx/v5"
)

// migrationFiles holds one file for each version, starting at 0001.
//
//go:embed migrations/*.sql
var migrationFiles embed.FS

// MigrationSQL returns the migrations with these names filled in, for a migration tool. Run each text once, in order
// and in a transaction. The texts create neither the schema nor a table of versions; [Store.Migrate] does both.
//
// The second text creates the ledger, and the fourth creates the inbox. Skip the text of a table that another store of
// the schema has created.
func MigrationSQL(opts Options) ([]string, error) {
	if err := opts.Validate(); err != nil {
		return nil, err
	}
	return renderMigrations(opts.withDefaults())
}

func renderMigrations(opts Options) ([]string, error) {
	files, err := fs.Glob(migrationFiles, "migrations/*.sql")
	if err != nil {
		return nil, fmt.Errorf("postgres: migrations: %w", err)
	}
	names := opts.names()
	texts := make([]string, 0, len(files))
	for i, file := range files {
		if !strings.HasPrefix(file, fmt.Sprintf("migrations/%04d_", i+1)) {
			return nil, fmt.Errorf("postgres: migrations: %s is out of order", file)
		}
		text, err := migrationFiles.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("postgres: migrations: %w", err)
		}
		texts = append(texts, names.Replace(string(text)))
	}
	return texts, nil
}

// Migrate brings the schema to this version, in one transaction. It may run at every start, and in many processes at
// once: an advisory lock on the schema makes them take turns. Open handles keep working, even those of an earlier
// version of this code. If the schema is newer than this code, Migrate returns an error.
//
// A schema can hold several stores and inboxes. Migrate creates the ledger and the inbox that the options name, if they
// are missing. Stores that name the same ledger or inbox share it.
func (s *Store) Migrate(ctx context.Context) error { return s.migrate(ctx) }

// Migrate is [Store.Migrate]. It creates the tables of both the store and the inbox.
func (i *Inbox) Migrate(ctx context.Context) error { return i.migrate(ctx) }

func (h *handle) migrate(ctx context.Context) error {
	const op = "migrate"
	texts, err := renderMigrations(h.opts)
	if err != nil {
		return err
	}
	conn, err := h.pool.Acquire(ctx)
	if err != nil {
		return notSent(op, err)
	}
	defer conn.Release()
	tx, err := conn.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite})
	if err != nil {
		return failed(op, err)
	}
	defer rollBack(ctx, tx)
	if err := h.opts.migrateIn(ctx, tx, texts); err != nil {
		return failed(op, err)
	}
	return failed(op, tx.Commit(ctx))
}

func (o Options) migrateIn(ctx context.Context, tx pgx.Tx, texts []string) error {
	var encoding string
	if err := tx.QueryRow(ctx, "select current_setting('server_encoding')").Scan(&encoding); err != nil {
		return err
	}
	if encoding != "UTF8" {
		return fmt.Errorf("the database's encoding is %s, but only UTF8 can store every id", encoding)
	}
	names := o.names()
	_, err := tx.Exec(ctx, "select pg_advisory_xact_lock(hashtextextended('effectonce migrate ' || $1::text, 0))", o.Schema)
	if err != nil {
		return err
	}
	// "create schema if not exists" would fail for a role that may use the schema but may not create one.
	var exists bool
	err = tx.QueryRow(ctx, "select exists (select from pg_catalog.pg_namespace where nspname = $1::text)", o.Schema).Scan(&exists)
	if err == nil && !exists {
		_, err = tx.Exec(ctx, names.Replace("create schema {schema}"))
	}
	if err != nil {
		return err
	}
	if err := o.ensureVersions(ctx, tx, names); err != nil {
		return err
	}
	var version int
	err = tx.QueryRow(ctx, names.Replace("select coalesce(max(version), 0) from {versions} where store = $1::text"), o.Table).Scan(&version)
	if err != nil {
		return err
	}
	if version > len(texts) {
		return fmt.Errorf("the schema has version %d, this code knows only up to %d", version, len(texts))
	}
	for i, text := range texts {
		recorded := i < version
		if err := o.applyIfMissing(ctx, tx, i+1, text, recorded); err != nil {
			return fmt.Errorf("version %d: %w", i+1, err)
		}
		if recorded {
			continue
		}
		if _, err := tx.Exec(ctx, names.Replace("insert into {versions} (store, version) values ($1::text, $2::int)"), o.Table, i+1); err != nil {
			return err
		}
	}
	return nil
}

// applyIfMissing runs one migration. For a [sharedTable] the catalog decides, for any other the recorded version.
func (o Options) applyIfMissing(ctx context.Context, tx pgx.Tx, version int, text string, recorded bool) (err error) {
	applied := recorded
	if table, shared := o.sharedTables()[version]; shared {
		applied, err = table.exists(ctx, tx, o.Schema)
	}
	if err != nil || applied {
		return err
	}
	_, err = tx.Exec(ctx, text)
	return err
}

// ensureVersions creates the table of versions. It checks first, because "if not exists" would print a notice at every
// later start.
func (o Options) ensureVersions(ctx context.Context, tx pgx.Tx, names *strings.Replacer) error {
	var table *string
	qualified := pgx.Identifier{o.Schema, versionTable}.Sanitize()
	if err := tx.QueryRow(ctx, "select to_regclass($1::text)::text", qualified).Scan(&table); err != nil {
		return err
	}
	if table != nil {
		return nil
	}
	_, err := tx.Exec(ctx, names.Replace(`create table {versions} (store text collate "C" not null, version int not null, primary key (store, version))`))
	return err
}
