package mariadbserver

import "testing"

func TestMariaDBAddressIsFoundInDSN(t *testing.T) {
	type login struct{ user, password, addr, database string }
	for dsn, want := range map[string]login{
		"/":                           {addr: "127.0.0.1:3306"},
		"u@/d":                        {user: "u", addr: "127.0.0.1:3306", database: "d"},
		"u:p@tcp(h)/d?parseTime=true": {user: "u", password: "p", addr: "h:3306", database: "d"},
		"u:a@b:c/d(e)@tcp(h:1)/":      {user: "u", password: "a@b:c/d(e)", addr: "h:1"},
		"u@tcp([::1]:1)/d":            {user: "u", addr: "[::1]:1", database: "d"},
	} {
		c, err := parseDSN(dsn)
		if err != nil {
			t.Fatalf("%s: %v", dsn, err)
		}
		if got := (login{c.User, c.Passwd, c.Addr, c.DBName}); got != want {
			t.Errorf("%s: got %+v, want %+v", dsn, got, want)
		}
	}
}
