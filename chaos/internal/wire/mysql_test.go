package wire

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
)

// packet encodes one packet of the MySQL protocol.
func packet(number byte, body string) string {
	n := len(body)
	return string([]byte{byte(n), byte(n >> 8), byte(n >> 16), number}) + body
}

func command(kind byte, rest string) string { return packet(0, string(kind)+rest) }

// recordedGreeting is the first message of a MariaDB 10.11. It offers everything except TLS.
const recordedGreeting = "d\x00\x00\x00\n5.5.5-10.11.19-MariaDB-0+deb12u1\x00\x06\x00\x00\x00lESS%\\\"4\x00" +
	"\xfe\xf7\x2d\x02\x00\xff\x81\x15\x00\x00\x00\x00\x00\x00\x1d\x00\x00\x00z1~L@;H8|.jP\x00mysql_native_password\x00"

// greetingWith is recordedGreeting with other capabilities.
func greetingWith(capabilities uint64) string {
	b := []byte(recordedGreeting)
	at := strings.Index(recordedGreeting, "\xfe\xf7")
	binary.LittleEndian.PutUint16(b[at:], uint16(capabilities))
	binary.LittleEndian.PutUint16(b[at+5:], uint16(capabilities>>16))
	binary.LittleEndian.PutUint32(b[at+14:], uint32(capabilities>>32))
	return string(b)
}

func loginWith(capabilities uint64) string {
	b := binary.LittleEndian.AppendUint32(nil, uint32(capabilities))
	b = append(b, make([]byte, 24)...)
	b = binary.LittleEndian.AppendUint32(b, uint32(capabilities>>32))
	return packet(1, string(b)+"root\x00\x00mysql_native_password\x00")
}

func TestMySQLRequests(t *testing.T) {
	query := func(sql string) string { return command(mysqlQuery, sql) }
	const id = "\x01\x00\x00\x00"
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"login and password", packet(3, "secret"), []string{"-", "-"}},
		{"queries", query("START TRANSACTION") + query("/* x */ commit") + query("INSERT INTO t VALUES ('\x00')"),
			[]string{"-", "query: START", "query: COMMIT", "query: INSERT"}},
		{"pings", command(mysqlPing, "") + query("SELECT 1") + query("SET NAMES utf8mb4") + command(mysqlInitDB, "d") + command(mysqlResetSession, ""),
			[]string{"-", "-", "-", "-", "-", "-"}},
		{"changing the server", query("SET GLOBAL x = 1") + query("/*!40101 DROP TABLE t */") + query("RESET MASTER") +
			query("SET STATEMENT max_statement_time=1 FOR DELETE FROM t") + command(mysqlDropDB, "d"),
			[]string{"-", "query: SET", "query: ?", "query: RESET", "query: SET", "command 6"}},
		{"a prepare without an answer", command(mysqlPrepare, "INSERT") + command(mysqlSendLongData, id+"x") + command(mysqlExecute, id) + command(mysqlCloseStatement, id),
			[]string{"-", "-", "-", "execute: ?", "-"}},
		{"a message of two packets", packet(0, "\x03INSERT"+strings.Repeat("x", maxPacket-7)) + packet(1, "y") + command(mysqlQuit, ""),
			[]string{"-", "query: INSERTXXXXXXXXXXXXXXXXXXXXXXXXXX", "-"}},
		{"replication", command(0x12, ""), []string{"-", "-"}},
		{"half a command", query("INSERT INTO t")[:9], []string{"-", "-"}},
	} {
		text := loginWith(0) + c.text
		whole := requestsIn(newMySQLConversation(), text)
		if got := names(whole); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if len(text) > maxPacket {
			continue // too long for so many ways to cut it
		}
		for _, s := range splits(text) {
			if got := requestsIn(newMySQLConversation(), s...); !slices.Equal(got, whole) {
				t.Fatalf("%s, first piece %d bytes: got %q, but %q for the whole text", c.name, len(s[0]), got, whole)
			}
		}
	}
}

// Each turn holds messages of the client, then messages of the server, and whether all requests are answered after them.
func TestMySQLAnswers(t *testing.T) {
	const (
		ok, okMore, okInTransaction = "\x00\x02\x00\x02\x00\x00\x00", "\x00\x00\x00\x0a\x00\x00\x00", "\x00\x00\x00\x03\x00\x00\x00"
		duplicate                   = "\xff\x26\x04#23000secret"
		column, row                 = "\x03def\x00\x00\x00\x01n", "\x011"
		prepared                    = "\x00\x07\x00\x00\x00\x01\x00\x02\x00\x00\x00\x00"
		insert                      = "\x03INSERT"
	)
	type turn struct {
		client   string
		server   []string
		answered bool
		answer   string
	}
	for _, capabilities := range []uint64{0, mysqlNoEOF, mysqlNoEOF | mariaDBCachedMetadata, mariaDBCachedMetadata} {
		end := func(status string) string {
			if capabilities&mysqlNoEOF != 0 {
				return "\xfe\x00\x00" + status + "\x00\x00\x00"
			}
			return "\xfe\x00\x00" + status + "\x00"
		}
		last, more := end("\x02"), end("\x0a")
		// columns adds the message that ends a list of columns, if there is one.
		columns := func(all ...string) []string {
			if capabilities&mysqlNoEOF == 0 {
				all = append(all, "\xfe\x00\x00\x02\x00")
			}
			return all
		}
		one := "\x01"
		if capabilities&mariaDBCachedMetadata != 0 {
			one = "\x01\x01"
		}
		rows := func(end string) []string {
			return slices.Concat([]string{one}, columns(column), []string{row, row, end})
		}
		for name, turns := range map[string][]turn{
			"a statement":    {{insert, []string{ok}, true, "ok, rows affected: 2"}},
			"an error":       {{insert, []string{duplicate}, true, "error 1062"}},
			"a progress":     {{insert, []string{"\xff\xff\xff\x01"}, false, ""}, {"", []string{ok}, true, "ok, rows affected: 2"}},
			"rows":           {{insert, rows(last)[:3], false, ""}, {"", rows(last)[3:], true, ""}},
			"no rows":        {{insert, append(rows(last)[:len(rows(last))-3], last), true, ""}},
			"an error later": {{insert, append(rows(last)[:len(rows(last))-1], duplicate), true, "error 1062"}},
			"several results": {{insert, append(rows(more), okMore), false, "ok, rows affected: 0"},
				{"", rows(last), true, "ok, rows affected: 0"}},
			"prepare and execute": {
				{"\x16INSERT", slices.Concat([]string{prepared}, columns(column)), false, ""}, {"", columns(column, column), true, ""},
				{"\x17\x07\x00\x00\x00", []string{ok}, true, "ok, rows affected: 2"}},
			"prepare without columns": {{"\x16INSERT", []string{"\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"}, true, ""}},
			"statistics":              {{"\x09", []string{"Uptime: 5"}, true, ""}},
			"another user":            {{"\x11u", []string{"\xfemysql_native_password"}, false, ""}, {"", []string{ok}, true, "ok, rows affected: 2"}},
			"an option":               {{"\x1b\x00\x00", []string{"\xfe\x00\x00\x02\x00"}, true, ""}},
			"a transaction":           {{insert, []string{okInTransaction}, true, "ok, rows affected: 0"}},
		} {
			for _, inBytes := range []bool{false, true} {
				c := newMySQLConversation()
				messageEnds(c, greetingWith(capabilities))
				requestsIn(c, loginWith(capabilities))
				if messageEnds(c, packet(2, ok)); !c.Status().Answered {
					t.Fatal("the login is not answered")
				}
				for i, turn := range turns {
					if turn.client != "" {
						requestsIn(c, packet(0, turn.client))
					}
					for _, message := range turn.server {
						pieces := []string{packet(1, message)}
						if inBytes {
							pieces = bytewise(pieces[0])
						}
						for _, piece := range pieces {
							if _, ok := messageEnds(c, piece); !ok {
								t.Fatalf("%s, capabilities %#x: unreadable", name, capabilities)
							}
						}
					}
					if s := c.Status(); s.Answered != turn.answered || s.Answer != turn.answer {
						t.Errorf("%s, capabilities %#x, turn %d: answered %v, answer %q; want %v, %q", name, capabilities, i+1, s.Answered, s.Answer, turn.answered, turn.answer)
					}
				}
				if inTransaction := c.transaction == 'T'; inTransaction != (name == "a transaction") {
					t.Errorf("%s: in a transaction: %v", name, inTransaction)
				}
			}
		}
	}
}

func TestMySQLStatementKeepsItsName(t *testing.T) {
	c := newMySQLConversation()
	messageEnds(c, recordedGreeting)
	requestsIn(c, loginWith(0), command(mysqlPrepare, "DELETE FROM t"))
	messageEnds(c, packet(2, "\x00\x00\x00\x02\x00\x00\x00")+packet(1, "\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"))
	for _, want := range []string{"execute: DELETE", "execute: ?"} {
		if got := names(requestsIn(c, command(mysqlExecute, "\x07\x00\x00\x00\x00"))); !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
		requestsIn(c, command(mysqlCloseStatement, "\x07\x00\x00\x00"))
	}
}

func TestMySQLHandshakeLosesUnreadableCapabilities(t *testing.T) {
	const both = mysqlNoEOF | mysqlAttributes | mysqlOptionalMetadata
	for size := 1; size <= len(recordedGreeting); size++ {
		c := newMySQLConversation()
		greeting := []byte(greetingWith(both | mysqlTLS | mysqlCompress | mysqlZstd))
		for piece := range slices.Chunk(greeting, size) {
			if _, _, err := c.ReadReply(piece); err != nil {
				t.Fatal(err)
			}
		}
		login := []byte(loginWith(both))
		for piece := range slices.Chunk(login, size) {
			if _, _, err := c.ReadRequest(piece); err != nil {
				t.Fatal(err)
			}
		}
		if string(greeting) != greetingWith(mysqlNoEOF) || string(login) != loginWith(mysqlNoEOF) {
			t.Fatalf("in pieces of %d: %q, %q", size, greeting, login)
		}
	}
}

func TestHiddenMySQLRequestsAreRefused(t *testing.T) {
	for capability, wantTLS := range map[uint64]bool{mysqlTLS: true, mysqlCompress: false, mysqlZstd: false} {
		c := newMySQLConversation()
		messageEnds(c, greetingWith(capability))
		if _, _, err := c.ReadRequest([]byte(loginWith(capability))); err == nil || errors.Is(err, ErrTLS) != wantTLS {
			t.Errorf("capability %#x: %v", capability, err)
		}
	}
	c := newMySQLConversation()
	messageEnds(c, recordedGreeting)
	requestsIn(c, loginWith(0))
	messageEnds(c, packet(2, "\x00\x00\x00\x02\x00\x00\x00"))
	requestsIn(c, command(mysqlQuery, "LOAD DATA LOCAL INFILE 'x' INTO TABLE t"))
	if _, ok := messageEnds(c, packet(1, "\xfbx")); ok {
		t.Error("the request for a local file was accepted")
	}
}

func TestProtocolIsDetectedByGreeting(t *testing.T) {
	for text, want := range map[string]Protocol{
		recordedGreeting:                              MySQL,
		recordedGreeting[:5]:                          MySQL,
		recordedGreeting[:4]:                          AutoDetect, // more bytes are needed
		packet(0, "\xff\x10\x04Too many connections"): MySQL,
		"220 mail.example ESMTP\r\n":                  UnknownProtocol,
		"ok\n":                                        AutoDetect,
	} {
		if got := DetectGreeting([]byte(text)); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
