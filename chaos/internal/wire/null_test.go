package wire

import "testing"

// A lock function answers NULL if it has locked nothing.
func TestSummaryShowsNull(t *testing.T) {
	for name, c := range map[string]struct {
		read       func(*summary, []byte)
		row, shown string
	}{
		"Postgres":                {(*summary).readPostgresRow, "\x00\x01\xff\xff\xff\xff", "1 row: NULL"},
		"Postgres, an empty text": {(*summary).readPostgresRow, "\x00\x01\x00\x00\x00\x00", "1 row"},
		"MySQL as text":           {(*summary).readMySQLRow, "\xfb", "1 row: NULL"},
		"MySQL in binary":         {(*summary).readMySQLRow, "\x00\x04", "1 row: NULL"},
		"MySQL, two columns":      {(*summary).readMySQLRow, "\xfb\xfb", "1 row"},
	} {
		var s summary
		c.read(&s, []byte(c.row))
		s.addRows()
		if shown, _ := s.text(); shown != c.shown {
			t.Errorf("%s: %q, want %q", name, shown, c.shown)
		}
	}
}
