package processtest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

func installed(t *testing.T, program string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		t.Skip("install " + program + ", and add -count=1")
	}
	return path
}

// mustWrite runs a client against the address of a worker, and expects the query to return "7" afterwards. The client gets
// no variable of the test, so the address alone has to do.
func mustWrite(t *testing.T, db scenarios.Database[scenarios.Address], query string, client func(scenarios.Address) *exec.Cmd) {
	t.Helper()
	namespace, err := testharness.Prepare(t, db)
	testharness.Must(t, err)
	p, err := proxy.Open(proxy.Options{Name: "w1", Upstream: db.Upstreams[0]})
	testharness.Must(t, err)
	defer p.Close()
	address, err := db.Connect(t.Context(), namespace, []string{p.Addr()})
	testharness.Must(t, err)
	cmd := client(address)
	cmd.Env = append(cmd.Env, "LANG=C")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	rows, err := db.Data[0].Query(t.Context(), namespace, query, "")
	if err != nil || len(rows.Values) != 1 || strings.Join(rows.Values[0], " ") != "7" {
		t.Errorf("%v, %v", rows.Values, err)
	}
}

const createNumbers, insertSeven, readNumbers = "CREATE TABLE numbers (n int)", "INSERT INTO numbers VALUES (7)", "SELECT n FROM numbers"

const withAsyncpg = `
import asyncio, sys, asyncpg
async def main():
    await (await asyncpg.connect(sys.argv[1])).execute(sys.argv[2])
asyncio.run(main())
`

const withSQLAlchemy = `
import asyncio, sys, sqlalchemy
from sqlalchemy.ext.asyncio import create_async_engine
async def main():
    async with create_async_engine(sys.argv[1]).begin() as db:
        await db.execute(sqlalchemy.text(sys.argv[2]))
asyncio.run(main())
`

func TestPostgresClientsTakeTheAddress(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	for name, client := range map[string]func(*testing.T, scenarios.Address) *exec.Cmd{
		"psql": func(t *testing.T, a scenarios.Address) *exec.Cmd {
			return exec.Command(installed(t, "psql"), "-X", "-c", insertSeven, a.URL())
		},
		"psql with parts": func(t *testing.T, a scenarios.Address) *exec.Cmd {
			cmd := exec.Command(installed(t, "psql"), "-X", "-c", insertSeven, "-h", a.Host, "-p", a.Port, a.Name, a.User)
			cmd.Env = []string{"PGPASSWORD=" + a.Password}
			return cmd
		},
		"asyncpg": func(t *testing.T, a scenarios.Address) *exec.Cmd {
			return exec.Command(python(t, "asyncpg"), "-c", withAsyncpg, a.URL(), insertSeven)
		},
		"SQLAlchemy": func(t *testing.T, a scenarios.Address) *exec.Cmd {
			return exec.Command(python(t, "asyncpg, sqlalchemy"), "-c", withSQLAlchemy, a.URLAs("postgresql+asyncpg"), insertSeven)
		},
		"JDBC": func(t *testing.T, a scenarios.Address) *exec.Cmd {
			const driver = "/usr/share/java/postgresql.jar"
			if _, err := os.Stat(driver); err != nil {
				t.Skip("install libpostgresql-jdbc-java; then add -count=1")
			}
			installed(t, "javac") // java needs the compiler to run a source file
			cmd := exec.Command(installed(t, "java"), "-cp", driver, "testdata/Insert.java")
			cmd.Env = []string{"JDBC_URL=" + a.JDBC(), "SQL=" + insertSeven}
			return cmd
		},
	} {
		t.Run(name, func(t *testing.T) {
			db := pgtest.Database[scenarios.Address](t, createNumbers)
			mustWrite(t, db, readNumbers, func(a scenarios.Address) *exec.Cmd { return client(t, a) })
		})
	}
}

func mariadbArgs(program string, a scenarios.Address, statements string) []string {
	return []string{program, "--no-defaults", "--protocol=tcp", "--skip-ssl", "-h", a.Host, "-P", a.Port, "-u", a.User, "-e", statements, a.Name}
}

func TestMariaDBClientTakesTheAddress(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a handler")
	program := installed(t, "mariadb")
	mustWrite(t, mariadbtest.Database[scenarios.Address](t, createNumbers), readNumbers, func(a scenarios.Address) *exec.Cmd {
		cmd := exec.Command(program, mariadbArgs(program, a, insertSeven)[1:]...)
		cmd.Env = []string{"MYSQL_PWD=" + a.Password}
		return cmd
	})
}

func TestRedisClientTakesTheAddress(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a handler")
	program := python(t, "redis")
	mustWrite(t, redistest.Address(t), "GET number", func(a scenarios.Address) *exec.Cmd {
		return exec.Command(program, "-c", "import sys, redis; redis.Redis.from_url(sys.argv[1]).set('number', 7)", a.URL())
	})
}
