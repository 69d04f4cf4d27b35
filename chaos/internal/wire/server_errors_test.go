package wire

import (
	"strings"
	"testing"
)

func TestFailableStatements(t *testing.T) {
	query := func(sql string) string { return string(PostgresMessage('Q', sql+"\x00")) }
	for _, c := range []struct {
		protocol   Protocol
		sent, want string
	}{
		{Postgres, query("BEGIN"), ""},
		{Postgres, query("COMMIT"), ""},
		{Postgres, query("ROLLBACK; SELECT pg_advisory_unlock(1)"), ""},
		{Postgres, query("begin; select ';'; commit") + query("DELETE FROM t"), "SELECT COMMIT DELETE"},
		{Postgres, query("CREATE PROCEDURE p() BEGIN ATOMIC SELECT 1; SELECT 2; END"), "CREATE"},
		{MySQL, command(mysqlQuery, "START TRANSACTION WITH CONSISTENT SNAPSHOT"), ""},
		{MySQL, command(mysqlQuery, "DO 1; IF 1 THEN DO 2; DO 3; END IF"), "DO IF"},
		{Redis, "PING\r\nWATCH a\r\n\r\nMULTI\r\nincr a\r\nEXEC\r\nEXEC\r\n", "INCR EXEC"},
	} {
		conversation := loggedIn(c.protocol)
		b := readBatch(conversation, c.sent)
		names := conversation.Failable(b)
		if strings.Join(names, " ") != c.want {
			t.Errorf("%q: got %q, want %q", c.sent, names, c.want)
		}
		for _, n := range []int{-1, len(names) + 1} {
			if conversation.Fail(b, n, Transient).Bytes != nil {
				t.Errorf("%q fails at %d", c.sent, n)
			}
		}
	}
}
