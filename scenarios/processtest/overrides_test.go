package processtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestShellVariablesReachNoWorker(t *testing.T) {
	testlevel.CI(t, "it starts a server of its own")
	const schema, options = "CREATE TABLE inbox (id text)", "-c search_path=of_the_shell"
	if os.Getenv("PGOPTIONS") != options { // the server of this process may have started already
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "EFFECTONCE_BACKEND=process",
			"PGOPTIONS="+options, "PGTZ=Asia/Tokyo", "PGSSLROOTCERT=absent.crt", "PGTARGETSESSIONATTRS=standby")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if strings.Contains(string(out), "--- SKIP") {
			t.Skipf("%s", out)
		}
		return
	}
	_, pool := testharness.Connect(t, pgtest.Database[*pgxpool.Pool](t, schema))
	testharness.Must(t, pool.Ping(t.Context()))

	_, dsn := testharness.Connect(t, pgtest.Database[string](t, schema))
	conn, err := pgx.Connect(t.Context(), dsn)
	testharness.Must(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), "SELECT FROM inbox")
	testharness.Must(t, err)

	process := Command{Args: []string{"psql", dsn}}.child()
	if _, query, _ := strings.Cut(process.Args[1], "?"); query != "sslmode=disable" {
		t.Errorf("a process gets the parameters %q", query)
	}
}
