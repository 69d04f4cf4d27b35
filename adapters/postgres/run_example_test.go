package postgres_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/backend"
)

// The Examples need a server, and an Example with an output cannot be skipped. So this test runs them.
func TestExamples(t *testing.T) {
	own := backend.Share(backend.Postgres)
	defer own.Close()
	database := own.Need(t)
	if database.Kind == backend.KindDSN {
		t.Skip("the Examples write to the default schema, which an existing server may use")
	}
	t.Setenv("DATABASE_URL", database.DSN())
	conn, err := pgx.Connect(t.Context(), database.DSN())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), "CREATE TABLE invoices (order_id text)"); err != nil {
		t.Fatal(err)
	}

	wantOutput(t, Example, "acknowledge; a duplicate: false\n")
	wantOutput(t, Example, "acknowledge; a duplicate: true\n")
	wantOutput(t, ExampleInbox, "true <nil>\n0 <nil>\n")
	wantOutput(t, ExampleInbox, "false <nil>\n0 <nil>\n")
}

func wantOutput(t *testing.T, example func(), want string) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	stdout := os.Stdout
	os.Stdout = file
	example()
	os.Stdout = stdout
	got, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("the Example printed %q, want %q", got, want)
	}
}
