package redisserver

import (
	"context"
	"crypto/tls"
	"net"
	"net/url"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// newTunnel serves a rediss:// URL.
func newTunnel(rawURL string, settings *tls.Config) server.Tunnel {
	return server.Tunnel{
		Handshake: func(ctx context.Context, _, socket net.Conn) (*tls.Conn, error) {
			conn := tls.Client(socket, settings)
			return conn, conn.HandshakeContext(ctx)
		},
		Refusal: func(err error) []byte { return []byte("-ERR " + err.Error() + "\r\n") },
		DSN: func(addr string) string {
			u, _ := url.Parse(rawURL) // go-redis has parsed it before, so this cannot fail
			query := u.Query()
			query.Del("skip_verify")
			u.Scheme = "redis"
			u.Host = addr
			u.RawQuery = query.Encode()
			return u.String()
		},
	}
}
