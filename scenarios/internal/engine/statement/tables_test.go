package statement

import (
	"slices"
	"testing"
)

func TestMentionsMatchesWholeNames(t *testing.T) {
	for statement, want := range map[string]bool{
		"SELECT count(*) FROM orders;":  true,
		`SELECT * FROM "shop"."Orders"`: true,
		"INSERT INTO `orders`(id)":      true,
		"SELECT 1 WHERE 1=orders()":     true,
		"SELECT * FROM old_orders":      false,
		"SELECT * FROM shop.users":      false,
	} {
		if got := Mentions(statement, "shop.orders"); got != want {
			t.Errorf("Mentions(%q) = %t, want %t", statement, got, want)
		}
	}
}

func TestSourcesAreAllOrNone(t *testing.T) {
	for query, want := range map[string][]string{
		`SELECT p FROM "Prices" JOIN taxes USING (id)`: {"prices", "taxes"},
		"SELECT p FROM prices, orders":                 nil,
		"SELECT now()":                                 nil,
	} {
		if got := Sources(query); !slices.Equal(got, want) {
			t.Errorf("Sources(%q) = %q, want %q", query, got, want)
		}
	}
}

func TestOnlySomeStatementsReadAColumn(t *testing.T) {
	for text, want := range map[string]bool{
		"INSERT INTO marks (day) VALUES ($1)":               false,
		"INSERT INTO marks (day) VALUES ($1) RETURNING day": true,
		"SELECT count(*) FROM marks":                        false,
		"SELECT * FROM marks":                               true,
		"SELECT day FROM orders":                            false,
	} {
		if got := MayRead(text, "marks", "day"); got != want {
			t.Errorf("MayRead(%q) = %t, want %t", text, got, want)
		}
	}
}
