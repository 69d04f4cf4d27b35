package mariadbserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"database/sql"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// A packet has three bytes of length, a sequence number, and a body.
const (
	sequenceAt = 3
	headerSize = 4

	okPacket    = 0x00
	errorPacket = 0xff

	tlsCapability = 1 << 3 // in the second byte of the capabilities
)

// fellBackToPlaintext reports whether a DSN that only prefers TLS has got an unencrypted session.
func fellBackToPlaintext(ctx context.Context, db *sql.DB, c *mysql.Config) bool {
	if !c.AllowFallbackToPlaintext {
		return false
	}
	var name, cipher string
	err := db.QueryRowContext(ctx, "SHOW SESSION STATUS LIKE 'Ssl_cipher'").Scan(&name, &cipher)
	return err == nil && cipher == ""
}

// newTunnel leaves the server's DSN as it is, so that DSN bypasses the tunnel. The reason is MySQL's
// caching_sha2_password: it needs a first login by a client that knows that its connection is encrypted.
func newTunnel(settings *tls.Config) server.Tunnel {
	return server.Tunnel{
		Handshake: func(_ context.Context, client, socket net.Conn) (*tls.Conn, error) {
			if err := relayGreeting(client, socket); err != nil {
				return nil, err
			}
			conn := tls.Client(socket, settings)
			return conn, relayLogin(client, conn)
		},
		Refusal: refusal,
	}
}

// relayGreeting hides the offer of TLS from the client.
func relayGreeting(client, socket net.Conn) error {
	packet, err := readPacket(socket)
	if err != nil {
		return err
	}
	greeting := packet[headerSize:]
	if len(greeting) >= 3 && greeting[0] == errorPacket {
		return &mysql.MySQLError{Number: binary.LittleEndian.Uint16(greeting[1:]), Message: string(greeting[3:])}
	}
	const versionToCapabilities = 1 + 4 + 8 + 1 // the version's final NUL, the connection id, the salt and a filler
	capabilitiesAt := bytes.IndexByte(greeting, 0) + versionToCapabilities
	tlsAt := capabilitiesAt + 1
	if tlsAt >= len(greeting) || greeting[tlsAt]&tlsCapability == 0 {
		return errors.New("the server offers no TLS")
	}
	greeting[tlsAt] &^= tlsCapability
	_, err = client.Write(newPacket(0, greeting))
	return err
}

// relayLogin puts a request for TLS before the client's login. Until the login ends, the server's sequence numbers are
// therefore one ahead of the client's.
func relayLogin(client net.Conn, conn *tls.Conn) error {
	const tlsRequestSize = 32 // a request for TLS is the fixed part with which a login begins
	request, err := readPacket(client)
	if err != nil {
		return err
	}
	if len(request) <= headerSize+tlsRequestSize {
		return errors.New("the client must log in without TLS of its own")
	}
	request[headerSize+1] |= tlsCapability
	tlsRequest := newPacket(1, request[headerSize:][:tlsRequestSize])
	if _, err := conn.NetConn().Write(tlsRequest); err != nil {
		return err
	}
	for {
		request[sequenceAt]++
		if _, err := conn.Write(request); err != nil {
			return err
		}
		isOver, err := relayAnswer(client, conn)
		if isOver || err != nil {
			return err
		}
		if request, err = readPacket(client); err != nil {
			return err
		}
	}
}

// relayAnswer returns when it is the client's turn, or the login is over.
func relayAnswer(client, conn net.Conn) (isOver bool, _ error) {
	const fastAuthSuccess = "\x01\x03" // the server has the password in its cache, and sends an OK next
	for {
		answer, err := readPacket(conn)
		if err != nil {
			return false, err
		}
		answer[sequenceAt]--
		if _, err := client.Write(answer); err != nil {
			return false, err
		}
		body := answer[headerSize:]
		if string(body) == fastAuthSuccess {
			continue
		}
		isOver = len(body) > 0 && (body[0] == okPacket || body[0] == errorPacket)
		return isOver, nil
	}
}

// readPacket returns a packet with its header.
func readPacket(r io.Reader) ([]byte, error) {
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return nil, err
	}
	size := int(header[0]) | int(header[1])<<8 | int(header[2])<<16
	body := make([]byte, size)
	_, err := io.ReadFull(r, body)
	return append(header, body...), err
}

func newPacket(sequence byte, body []byte) []byte {
	header := binary.LittleEndian.AppendUint32(nil, uint32(len(body)))
	header[sequenceAt] = sequence
	return append(header, body...)
}

func refusal(err error) []byte {
	const badHandshake = 1043
	reason, fromServer := errors.AsType[*mysql.MySQLError](err)
	if !fromServer {
		reason = &mysql.MySQLError{Number: badHandshake, Message: err.Error()}
	}
	code := binary.LittleEndian.AppendUint16(nil, reason.Number)
	return newPacket(0, slices.Concat([]byte{errorPacket}, code, []byte(reason.Message)))
}
