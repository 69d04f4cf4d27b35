package backend

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// runMariaDBGuest is a run that creates a table and a database on the server of the environment, prints its namespace, and
// hangs.
func runMariaDBGuest() {
	ctx, name := context.Background(), namespaces.New(1, 1)
	s, err := MariaDB(ctx, Options{MariaDBDSN: os.Getenv(EnvMariaDBDSN)})
	if err != nil {
		panic(err)
	}
	db, err := sql.Open("mysql", s.DSN())
	if err != nil {
		panic(err)
	}
	_, err = db.ExecContext(ctx, "CREATE TABLE "+name+" (n int)")
	_, failed := db.ExecContext(ctx, "CREATE DATABASE "+name)
	_, noUser := db.ExecContext(ctx, "CREATE USER "+namespaces.OfThisProcess()+"u ACCOUNT LOCK")
	if err := errors.Join(err, failed, noUser); err != nil {
		panic(err)
	}
	fmt.Println(name)
	select {}
}

// namesOnMariaDB lists the kit's databases, tables and users.
func namesOnMariaDB(ctx context.Context, db *sql.DB) (string, error) {
	return mariaDBValue(ctx, db, `SELECT COALESCE(GROUP_CONCAT(name ORDER BY name SEPARATOR ' '), '') FROM (
		SELECT schema_name AS name FROM information_schema.schemata UNION ALL SELECT table_name FROM information_schema.tables
		UNION ALL SELECT user FROM mysql.global_priv) AS all_names WHERE name LIKE 'effectonce\_%'`)
}

func TestNextRunRemovesWhatKilledRunLeftOnMariaDB(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	own := startServer(t, MariaDB, Options{Force: KindProcess})
	ctx, db := openMariaDB(t, own)
	for _, name := range []string{"effectonce_prod", "effectonce_aaaaaaaaaaaa_1_1"} {
		if _, err := db.ExecContext(ctx, "CREATE DATABASE "+name); err != nil {
			t.Fatal(err)
		}
	}
	left := func() string {
		t.Helper()
		all, err := namesOnMariaDB(ctx, db)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	before := left()
	visit := func(dsn string) string {
		t.Helper()
		s, err := MariaDB(ctx, Options{MariaDBDSN: dsn})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		return s.Description
	}
	killed, out, _ := startChild(t, func(cmd *exec.Cmd) error {
		cmd.Env = append(cmd.Env, EnvMariaDBDSN+"="+own.DSN())
		return cmd.Start()
	}, "mariadb guest")
	name, err := out.ReadString('\n')
	if name = strings.TrimSpace(name); err != nil || namespaces.Owner(name) == "" {
		t.Fatalf("the child printed %q, %v", name, err)
	}
	if err := killed.Process.Signal(syscall.SIGSTOP); err != nil { // a stopped run is alive
		t.Fatal(err)
	}
	if said := visit(own.DSN()); strings.Count(left(), name) != 2 || strings.Contains(said, "killed") {
		t.Errorf("a run that is alive has left %s; %s", left(), said)
	}
	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = killed.Wait()
	if said := visit(own.DSN()); left() != before || !strings.Contains(said, "removed 2 tables and databases") {
		t.Errorf("after the next run there are %s, want %s; it says %s", left(), before, said)
	}
	if said := visit(strings.TrimSuffix(own.DSN(), "test")); left() != before || strings.Contains(said, "may stay") {
		t.Errorf("a run without a database left %s, want %s; it says %s", left(), before, said)
	}
}

func TestMariaDBGuestReturnsAfterRestart(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	own := startServer(t, MariaDB, Options{Force: KindProcess})
	guest, err := MariaDB(t.Context(), Options{MariaDBDSN: own.DSN()})
	if err != nil {
		t.Fatal(err)
	}
	ctx, db := openMariaDB(t, own)
	if err := errors.Join(own.Kill(ctx), own.Restart(ctx)); err != nil {
		t.Fatal(err)
	}
	marker, err := namesOnMariaDB(ctx, db)
	if err != nil || !strings.HasPrefix(marker, namespaces.OfThisProcess()+server.MarkerName) || strings.Contains(marker, " ") {
		t.Fatalf("the server has %q, %v; want the marker", marker, err)
	}
	eventually(t, "the lock is held again", func() bool {
		used, err := mariaDBValue(ctx, db, "SELECT IS_USED_LOCK('"+marker+"') IS NOT NULL")
		return err == nil && used == "1"
	})
	if err := guest.Close(); err != nil {
		t.Error(err)
	}
	if left, err := namesOnMariaDB(ctx, db); err != nil || left != "" {
		t.Errorf("the guest left %q, %v", left, err)
	}
}
