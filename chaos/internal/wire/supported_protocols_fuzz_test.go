package wire

import (
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// pieces cuts text into pieces of the lengths in cuts, plus one.
func pieces(text string, cuts []byte) []string {
	var all []string
	for i := 0; len(text) > 0; i++ {
		n := len(text)
		if i < len(cuts) {
			n = min(n, int(cuts[i])+1)
		}
		all, text = append(all, text[:n]), text[n:]
	}
	return all
}

// FuzzConversations checks that no input makes a conversation panic or stand still, and that it finds the same requests
// however the bytes are cut.
func FuzzConversations(f *testing.F) {
	f.Add(cmd("set", "k", "v")+cmd("get", "k"), "+OK\r\n$1\r\nv\r\n", []byte{0, 3, 1})
	f.Add("*-1\r\n\r\nPING\r\n*1\r\n$-1\r\n", "*2\r\n|1\r\n+a\r\n+b\r\n:1\r\n%0\r\n", []byte{9})
	f.Add(fromClient(startup(), &pgproto3.Parse{Query: "x"}, &pgproto3.Bind{}, &pgproto3.Execute{}, &pgproto3.Sync{}),
		fromServer(&pgproto3.ParseComplete{}, &pgproto3.ReadyForQuery{TxStatus: 'I'}), []byte{0, 0, 7})
	f.Add(fromClient(startup(), &pgproto3.Query{String: "/*"}, &pgproto3.CopyData{}, &pgproto3.CopyFail{}),
		fromServer(&pgproto3.CopyInResponse{}, &pgproto3.ErrorResponse{Code: "1"}), []byte{255})
	f.Add(loginWith(mysqlNoEOF)+command(mysqlQuery, "INSERT")+command(mysqlPrepare, "DELETE"),
		packet(2, "\x00\x00\x00\x02\x00\x00\x00")+packet(1, "\x01")+packet(2, "\x03def")+packet(3, "\x011")+packet(4, "\xfe\x00\x00\x02\x00\x00\x00"), []byte{5, 0, 2})
	f.Fuzz(func(t *testing.T, client, server string, cuts []byte) {
		for _, protocol := range []Protocol{Redis, Postgres, MySQL, UnknownProtocol} {
			one, many := protocol.NewConversation(), protocol.NewConversation()
			if protocol == MySQL { // the server speaks first
				messageEnds(one, recordedGreeting)
				messageEnds(many, recordedGreeting)
			}
			a, b := requestsIn(one, client), requestsIn(many, pieces(client, cuts)...)
			if protocol != UnknownProtocol && !slices.Equal(a, b) {
				t.Fatalf("%s: whole %q, in pieces %q", protocol, a, b)
			}
			endsA, okA := messageEnds(one, server)
			var endsB []int
			at, okB := 0, true
			for _, piece := range pieces(server, cuts) {
				var ends []int
				if ends, okB = messageEnds(many, piece); !okB {
					break
				}
				for _, end := range ends {
					endsB = append(endsB, at+end)
				}
				at += len(piece)
			}
			textA, _ := one.Summary()
			if textB, _ := many.Summary(); okA && okB && textA != textB || strings.ContainsAny(textA, "\r\n") {
				t.Fatalf("%s: summary whole %q, in pieces %q", protocol, textA, textB)
			}
			if okA != okB || okA && (!slices.Equal(endsA, endsB) || one.Status() != many.Status()) {
				t.Fatalf("%s: replies whole: %v %+v, in pieces: %v %+v", protocol, endsA, one.Status(), endsB, many.Status())
			}
		}
	})
}
