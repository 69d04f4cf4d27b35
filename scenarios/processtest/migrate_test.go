package processtest_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/address"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/processtest"
)

func TestCommandMigrates(t *testing.T) {
	const migration = createNumbers + "; " + insertSeven
	for name, open := range map[string]func(*testing.T) scenarios.Database[scenarios.Address]{
		"Postgres": func(t *testing.T) scenarios.Database[scenarios.Address] {
			program := installed(t, "psql")
			return pgtest.Migrated[scenarios.Address](t, processtest.Migrate(func(a scenarios.Address) processtest.Command {
				return processtest.Command{Args: []string{program, "-X", "-c", migration, a.URL()}}
			}))
		},
		"MariaDB": func(t *testing.T) scenarios.Database[scenarios.Address] {
			program := installed(t, "mariadb")
			return mariadbtest.Migrated[scenarios.Address](t, processtest.Migrate(func(a scenarios.Address) processtest.Command {
				return processtest.Command{Args: mariadbArgs(program, a, migration), Env: []string{"MYSQL_PWD=" + a.Password}}
			}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			db := open(t)
			namespace, err := testharness.Prepare(t, db)
			testharness.Must(t, err)
			if rows, err := db.Data[0].Query(t.Context(), namespace, readNumbers, ""); err != nil || len(rows.Values) != 1 {
				t.Errorf("%v, %v", rows.Values, err)
			}
		})
	}
}

func shell(script string, env ...string) processtest.Command {
	return processtest.Command{Args: []string{"sh", "-c", script}, Env: env}
}

func TestFailedMigrationShowsItsOutput(t *testing.T) {
	t.Setenv("PRODUCTION_DSN", "postgres://prod")
	for name, c := range map[string]struct {
		command processtest.Command
		says    []string
	}{
		"missing":      {processtest.Command{Args: []string{"./no-such-tool"}}, []string{`"./no-such-tool" cannot start`}},
		"empty":        {processtest.Command{}, []string{"Args are empty"}},
		"bad variable": {shell("true", "hunter2-secret"), []string{"Env[0] is not NAME=value"}},
		"silent":       {shell("exit 3"), []string{"exit status 3", "printed nothing"}},
		"fails": {
			shell(`seq 100; env; echo "got $KEY" >&2; exit 1`, "KEY=hunter2-secret"),
			[]string{"exit status 1", "…\n", "\n100\n", "PATH=", "got ***"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			migrate := processtest.Migrate(func(scenarios.Address) processtest.Command { return c.command })
			_, err := testharness.Prepare(t, pgtest.Migrated[scenarios.Address](t, migrate))
			mustSay(t, err, c.says...)
		})
	}
}

func migrateWith(ctx context.Context, c processtest.Command) error {
	ctx = address.WithMigration(ctx, scenarios.Address{User: "shop", Password: "hunter2-of-database"})
	return processtest.Migrate(func(scenarios.Address) processtest.Command { return c })(ctx, "")
}

func TestMigrationHidesThePassword(t *testing.T) {
	mustSay(t, migrateWith(t.Context(), shell("echo refused hunter2-of-database; exit 1")), "refused ***")
}

// The child would write its file half a second after the end of the context.
func TestSlowMigrationIsKilledWithItsChild(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "survived")
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	mustSay(t, migrateWith(ctx, shell(`(sleep 1.5; touch "$FILE") & wait`, "FILE="+file)), "did not end in time")
	time.Sleep(1500 * time.Millisecond)
	if _, err := os.Stat(file); err == nil {
		t.Error("the child has survived")
	}
}

func TestMigrateNeedsItsContext(t *testing.T) {
	err := processtest.Migrate(nil)(t.Context(), "")
	if err == nil || !strings.Contains(err.Error(), "pgtest.Migrated") {
		t.Error(err)
	}
}
