package pgtest_test

import (
	"database/sql"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestResetDatabaseIsAsNew(t *testing.T) {
	t.Run("small", func(t *testing.T) { testReset(t, "") })
	t.Run("with an undo log", func(t *testing.T) { testReset(t, `CREATE TABLE orders AS SELECT generate_series(1, 1000) AS n`) })
}

func testReset(t *testing.T, moreTables string) {
	d := pgtest.Database[*sql.DB](t, `CREATE TABLE outbox (id serial); INSERT INTO outbox DEFAULT VALUES;`+moreTables)
	namespace, db := testharness.Connect(t, d)
	db.SetMaxIdleConns(0) // a reset ends the sessions
	reset := d.Data[0].Reusable(t.Context(), namespace)
	for range 2 {
		var id, before int
		testharness.Must(t, db.QueryRow(`INSERT INTO outbox DEFAULT VALUES RETURNING id, (SELECT count(*) FROM outbox)`).Scan(&id, &before))
		if id != 2 || before != 1 {
			t.Errorf("the row has the id %d after %d rows, want 2 after 1", id, before)
		}
		testharness.Must(t, reset(t.Context()))
	}
	_, err := db.Exec(`CREATE TABLE cursor AS SELECT 2`)
	testharness.Must(t, err)
	if reset(t.Context()) == nil {
		t.Error("a database with a new table counts as new")
	}
}
