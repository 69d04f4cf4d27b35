package pgserver

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// tunnel adds TLS to the connections of clients that have none.
type tunnel struct {
	config      *pgconn.Config // has only the host that answered
	ownPassword string         // see logIn; empty: clients log in at the server
}

// watchTLS returns a pointer that each handshake sets to its TLS settings. Each host of a DSN has settings of its own,
// and the tunnel needs those of the host that answered.
func watchTLS(config *pgconn.Config) *atomic.Pointer[tls.Config] {
	perHost := []*tls.Config{config.TLSConfig}
	for _, fallback := range config.Fallbacks {
		perHost = append(perHost, fallback.TLSConfig)
	}
	var last atomic.Pointer[tls.Config]
	for _, settings := range perHost {
		if settings == nil {
			continue
		}
		verify := settings.VerifyConnection
		settings.VerifyConnection = func(state tls.ConnectionState) error {
			last.Store(settings)
			if verify == nil {
				return nil
			}
			return verify(state)
		}
	}
	return &last
}

func newTunnel(dsn string, config *pgconn.Config, settings *tls.Config) server.Tunnel {
	// pgx finds the client certificate by the address of the TLS settings. Only Copy carries that link over to the
	// cloned settings, so they must be in place before the Copy.
	oneHost := *config
	oneHost.TLSConfig = settings
	oneHost.Fallbacks = nil
	t := &tunnel{config: oneHost.Copy()}
	if hasCertificate(t.config) || channelBinding.of(config) == "require" {
		t.ownPassword = rand.Text()
	}
	return server.Tunnel{
		Handshake: t.handshake,
		Refusal:   refusal,
		DSN:       func(addr string) string { return t.redirect(dsn, addr) },
	}
}

func (t *tunnel) handshake(ctx context.Context, client, socket net.Conn) (*tls.Conn, error) {
	first, err := readStartup(client)
	if err != nil {
		return nil, err
	}
	if t.ownPassword != "" && !isCancel(first) {
		var startup pgproto3.StartupMessage
		if err := startup.Decode(first[lengthSize:]); err != nil {
			return nil, err
		}
		return t.logIn(ctx, client, socket, startup.Parameters)
	}
	conn, err := t.startTLS(socket)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(first); err != nil {
		return conn, err
	}
	if isCancel(first) {
		return conn, nil // no login follows a cancel request
	}
	return conn, relayAuthRequest(client, conn)
}

func isCancel(first []byte) bool {
	return new(pgproto3.CancelRequest).Decode(first[lengthSize:]) == nil
}

// readStartup refuses each request for encryption, and returns the first other message.
func readStartup(client net.Conn) ([]byte, error) {
	const encryptionRequestSize = 8
	for {
		message, err := readMessage(client, untyped)
		if err != nil || len(message) != encryptionRequestSize {
			return message, err
		}
		if _, err := client.Write([]byte{'N'}); err != nil {
			return nil, err
		}
	}
}

func (t *tunnel) startTLS(socket net.Conn) (*tls.Conn, error) {
	if t.config.SSLNegotiation != "direct" {
		if err := send(socket, &pgproto3.SSLRequest{}); err != nil {
			return nil, err
		}
		var answer [1]byte
		if _, err := io.ReadFull(socket, answer[:]); err != nil {
			return nil, err
		}
		if answer[0] != 'S' {
			return nil, errors.New("the server refuses TLS")
		}
	}
	return tls.Client(socket, t.config.TLSConfig), nil
}

// relayAuthRequest passes on the server's answer to the startup message. It removes the login methods with channel
// binding, because libpq takes them for an attack if its own connection has no TLS.
func relayAuthRequest(client, conn net.Conn) error {
	const (
		authentication           = 'R'
		negotiateProtocolVersion = 'v' // the request for authentication follows it
	)
	for {
		message, err := readMessage(conn, typed)
		if err != nil {
			return err
		}
		var offer pgproto3.AuthenticationSASL
		if message[0] == authentication && offer.Decode(message[typed+lengthSize:]) == nil {
			bindsChannel := func(method string) bool { return strings.HasSuffix(method, "-PLUS") }
			offer.AuthMechanisms = slices.DeleteFunc(offer.AuthMechanisms, bindsChannel)
			return send(client, &offer)
		}
		if _, err := client.Write(message); err != nil {
			return err
		}
		if message[0] != negotiateProtocolVersion {
			return nil
		}
	}
}

// A message has a type, a length and a body. The client's first messages have no type.
const (
	untyped, typed = 0, 1 // the size of the type
	lengthSize     = 4
)

// readMessage returns a message of the login with its header. Unlike pgproto3 it never reads ahead.
func readMessage(r io.Reader, typeSize int) ([]byte, error) {
	const maxSize = 1 << 16 // Postgres itself refuses a longer token
	header := make([]byte, typeSize+lengthSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(header[typeSize:])
	if size < lengthSize || size > maxSize {
		return nil, fmt.Errorf("a message of the login has %d bytes", size)
	}
	body := make([]byte, size-lengthSize)
	_, err := io.ReadFull(r, body)
	return append(header, body...), err
}

func send(w io.Writer, messages ...pgproto3.Message) (err error) {
	var encoded []byte
	for _, message := range messages {
		if encoded, err = message.Encode(encoded); err != nil {
			return err
		}
	}
	_, err = w.Write(encoded)
	return err
}

func refusal(err error) []byte {
	const connectionFailure = "08006"
	response := pgproto3.ErrorResponse{Severity: "FATAL", Code: connectionFailure, Message: err.Error()}
	if serverErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		response.Code = serverErr.Code
		response.Message = serverErr.Message
	}
	encoded, _ := response.Encode(nil) // fails only for a gigabyte
	return encoded
}
