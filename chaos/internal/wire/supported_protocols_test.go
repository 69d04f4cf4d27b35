package wire

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// requestsIn describes the requests in the bytes of a client: where each one ends, and what it is.
func requestsIn(f Conversation, pieces ...string) []string {
	var all []string
	at, begin := 0, 0
	for _, piece := range pieces {
		for b := []byte(piece); len(b) > 0; {
			n, r, err := f.ReadRequest(b)
			if err != nil {
				return append(all, "unreadable")
			}
			b, at = b[n:], at+n
			if r.Complete {
				text := fmt.Sprintf("%d %s", at, r.Name)
				if r.ExecutesAfter > 0 {
					text += fmt.Sprintf(" executes after %d, %d commands", begin+r.ExecutesAfter, r.Commands)
				}
				if r.Refusal != 0 {
					text += " refused"
				}
				all, begin = append(all, text), at
			}
		}
	}
	if f.Status().InRequest {
		all = append(all, "incomplete")
	}
	return all
}

// names returns the name of each request, and "-" if the server executes nothing for it.
func names(requests []string) []string {
	var all []string
	for _, f := range requests {
		if !strings.Contains(f, "executes after") {
			all = append(all, "-")
			continue
		}
		_, rest, _ := strings.Cut(f, " ")
		word, _, _ := strings.Cut(rest, " executes after")
		all = append(all, word)
	}
	return all
}

// splits returns ways to cut a text: into single bytes, and in two at many places.
func splits(s string) [][]string {
	all := [][]string{bytewise(s)}
	for i := 0; i < len(s); {
		i += 1 + len(s)/300
		i = min(i, len(s))
		all = append(all, []string{s[:i], s[i:]})
	}
	return all
}

// cmd encodes a Redis command.
func cmd(words ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, w := range words {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(w), w)
	}
	return text
}

// bytewise cuts a text into single bytes. strings.Split would cut between runes.
func bytewise(s string) []string {
	all := make([]string, len(s))
	for i := range len(s) {
		all[i] = s[i : i+1]
	}
	return all
}

// fromClient encodes messages of a Postgres client.
func fromClient(messages ...pgproto3.FrontendMessage) string {
	var b []byte
	for _, m := range messages {
		var err error
		if b, err = m.Encode(b); err != nil {
			panic(err)
		}
	}
	return string(b)
}

// fromServer encodes messages of a Postgres server.
func fromServer(messages ...pgproto3.BackendMessage) string {
	var b []byte
	for _, m := range messages {
		var err error
		if b, err = m.Encode(b); err != nil {
			panic(err)
		}
	}
	return string(b)
}

func startup() *pgproto3.StartupMessage {
	return &pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersionNumber, Parameters: map[string]string{"user": "u"}}
}

func TestRedisCommands(t *testing.T) {
	big := strings.Repeat("\r\n*1$", 3000)
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"one", cmd("SET", "k", "v"), []string{"set"}},
		{"several in one write", cmd("set", "k", "v") + cmd("GET", "k") + cmd("PING"), []string{"set", "get", "-"}},
		{"binary and large", cmd("set", "k\r\n", big) + cmd("incr", big), []string{"set", "incr"}},
		{"empty arguments", cmd("set", "", "") + cmd("get", ""), []string{"set", "get"}},
		{"inline", "set k v\r\nPING\r\n\r\nget k\n", []string{"set", "-", "-", "get"}},
		{"nothing", "*0\r\n*-1\r\n", []string{"-", "-"}},
		{"preparing the connection", cmd("HELLO", "3", "AUTH", "u", "p") + cmd("CLIENT", "SETINFO", "LIB-NAME", "x") + cmd("SELECT", "1") +
			cmd("SCRIPT", "LOAD", "return 1") + cmd("CLUSTER", "SLOTS") + cmd("COMMAND"), []string{"-", "-", "-", "-", "-", "-"}},
		{"changing the server", cmd("script", "flush") + cmd("config", "set", "a", "b"), []string{"script", "config"}},
		{"a transaction", cmd("multi") + cmd("set", "k", "v") + cmd("exec"), []string{"multi", "set", "exec"}},
		{"a secret in place of a name", cmd("s3cret token", "x"), []string{"?"}},
		{"half a command", cmd("set", "k", "v")[:12], []string{"-"}},
		{"invalid", "*x\r\n", []string{"-"}},
		{"pub/sub", cmd("SUBSCRIBE", "c"), []string{"-"}},
	} {
		whole := requestsIn(&redisConversation{}, c.text)
		if got := names(whole); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q (%q)", c.name, got, c.want, whole)
		}
		for _, s := range splits(c.text) {
			if got := requestsIn(&redisConversation{}, s...); !slices.Equal(got, whole) {
				t.Fatalf("%s, first piece %d bytes: got %q, but %q for the whole text", c.name, len(s[0]), got, whole)
			}
		}
	}
}

func TestRedisAnswers(t *testing.T) {
	for text, want := range map[string]int{ // how many of them answer a command
		"+OK\r\n:1\r\n$-1\r\n*-1\r\n":                       4,
		"$5\r\na\r\nbc\r\n-ERR no\r\n":                      2,
		"*2\r\n*1\r\n:1\r\n$1\r\nx\r\n*0\r\n":               2,
		"%1\r\n+a\r\n*2\r\n:1\r\n_\r\n#t\r\n,1.5\r\n(9\r\n": 4,
		">2\r\n+message\r\n+x\r\n+OK\r\n":                   1,
		"|1\r\n+ttl\r\n:9\r\n+OK\r\n":                       1,
		"*2\r\n|1\r\n+a\r\n:9\r\n:1\r\n:2\r\n":              1,
		"~1\r\n!3\r\nERR\r\n=5\r\ntxt:x\r\n":                2,
		"*3\r\n:1\r\n:2\r\n":                                0,
	} {
		for _, s := range append(splits(text), []string{text}) {
			f := &redisConversation{unanswered: 100}
			for _, piece := range s {
				if _, ok := messageEnds(f, piece); !ok {
					t.Fatalf("%q is unreadable", text)
				}
			}
			if got := 100 - f.unanswered; got != want {
				t.Fatalf("%q in pieces %q: %d answers, want %d", text, s, got, want)
			}
		}
	}
	for _, text := range []string{"hello\r\n", "*x\r\n", "$99999999999\r\n", "\r\n", strings.Repeat("*1\r\n", maxDepth+1)} {
		if _, ok := messageEnds(&redisConversation{unanswered: 1}, text); ok {
			t.Errorf("%q was accepted as an answer", text)
		}
	}
}

// messageEnds reads the bytes of a server and returns where messages end in them.
func messageEnds(f Conversation, text string) (ends []int, ok bool) {
	for at := 0; at < len(text); {
		n, end, err := f.ReadReply([]byte(text[at:]))
		if err != nil {
			return ends, false
		}
		if at += n; end {
			ends = append(ends, at)
		}
	}
	return ends, true
}

func TestPostgresRequests(t *testing.T) {
	parse := func(name, sql string) *pgproto3.Parse { return &pgproto3.Parse{Name: name, Query: sql} }
	bind := func(name string) *pgproto3.Bind { return &pgproto3.Bind{PreparedStatement: name} }
	query := func(sql string) *pgproto3.Query { return &pgproto3.Query{String: sql} }
	describe, execute, sync, flush := &pgproto3.Describe{ObjectType: 'S'}, &pgproto3.Execute{}, &pgproto3.Sync{}, &pgproto3.Flush{}
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"start-up and password", fromClient(startup(), &pgproto3.PasswordMessage{Password: "p"}), []string{"-", "-"}},
		{"encryption", fromClient(&pgproto3.GSSEncRequest{}, &pgproto3.SSLRequest{}, startup()), []string{"-", "-", "-"}},
		{"cancel", fromClient(cancelRequest(1)), []string{"-"}},
		{"queries", fromClient(startup(), query("begin"), query(" /* x */ COMMIT;"), query("-- x\nselect 1+1")),
			[]string{"-", "query: BEGIN", "query: COMMIT", "query: SELECT"}},
		{"pings", fromClient(startup(), query("-- ping"), query(";"), query(""), query(" select  1 ;")), []string{"-", "-", "-", "-", "-"}},
		{"settings", fromClient(startup(), query("SET search_path = x"), query("DISCARD ALL;"), query("set a = b; insert into t values (1)")),
			[]string{"-", "-", "-", "query: SET"}},
		{"prepare and use", fromClient(startup(), parse("s", "insert into t values ($1)"), describe, sync, bind("s"), execute, sync),
			[]string{"-", "-", "execute: INSERT"}},
		{"parse and execute", fromClient(startup(), parse("", "update t"), bind(""), describe, execute, sync), []string{"-", "execute: UPDATE"}},
		{"a batch", fromClient(startup(), parse("", "insert"), bind(""), execute, parse("", "delete"), bind(""), execute, sync),
			[]string{"-", "execute: INSERT"}},
		{"a prepared ping", fromClient(startup(), parse("", ""), bind(""), execute, sync), []string{"-", "-"}},
		{"flushed", fromClient(startup(), parse("", "insert"), flush, bind(""), execute, flush, sync, sync),
			[]string{"-", "-", "execute: INSERT", "sync", "-"}},
		{"a long statement", fromClient(startup(), query("insert into t values ('"+strings.Repeat("x", 5000)+"')"), query("-- "+strings.Repeat("x", 5000))),
			[]string{"-", "query: INSERT", "-"}},
		{"terminate", fromClient(startup(), &pgproto3.Close{ObjectType: 'S', Name: "s"}, sync, &pgproto3.Terminate{}), []string{"-", "-", "-"}},
		{"invalid", fromClient(startup()) + "~~~~~~~~~~~", []string{"-", "-"}},
	} {
		whole := requestsIn(newPostgresConversation(), c.text)
		if got := names(whole); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q (%q)", c.name, got, c.want, whole)
		}
		for _, s := range splits(c.text) {
			if got := requestsIn(newPostgresConversation(), s...); !slices.Equal(got, whole) {
				t.Fatalf("%s, first piece %d bytes: got %q, but %q for the whole text", c.name, len(s[0]), got, whole)
			}
		}
	}
}

// Each turn holds messages of the client, then messages of the server, and whether all requests are answered after them.
func TestPostgresAnswers(t *testing.T) {
	ready := func(status byte) *pgproto3.ReadyForQuery { return &pgproto3.ReadyForQuery{TxStatus: status} }
	done := func(tag string) *pgproto3.CommandComplete { return &pgproto3.CommandComplete{CommandTag: []byte(tag)} }
	failed := &pgproto3.ErrorResponse{Severity: "ERROR", Code: "23505", Message: "secret"}
	parsed, bound := &pgproto3.ParseComplete{}, &pgproto3.BindComplete{}
	parse, bind := &pgproto3.Parse{Query: "insert"}, &pgproto3.Bind{}
	execute, sync, flush := &pgproto3.Execute{}, &pgproto3.Sync{}, &pgproto3.Flush{}
	copyIn := &pgproto3.CopyInResponse{}
	type turn struct {
		client, server string
		answered       bool
		answer         string
	}
	query := fromClient(&pgproto3.Query{String: "insert"})
	for name, turns := range map[string][]turn{
		"a query":                     {{query, fromServer(done("INSERT 0 1"), ready('I')), true, "INSERT 0 1"}},
		"two statements in one query": {{query, fromServer(done("INSERT 0 1"), done("COMMIT")), false, "COMMIT"}, {"", fromServer(ready('I')), true, "COMMIT"}},
		"an error":                    {{query, fromServer(failed), false, "error 23505"}, {"", fromServer(ready('E')), true, "error 23505"}},
		"pipelined":                   {{query + query, fromServer(done("X"), ready('I')), false, "X"}, {"", fromServer(done("Y"), ready('I')), true, "Y"}},
		"flushed": {
			{fromClient(parse, bind, execute, flush), fromServer(parsed, bound), false, ""},
			{"", fromServer(done("INSERT 0 1")), true, "INSERT 0 1"},
			{fromClient(sync), "", false, ""}, {"", fromServer(ready('I')), true, ""}},
		"an error before a flush": {
			{fromClient(parse, bind, execute, flush), fromServer(parsed, failed), true, "error 23505"},
			{fromClient(bind, execute, sync), fromServer(ready('I')), true, ""}},
		"notices": {{query, fromServer(&pgproto3.NoticeResponse{}, &pgproto3.ParameterStatus{}, &pgproto3.NotificationResponse{}), false, ""}},
		"copy": {
			{query, fromServer(copyIn), false, ""},
			{fromClient(&pgproto3.CopyData{Data: []byte("x")}, &pgproto3.CopyDone{}), fromServer(done("COPY 1"), ready('I')), true, "COPY 1"}},
		"copy, data first": {
			{query + fromClient(&pgproto3.CopyData{}, &pgproto3.CopyDone{}), fromServer(copyIn), false, ""},
			{"", fromServer(done("COPY 1"), ready('I')), true, "COPY 1"}},
		"copy, extended": {
			{fromClient(parse, bind, execute, sync), fromServer(parsed, bound, copyIn), false, ""},
			{fromClient(&pgproto3.CopyDone{}, sync), fromServer(done("COPY 0"), ready('I')), true, "COPY 0"}},
		"copy that fails": {
			{query, fromServer(copyIn), false, ""},
			{fromClient(&pgproto3.CopyData{}), fromServer(failed, ready('I')), true, "error 23505"},
			{fromClient(&pgproto3.CopyData{}, &pgproto3.CopyDone{}), "", true, "error 23505"}},
	} {
		for _, inBytes := range []bool{false, true} {
			p := newPostgresConversation()
			requestsIn(p, fromClient(startup()))
			messageEnds(p, fromServer(&pgproto3.AuthenticationOk{}, backendKey(77), ready('I')))
			if !p.Status().Answered || p.Status().Backend != 77 {
				t.Fatalf("after the start-up: answered %v, process %d", p.Status().Answered, p.Status().Backend)
			}
			for i, turn := range turns {
				requestsIn(p, turn.client)
				pieces := []string{turn.server}
				if inBytes {
					pieces = bytewise(turn.server)
				}
				for _, piece := range pieces {
					if _, ok := messageEnds(p, piece); !ok {
						t.Fatalf("%s: unreadable", name)
					}
				}
				if p.Status().Answered != turn.answered || p.Status().Answer != turn.answer {
					t.Errorf("%s, turn %d: answered %v, answer %q; want %v, %q", name, i+1, p.Status().Answered, p.Status().Answer, turn.answered, turn.answer)
				}
			}
		}
	}
}

// Inside a transaction every statement counts as a request.
func TestPingsInTransactions(t *testing.T) {
	for sql, isPing := range map[string]bool{"select 1": true, "SET x = y": true, "insert into t values (1)": false} {
		if got := Postgres.readStatement(sql, 'I').isPing; got != isPing {
			t.Errorf("%q outside a transaction: ping %v", sql, got)
		}
		if got := Postgres.readStatement(sql, 'T').isPing; got {
			t.Errorf("%q inside a transaction is a ping", sql)
		}
	}
}

func TestProtocolIsDetectedByFirstBytes(t *testing.T) {
	for text, want := range map[string]Protocol{
		cmd("PING"):                        Redis,
		fromClient(startup()):              Postgres,
		fromClient(&pgproto3.SSLRequest{}): Postgres,
		"GET / HTTP/1.1\r\n":               UnknownProtocol,
		"\x00\x00\x00\x08abcd":             UnknownProtocol,
		"\x00\x00\x00":                     AutoDetect, // more bytes are needed
	} {
		if p, err := Detect([]byte(text)); p != want || err != nil {
			t.Errorf("%q: %q, %v; want %q", text, p, err, want)
		}
	}
	if _, err := Detect([]byte{tlsHandshake, 3, 1}); err == nil {
		t.Error("TLS was accepted")
	}
}

// cancelRequest and backendKey decode their messages, because the type of the secret depends on the version of pgx.
func cancelRequest(process byte) *pgproto3.CancelRequest {
	var m pgproto3.CancelRequest
	_ = m.Decode([]byte{0x04, 0xd2, 0x16, 0x2e, 0, 0, 0, process, 1, 2, 3, 4})
	return &m
}

func backendKey(process byte) *pgproto3.BackendKeyData {
	var m pgproto3.BackendKeyData
	_ = m.Decode([]byte{0, 0, 0, process, 1, 2, 3, 4})
	return &m
}
