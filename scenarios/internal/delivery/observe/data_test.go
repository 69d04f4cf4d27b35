package observe

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/adapters"
)

func TestAcrossComparesData(t *testing.T) {
	for _, c := range []struct {
		name, before, after string // an empty checksum cannot be read
		crash               error
		want                AfterCrash
	}{
		{"kept", "a", "a", nil, DataKept},
		{"lost", "a", "b", nil, RowsLost},
		{"unreadable before", "", "a", nil, DataUnseen},
		{"unreadable after", "a", "", nil, DataUnseen},
		{"failed restart", "a", "a", errors.New("no restart"), DataUnseen},
	} {
		checksum := c.before
		d := &Data{close: func() {}, harness: &adapters.Harness{Data: []adapters.Data{{
			Checksums: func(context.Context, string) (map[string]string, error) {
				if checksum == "" {
					return nil, errors.New("unreadable")
				}
				return map[string]string{"orders": checksum}, nil
			},
		}}}}
		got, err := d.CompareAcrossCrash(t.Context(), func() error { checksum = c.after; return c.crash })
		if d.Close(); got != c.want || !errors.Is(err, c.crash) {
			t.Errorf("%s: Across = %d, %v, want %d, %v", c.name, got, err, c.want, c.crash)
		}
	}
}

func TestWrittenSeparatesWatchedTables(t *testing.T) {
	d := &Data{hooks: []hook{
		{Hook: adapters.Hook{Role: adapters.Watches, Query: "SELECT * FROM orders, users"}},
		{Hook: adapters.Hook{Role: adapters.Seeds, Query: "INSERT INTO stock VALUES ($1)"}},
	}}
	watched, others := d.Written(
		map[string]string{"orders": "a", "users": "a", "stock": "a"},
		map[string]string{"orders": "b", "users": "a", "stock": "b", "inbox": "a"},
	)
	if !slices.Equal(watched, []string{"orders"}) || !slices.Equal(others, []string{"inbox", "stock"}) {
		t.Errorf("Written = %v, %v, want [orders], [inbox stock]", watched, others)
	}
}
