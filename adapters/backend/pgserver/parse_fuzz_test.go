package pgserver

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
)

var causes = map[string]string{
	"db:5432":                               "only host:port",
	"postgres://u:pw@db/x?sslmode=on":       "invalid sslmode",
	"postgres://u:pw@db:x/x":                "invalid port",
	"postgres://u:pw%@db/x":                 "%25",
	"postgres://u:pw@db/x?pool_max_conns=0": "pool_max_conns",
	"host=db password='pw":                  "quote is not closed",
	"host=db password=pw more":              "space",
	"jdbc:postgresql://db/x":                "JDBC",
}

func TestErrorNamesCause(t *testing.T) {
	for dsn, want := range causes {
		if _, err := parseDSN(dsn); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", dsn, err, want)
		}
	}
}

func FuzzErrorHidesPassword(f *testing.F) {
	for dsn := range causes {
		before, after, _ := strings.Cut(dsn, "pw")
		f.Add(before, after)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		if _, err := parseDSN(connstring.Trim(before + "hunter2" + after)); err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Error(err)
		}
	})
}
