//go:build unix

package postgres_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/postgres"
)

// tlsFront terminates TLS in front of the test server, which has no certificate. The channel gets a value whenever a
// client's connection was closed.
func tlsFront(t *testing.T, upstream string) (addr string, closed <-chan struct{}) {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	config := &tls.Config{Certificates: certified.TLS.Certificates}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	ended := make(chan struct{}, 100)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				forwardTLS(client, config, upstream)
				ended <- struct{}{}
			}()
		}
	}()
	return listener.Addr().String(), ended
}

// forwardTLS ignores its errors, because the client reports the closed connection.
func forwardTLS(client net.Conn, config *tls.Config, upstream string) {
	defer client.Close()
	var sslRequest [8]byte
	_, _ = io.ReadFull(client, sslRequest[:])
	_, _ = io.WriteString(client, "S")
	encrypted := tls.Server(client, config)
	server, err := net.Dial("tcp", upstream)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, encrypted)
		server.Close()
	}()
	_, _ = io.Copy(encrypted, server)
}

func TestDeadTLSConnectionIsReplaced(t *testing.T) {
	const conns = 4
	f := newFixture(t)
	config, err := pgx.ParseConfig(testDSN(t))
	must(t, err)
	addr, closed := tlsFront(t, server.Need(t).Addr)
	dsn := url.URL{Scheme: "postgres", User: url.UserPassword(config.User, config.Password), Host: addr, Path: config.Database, RawQuery: "sslmode=require"}
	opts := postgres.OpenOptions{Options: postgres.Options{Schema: f.namespace}, ApplicationName: f.namespace, Conns: conns}
	s, err := postgres.Open(f.ctx, dsn.String(), opts)
	must(t, err)
	defer s.Close()
	for range 2 {
		must(t, s.Warm(f.ctx))
	}
	if len(closed) > 0 {
		t.Fatal("the pool dropped a healthy connection")
	}

	must(t, server.admin.EndSessions(f.ctx, f.namespace))
	f.await(t, "all connections are closed", func() bool { return len(closed) == conns })
	for i := range conns {
		if _, _, err := s.Begin(f.ctx, "c", fmt.Sprint(i), at(0), lease); err != nil {
			t.Error(err)
		}
	}
}
