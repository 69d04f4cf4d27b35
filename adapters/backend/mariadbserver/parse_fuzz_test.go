package mariadbserver

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
)

var causes = map[string]string{
	"db:3306":                "only host:port",
	"mysql://u:pw@db:3306/x": "is a URL",
	"u:pw@db:3306/x":         "not inside tcp",
	"u:pw@tcp(db:3306)":      "slash",
	"u:pw@tcp(db:3306/x":     "not inside tcp",
	"u:pw@unix(/run/m)/x":    "Unix socket",
	"u@/x?tls=pw":            "parameter",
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
