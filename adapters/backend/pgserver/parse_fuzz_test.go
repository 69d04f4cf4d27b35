package pgserver

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
)

var invalid = []string{
	"db:5432",
	"postgres://u:pw@db/x?sslmode=on",
	"postgres://u:pw@db:x/x",
	"postgres://u:pw%@db/x",
	"postgres://u:pw@db/x?pool_max_conns=0",
	"host=db password='pw",
	"host=db password=pw more",
	"jdbc:postgresql://db/x",
}

func TestErrorShowsRightForm(t *testing.T) {
	for _, dsn := range invalid {
		if _, err := parseDSN(dsn); err == nil || !strings.Contains(err.Error(), "write postgres://user:password@") {
			t.Errorf("%s: got %v", dsn, err)
		}
	}
}

func FuzzErrorHidesPassword(f *testing.F) {
	for _, dsn := range invalid {
		before, after, _ := strings.Cut(dsn, "pw")
		f.Add(before, after)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		if _, err := parseDSN(connstring.Trim(before + "hunter2" + after)); err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Error(err)
		}
	})
}
