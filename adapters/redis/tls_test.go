//go:build unix

package redis

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
)

// tlsFront terminates TLS in front of the test server, which has no certificate. The channel gets each connection.
func tlsFront(t *testing.T, upstream string) (addr string, roots *x509.CertPool, accepted <-chan net.Conn) {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	roots = x509.NewCertPool()
	roots.AddCert(certified.Certificate())
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certified.TLS.Certificates})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	clients := make(chan net.Conn, 100)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			clients <- client
			go forward(client, upstream)
		}
	}()
	return listener.Addr().String(), roots, clients
}

// forward ignores its errors, because the client reports the closed connection.
func forward(client net.Conn, upstream string) {
	defer client.Close()
	server, err := net.Dial("tcp", upstream)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		server.Close()
	}()
	_, _ = io.Copy(client, server)
}

func TestDeadTLSConnectionIsReplaced(t *testing.T) {
	server := realRedis.Need(t)
	addr, roots, accepted := tlsFront(t, server.Addr)
	o := Options{Namespace: freshNamespace(t, server.DSN()), Addr: addr}
	client, err := NewClient(strings.Replace(server.DSN(), "redis://", "rediss://", 1), o)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.Options().TLSConfig.RootCAs = roots
	s, err := New(client, o)
	if err != nil {
		t.Fatal(err)
	}
	begin(t, s, "first", epoch)
	begin(t, s, "second", epoch)
	if n := len(accepted); n != 1 {
		t.Fatalf("two calls took %d connections, want 1", n)
	}
	(<-accepted).Close()
	begin(t, s, "third", epoch)
}
