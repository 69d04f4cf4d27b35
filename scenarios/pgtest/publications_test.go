package pgtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestPublishedTablesAreAgedAndRestored(t *testing.T) {
	const tables = `CREATE TABLE orders (n int, at timestamptz DEFAULT now()); INSERT INTO orders SELECT generate_series(1, %d);`
	for name, schema := range map[string]string{
		"all tables": fmt.Sprintf(tables, 1) + `CREATE PUBLICATION "All" FOR ALL TABLES`,
		"undo log":   fmt.Sprintf(tables, 700) + `CREATE PUBLICATION p FOR ALL TABLES WITH (publish = 'update, delete')`,
		"row filter": fmt.Sprintf(tables, 1) + `ALTER TABLE orders ADD PRIMARY KEY (n);
			CREATE PUBLICATION p FOR TABLE orders WHERE (at IS NOT NULL)`,
	} {
		t.Run(name, func(t *testing.T) {
			const publications = "SELECT array_agg(p)::text FROM pg_publication p"
			d := dataOf(t, schema)
			before := d.Value(publications)
			restore, err := d.Data[0].Save(t.Context(), d.Namespace)
			testharness.Must(t, err)
			for range 2 {
				testharness.Must(t, restore(t.Context()))
				d.Want("SELECT count(*) FROM orders WHERE n = 0 OR at < now() - interval '1 hour'", "0")
				d.Exec("INSERT INTO orders VALUES (0)")
				testharness.Must(t, d.Data[0].Age(t.Context(), d.Namespace, 2*time.Hour))
				d.Want("SELECT count(*) FROM orders WHERE at > now() - interval '1 hour'", "0")
			}
			d.Want(publications, before)
			if _, err := d.DB.Exec("DELETE FROM orders"); !strings.Contains(fmt.Sprint(err), "cannot delete") {
				t.Errorf("a handler's DELETE, which fails in production: %v", err)
			}
		})
	}
}
