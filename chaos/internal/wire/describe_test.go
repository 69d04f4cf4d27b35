package wire

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

var described = []struct {
	protocol   Protocol
	sent, want string
}{
	{Postgres, "/*/x*/ commit;", "commit: commit"},
	{Postgres, "/* /*/ --*/ */ DELETE\n\tFROM t -- secret\rWHERE n = 1.5", "statement: DELETE FROM t WHERE n = ?"},
	{Postgres, `SELECT 'it''s', E'\'secret', $a$ $$ secret $a$, 'c:\', $1, "a;b" FROM t2`, `read: SELECT ?, ?, ?, ?, $1, "a;b" FROM t2`},
	{Postgres, "ALTER ROLE r PASSWORD 'secret", "statement: ALTER ROLE r PASSWORD ?"},
	{Postgres, "select exists(select count(*) from t)", "read: select exists(select count(*) from t)"},
	{Postgres, "SELECT n FROM t FOR KEY SHARE", "statement: SELECT n FROM t FOR KEY SHARE"},
	{Postgres, "SELECT claim($1)", "statement: SELECT claim($1)"},
	{Postgres, "SELECT shop.count($1)", "statement: SELECT shop.count($1)"},
	{Postgres, "WITH d AS (DELETE FROM t) SELECT", "statement: WITH d AS (DELETE FROM t) SELECT"},
	{Postgres, "BEGIN;SELECT", "statement: BEGIN; SELECT"},
	{Postgres, "ROLLBACK TO SAVEPOINT sp8121", "rollback: ROLLBACK TO SAVEPOINT ?"},
	{MySQL, "/*/x*/ # secret\nSTART TRANSACTION", "begin: START TRANSACTION"},
	{MySQL, "SELECT `a'b`, \"secret\", 'a\\'secret', 0xAB, n--1", "read: SELECT `a'b`, ?, ?, ?, n--?"},
	{MySQL, "SELECT n FROM t /*! FOR UPDATE */", "statement: SELECT n FROM t /*! FOR UPDATE */"},
	{Redis, cmd("auth", "secret") + cmd("set", "k\n", "nx", "ex", "30", "nx"), "statement: SET k\ufffd ? EX ? NX"},
	{Redis, cmd("eval", "return 1", "2", "a", "b", "secret"), "statement: EVAL e0e1f9fa 2 a b ?"},
	{Redis, cmd("evalsha", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "0", "secret"), "statement: EVALSHA e0e1f9fa 0 ?"},
	{Redis, cmd("blmpop", "1", "2", "a", "b", "left", "count", "5"), "statement: BLMPOP ? ? a b ? ? ?"},
	{Redis, cmd("zmpop", "1", "a", "min"), "statement: ZMPOP ? a ?"},
	{Redis, cmd("xreadgroup", "group", "g", "me", "noack", "streams", "a", "b", ">", "0"), "statement: XREADGROUP group ? ? NOACK STREAMS a b > ?"},
	{Redis, cmd("config", "set", "requirepass", "secret"), "statement: CONFIG set ? ?"},
	{Redis, "WATCH a b\r\n" + cmd("get", "a"), "read: WATCH a b; GET a"},
}

func TestDescriptionsHaveRolesAndNoValues(t *testing.T) {
	for _, c := range described {
		text, role := c.protocol.Describe(Batch{Bytes: []byte(c.sent), SQL: []SQL{{Text: c.sent}}})
		if got := fmt.Sprint(role, ": ", text); got != c.want {
			t.Errorf("%s %q: got %q, want %q", c.protocol, c.sent, got, c.want)
		}
	}
}

func TestOnlyTTLsAreUnmasked(t *testing.T) {
	for sent, want := range map[string]string{
		cmd("set", "k", "1234", "px", "250", "nx"):           "SET k ? PX 250 NX",
		cmd("set", "k", "ex", "1234"):                        "SET k ? ?",
		cmd("set", "k", "v", "ex", "secret"):                 "SET k ? EX ?",
		cmd("set", "k", "v", "ifeq", "1234"):                 "SET k ? IFEQ ?",
		cmd("setex", "k", "30", "1234"):                      "SETEX k 30 ?",
		cmd("incrby", "k", "1234") + cmd("expire", "k", "9"): "INCRBY k ?; EXPIRE k 9",
	} {
		if got := DescribeWithTTLs([]byte(sent)); got != want {
			t.Errorf("%q: got %q, want %q", sent, got, want)
		}
	}
}

func TestErrorSummariesHaveNoValues(t *testing.T) {
	for want, e := range map[string]*pgproto3.ErrorResponse{
		`error 23505: violates "inbox_pkey"`: {Code: "23505", Message: `violates "inbox_pkey"`, Detail: "secret"},
		"error 22P02: invalid integer: ?":    {Code: "22P02", Message: `invalid integer: "se"cret"`},
		"error 23514":                        {Code: "23514", Message: "secret", Routine: "exec_stmt_raise"},
	} {
		c := Postgres.NewConversation()
		messageEnds(c, fromServer(e))
		if got, failed := c.Summary(); got != want || !failed {
			t.Errorf("got %q (failed: %v), want %q", got, failed, want)
		}
	}
}

// FuzzStatements sends any text as a statement. Its description is one line, and what replaces it is a valid request.
func FuzzStatements(f *testing.F) {
	for _, c := range described {
		f.Add(c.sent, false)
	}
	f.Fuzz(func(t *testing.T, text string, conflict bool) {
		for protocol, sent := range map[Protocol]string{Postgres: string(PostgresMessage('Q', text)), MySQL: command(mysqlQuery, text), Redis: text} {
			b := Batch{Bytes: []byte(sent), SQL: []SQL{{Text: text}}, InTransaction: true}
			if line, _ := protocol.Describe(b); strings.ContainsAny(line, "\r\n\x1b") {
				t.Fatalf("%s: %q", protocol, line)
			}
			for n := range 4 {
				for _, r := range requestsIn(loggedIn(protocol), failing(protocol, sent, n, conflict)) {
					if r == "unreadable" || r == "incomplete" {
						t.Fatalf("%s: the replacement is %s", protocol, r)
					}
				}
			}
		}
	})
}

// readBatch returns an empty batch unless the bytes are complete requests.
func readBatch(c Conversation, sent string) Batch {
	b := Batch{Bytes: []byte(sent)}
	for rest := b.Bytes; len(rest) > 0; {
		n, r, err := c.ReadRequest(rest)
		rest = rest[n:]
		if err != nil || len(rest) == 0 && !r.Complete {
			return Batch{}
		}
		if r.Complete {
			b.SQL = append(b.SQL, r.Executes...)
		}
	}
	return b
}

func failing(p Protocol, sent string, n int, conflict bool) string {
	c := loggedIn(p)
	b := readBatch(c, sent)
	b.InTransaction = true
	raised := Transient
	if conflict {
		raised = Conflict
	}
	return string(c.Fail(b, n, raised).Bytes)
}

func loggedIn(p Protocol) Conversation {
	c := p.NewConversation()
	switch p {
	case Postgres:
		requestsIn(c, fromClient(startup()))
		messageEnds(c, fromServer(&pgproto3.ReadyForQuery{TxStatus: 'I'}))
	case MySQL:
		messageEnds(c, recordedGreeting)
		requestsIn(c, loginWith(mysqlNoEOF))
		messageEnds(c, packet(2, "\x00\x00\x00\x02\x00\x00\x00"))
	}
	return c
}

// FuzzGreetings checks that no first bytes of a server make the detection or the MySQL reader panic or stand still.
func FuzzGreetings(f *testing.F) {
	f.Add(recordedGreeting)
	f.Fuzz(func(t *testing.T, greeting string) {
		c := DetectGreeting([]byte(greeting)).NewConversation()
		if n, _, err := c.ReadReply([]byte(greeting)); n == 0 && err == nil && greeting != "" {
			t.Fatal("nothing was read")
		}
	})
}
