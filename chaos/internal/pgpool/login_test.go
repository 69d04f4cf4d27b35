package pgpool

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
)

// logins were made by "user" with the password "pencil". The last one is the example of RFC 7677.
var logins = [][]string{
	{authCleartext, "pencil\x00"},
	{authMD5 + "salt", "md5d3d9bcccbaa2fb5234570d4d0f22b055\x00"},
	{
		authSASL + "SCRAM-SHA-256\x00\x00",
		"SCRAM-SHA-256\x00\x00\x00\x00\x20n,,n=user,r=rOprNGfwEbeRWgbNEkqO",
		authContinue + "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
		"c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
		authFinal + "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
	},
}

func TestLoginAcceptsOnlyItsPassword(t *testing.T) {
	for _, exchange := range logins {
		l := login{user: "user", exchange: exchange}
		for _, password := range []string{"", "pen", "pencil", "pencil", "pen", ""} {
			if got := l.accepts(password); got != (password == "pencil") {
				t.Errorf("%q: %q is accepted: %v", exchange[0], password, got)
			}
		}
	}
}

// FuzzClientBytes checks that no bytes log in without a server, and that the pool forwards only what it has got.
func FuzzClientBytes(f *testing.F) {
	f.Add("\x00\x00\x00\x10\x00\x03\x00\x00user\x00u\x00\x00")
	f.Add("\x00\x00\x00\x10" + cancelCode + "12345678")
	f.Add("Q\x00\x00\x00\x05\x00E\x00\x00\x00\x04S\xff\xff\xff\xff")
	f.Add(strings.Join(logins[2], "|"))
	f.Fuzz(func(t *testing.T, text string) {
		c := new(Pool).Connect("server", func(context.Context) (*net.TCPConn, error) { return nil, net.ErrClosed })
		defer c.Close()
		go func() {
			_, _ = io.WriteString(c, text)
			_ = c.CloseWrite()
		}()
		if reply, _ := io.ReadAll(c); len(reply) > 0 {
			t.Errorf("the client got %q", reply)
		}
		if size := (&Conn{unsent: []byte(text)}).readRequests(); size > len(text) {
			t.Errorf("%d of %d bytes are forwarded", size, len(text))
		}
		if l := (login{exchange: strings.Split(text, "|")}); l.accepts("longer than " + text) {
			t.Error("a wrong password is accepted")
		}
	})
}
