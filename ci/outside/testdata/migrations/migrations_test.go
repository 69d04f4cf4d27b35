package migrations

import (
	"context"
	"database/sql"
	"embed"
	"os"
	"testing"

	"github.com/golang-migrate/migrate/v4"
	_ "github.com/golang-migrate/migrate/v4/database/mysql"
	_ "github.com/golang-migrate/migrate/v4/database/postgres"
	_ "github.com/golang-migrate/migrate/v4/source/file"
	"github.com/pressly/goose/v3"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

const (
	onPostgres = "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING"
	onMariaDB  = "INSERT IGNORE INTO inbox VALUES (?)"
)

// golang-migrate links lib/pq, so each test on Postgres names its driver.
func TestGoose(t *testing.T) {
	db := pgtest.Migrated[*sql.DB](t, func(ctx context.Context, dsn string) error {
		db, err := goose.OpenDBWithDriver("pgx", dsn)
		if err != nil {
			return err
		}
		defer db.Close()
		return goose.UpContext(ctx, db, "goose")
	})
	scenarios.Test(t, pgtest.WithPgx(db).Handler(inbox(onPostgres)))
}

func migrateUp(url string) error {
	m, err := migrate.New("file://migrate", url)
	if err != nil {
		return err
	}
	defer m.Close()
	return m.Up()
}

func TestGolangMigrate(t *testing.T) {
	db := pgtest.Migrated[*sql.DB](t, func(_ context.Context, dsn string) error { return migrateUp(dsn) })
	scenarios.Test(t, pgtest.WithPgx(db).Handler(inbox(onPostgres)))
}

func TestGolangMigrateOnMariaDB(t *testing.T) {
	db := mariadbtest.Migrated[*sql.DB](t, func(_ context.Context, dsn string) error { return migrateUp("mysql://" + dsn) })
	scenarios.Test(t, db.Handler(inbox(onMariaDB)))
}

func TestFolder(t *testing.T) {
	db := pgtest.FromFiles[*sql.DB](t, os.DirFS("migrate"))
	scenarios.Test(t, pgtest.WithPgx(db).Handler(inbox(onPostgres)))
}

//go:embed goose
var embedded embed.FS

func TestEmbeddedFiles(t *testing.T) {
	scenarios.Test(t, mariadbtest.FromFiles[*sql.DB](t, embedded).Handler(inbox(onMariaDB)))
}

// inbox is right only if the migration has added the primary key.
func inbox(insert string) func(*sql.DB) scenarios.Handler {
	return func(db *sql.DB) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer tx.Rollback()
			result, err := tx.ExecContext(ctx, insert, m.ID)
			if err != nil {
				return err
			}
			if n, err := result.RowsAffected(); err != nil || n == 0 {
				return err
			}
			if err := m.ApplyTx(ctx, tx); err != nil {
				return err
			}
			return tx.Commit()
		}
	}
}
