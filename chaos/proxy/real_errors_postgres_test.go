package proxy_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// With test.fail = 'INSERT 2' the insert of row 2 really fails, and with 'COMMIT 2' the commit of that row.
const failingTable = `CREATE TEMP TABLE t (n int);
CREATE FUNCTION pg_temp.fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	IF current_setting('test.fail', true) = TG_ARGV[0] || ' ' || NEW.n THEN
		RAISE 'real' USING ERRCODE = current_setting('test.code');
	END IF;
	RETURN NEW;
END $$;
CREATE TRIGGER early BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION pg_temp.fail('INSERT');
CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t INITIALLY DEFERRED
	FOR EACH ROW EXECUTE FUNCTION pg_temp.fail('COMMIT')`

func openFailingPostgres(t *testing.T) (*proxy.Proxy, *pgx.Conn) {
	t.Helper()
	s := sharedPostgres.Need(t)
	p := newProxy(t, s.Addr)
	c := openPostgres(t, s, p.Addr())
	execute(t, c, failingTable)
	return p, c
}

// withInserts turns each digit into the INSERT of that row, and each underscore into a space.
func withInserts(sql string) string {
	for _, digit := range []string{"1", "2", "3", "4"} {
		sql = strings.ReplaceAll(sql, digit, "INSERT INTO t /* ; */ VALUES ("+digit+")")
	}
	return strings.ReplaceAll(sql, "_", " ")
}

// readAnswers reads up to the n-th ReadyForQuery. For 0 it reads up to the end of one statement.
func readAnswers(t *testing.T, f *pgproto3.Frontend, n int) (answers []string) {
	t.Helper()
	for {
		message, err := f.Receive()
		noError(t, err)
		switch m := message.(type) {
		case *pgproto3.ReadyForQuery:
			answers = append(answers, "ready "+string(m.TxStatus))
			n--
		case *pgproto3.ErrorResponse:
			answers = append(answers, "error "+m.Code)
		case *pgproto3.CommandComplete:
			answers = append(answers, string(m.CommandTag))
		default:
			answers = append(answers, fmt.Sprintf("%T", m))
			continue
		}
		if n == 0 {
			return answers
		}
	}
}

// speakPostgres plays a script. "q:SQL" is a simple query, and bare SQL uses the extended protocol. "again" executes
// the unnamed statement once more, "write" ends a write, and "wait" and "flush" also read the answers.
func speakPostgres(t *testing.T, c *pgx.Conn, script string) (answers []string) {
	t.Helper()
	noError(t, c.PgConn().Conn().SetDeadline(time.Now().Add(time.Minute)))
	f := c.PgConn().Frontend()
	owed := 0
	for word := range strings.FieldsSeq(script + " wait") {
		switch sql, simple := strings.CutPrefix(withInserts(word), "q:"); {
		case simple:
			f.Send(&pgproto3.Query{String: sql})
			owed++
		case word == "sync":
			f.Send(&pgproto3.Sync{})
			owed++
		case word == "write":
			noError(t, f.Flush())
		case word == "wait", word == "flush":
			if word == "flush" {
				f.Send(&pgproto3.Flush{})
			}
			noError(t, f.Flush())
			answers = append(answers, readAnswers(t, f, owed)...)
			owed = 0
		default:
			if word != "again" {
				f.Send(&pgproto3.Parse{Query: sql})
			}
			f.Send(&pgproto3.Bind{})
			f.Send(&pgproto3.Describe{ObjectType: 'P'})
			f.Send(&pgproto3.Execute{})
		}
	}
	return answers
}

// playPostgres also removes the gate, commits what is open, and empties the table.
func playPostgres(t *testing.T, p *proxy.Proxy, c *pgx.Conn, script string) (e ending) {
	t.Helper()
	e.answers = speakPostgres(t, c, script)
	p.SetGate(nil)
	execute(t, c, "COMMIT")
	const rows = "SELECT coalesce(string_agg(n::text, '' ORDER BY n), '') FROM t"
	noError(t, c.QueryRow(t.Context(), rows).Scan(&e.kept))
	execute(t, c, "DELETE FROM t; SET test.fail = ''")
	return e
}

func TestPostgresErrorsMatchRealOnes(t *testing.T) {
	const (
		three     = "INSERT 1,INSERT 2,INSERT 3"
		committed = "INSERT 1,INSERT 2,COMMIT 2"
	)
	for name, shape := range map[string]struct{ script, places string }{
		"one by one":           {"q:BEGIN wait q:1 wait 2 sync wait COMMIT sync", committed},
		"simple":               {"q:1;;2;3;", three},
		"simple transaction":   {"q:BEGIN;1;2;COMMIT;3", committed + ",INSERT 3"},
		"simple pipeline":      {"q:1 q:BEGIN q:2 q:COMMIT q:3", committed + ",INSERT 3"},
		"batch":                {"1 2 3 sync", three},
		"batch transaction":    {"BEGIN 1 2 COMMIT 3 sync", committed + ",INSERT 3"},
		"pipeline":             {"1 sync 2 3 sync 4 sync", three + ",INSERT 4"},
		"pipeline transaction": {"BEGIN sync 1 sync 2 sync COMMIT sync", committed},
		"flush":                {"BEGIN flush 1 flush 2 COMMIT sync", committed},
		"commit after flush":   {"BEGIN flush 1 flush COMMIT sync", "INSERT 1,COMMIT 1"},
		"sync after flush":     {"1 flush sync", "INSERT 1,SYNC 1"},
		"JDBC extended":        {"BEGIN 1 sync wait 2 sync wait COMMIT sync", committed},
		"JDBC in one write":    {"q:BEGIN 1 sync wait 2 sync wait COMMIT sync", committed},
		"JDBC in two writes":   {"q:BEGIN write 1 sync wait 2 sync wait COMMIT sync", committed},
	} {
		t.Run(name, func(t *testing.T) {
			p, c := openFailingPostgres(t)
			for kind, code := range map[proxy.Kind]string{proxy.ServerError: "53100", proxy.Conflict: "40001"} {
				for i, place := range strings.Split(shape.places, ",") {
					cause := strings.Replace(place, "SYNC", "COMMIT", 1)
					execute(t, c, fmt.Sprintf("SET test.fail = '%s'; SET test.code = '%s'", cause, code))
					genuine := playPostgres(t, p, c, shape.script)
					g := failStatement(p, kind, i+1)
					wantSameEnding(t, playPostgres(t, p, c, shape.script), genuine)
					if reply := g.wantFired(t, strings.Fields(place)[0]); genuine.kept != "" && !reply.Executed {
						t.Errorf("%s: rows %s are kept, but the reply is %+v", place, genuine.kept, reply)
					}
				}
			}
		})
	}
}

const diskFull = "error 53100: injected by effectonce: disk full"

func TestBeginPassesErrorOn(t *testing.T) {
	p, c := openFailingPostgres(t)
	for _, script := range []string{"q:BEGIN 1 sync", "q:BEGIN write 1 sync", "q:BEGIN wait 1 sync"} {
		execute(t, c, "SET test.fail = 'INSERT 1'; SET test.code = '53100'")
		genuine := playPostgres(t, p, c, script)

		g := setGate(p)
		g.aim("BEGIN", proxy.ServerError)
		wantSameEnding(t, playPostgres(t, p, c, script), genuine)
		g.expect(t, "begin BEGIN -> BEGIN [tx]",
			"statement [tx] INSERT INTO t VALUES (?) -> "+diskFull+" [tx] [failed] [not executed] [server-error]")

		armed := arm(t, p, proxy.ServerError, 1)
		wantSameEnding(t, playPostgres(t, p, c, script), genuine)
		if s := armed.Disarm(); s.Request != "execute: INSERT" || s.Outcome() != proxy.NotExecuted {
			t.Errorf("%s: %+v", script, s)
		}
	}
}

func TestPassedOnErrorEndsAtRollbackOrDisarm(t *testing.T) {
	p, c := openFailingPostgres(t)
	arm(t, p, proxy.ServerError, 1)
	speakPostgres(t, c, "q:BEGIN wait q:ROLLBACK wait q:1")
	armed := arm(t, p, proxy.ServerError, 1)
	speakPostgres(t, c, "q:BEGIN")
	armed.Disarm()
	if got := playPostgres(t, p, c, "q:2"); got.kept != "12" {
		t.Errorf("%q", got)
	}
}

func TestStatementAfterBrokenBeginIsLost(t *testing.T) {
	for _, kind := range proxy.RequestKinds() {
		p, c := openFailingPostgres(t)
		before := p.Requests()
		armed := arm(t, p, kind, 1)
		f := c.PgConn().Frontend()
		f.Send(&pgproto3.Query{String: "BEGIN"})
		f.Send(&pgproto3.Query{String: withInserts("1")})
		noError(t, f.Flush())
		waitOver(t, armed)
		if s := armed.State(); p.Requests() != before+1 || s.Request != "query: BEGIN" {
			t.Errorf("%s: %d requests, %v", kind, p.Requests()-before, s)
		}
	}
}

func TestErrorKeepsPostgresSessionUsable(t *testing.T) {
	p, c := openFailingPostgres(t)
	speakPostgres(t, c, "q:BEGIN;SAVEPOINT_s")
	for range 2 {
		g := failStatement(p, proxy.ServerError, 1)
		speakPostgres(t, c, "1 sync wait q:ROLLBACK_TO_s")
		g.wantFired(t, "INSERT")
	}
	speakPostgres(t, c, "q:2;COMMIT")
	failStatement(p, proxy.ServerError, 1)
	if got := playPostgres(t, p, c, "3 sync wait again sync"); got.kept != "23" {
		t.Errorf("%q", got)
	}
}

func TestEarlierRealErrorIsNoFault(t *testing.T) {
	p, c := openFailingPostgres(t)
	for _, script := range []string{"1 2 sync", "q:1;2", "BEGIN 1 COMMIT sync", "BEGIN 1 sync 2 sync"} {
		const violation = "SET test.fail = 'INSERT 1'; SET test.code = '23505'"
		execute(t, c, violation)
		genuine := playPostgres(t, p, c, script)
		execute(t, c, violation)
		g := failStatement(p, proxy.ServerError, 2)
		wantSameEnding(t, playPostgres(t, p, c, script), genuine)
		g.mu.Lock()
		if len(g.broken) > 0 {
			t.Errorf("%s: %+v", script, g.broken)
		}
		g.mu.Unlock()
	}
}
