package mariadbserver

import (
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql" // it checks each DSN
)

func TestMariaDBAddressIsFoundInDSN(t *testing.T) {
	for dsn, want := range map[string]mariaDBConfig{
		"/":                           {addr: "127.0.0.1:3306"},
		"u@/d":                        {user: "u", addr: "127.0.0.1:3306", database: "d"},
		"u:p@tcp(h)/d?parseTime=true": {user: "u", password: "p", addr: "h:3306", database: "d"},
		"u:a@b:c/d(e)@tcp(h:1)/":      {user: "u", password: "a@b:c/d(e)", addr: "h:1"},
		"u@tcp([::1])/d":              {user: "u", addr: "[::1]:3306", database: "d"},
	} {
		if got, err := parseDSN(mysqlDriver, dsn); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", dsn, got, err, want)
		}
	}
}

func TestExistingMariaDBNeedsDriver(t *testing.T) {
	_, err := connectWith(t.Context(), "no such driver", "u:hunter2@tcp(127.0.0.1:1)/d", nil)
	if err == nil || !strings.Contains(err.Error(), "go-sql-driver/mysql") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v; want the import that is missing", err)
	}
}
