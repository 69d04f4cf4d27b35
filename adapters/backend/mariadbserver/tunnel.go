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
	"net/url"
	"slices"
	"strings"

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

// builtInTLS reads the parameter tls like the driver. It returns nil for a name that the program has registered there.
func builtInTLS(dsn string) *tls.Config {
	_, query, _ := strings.Cut(dsn[strings.LastIndexByte(dsn, '/')+1:], "?")
	parameters, _ := url.ParseQuery(query) // it skips what it cannot read
	modes := append([]string{"false"}, parameters["tls"]...)
	switch strings.ToLower(modes[len(modes)-1]) {
	case "true", "1":
		return &tls.Config{}
	case "skip-verify", "preferred":
		return &tls.Config{InsecureSkipVerify: true}
	}
	return nil
}

// fellBack reports whether a DSN that only prefers TLS has got none.
func fellBack(ctx context.Context, db *sql.DB, dsn string) bool {
	lower := strings.ToLower(dsn)
	if !strings.Contains(lower, "tls=preferred") && !strings.Contains(lower, "allowfallbacktoplaintext=") {
		return false
	}
	var name, cipher string
	err := db.QueryRowContext(ctx, "SHOW SESSION STATUS LIKE 'Ssl_cipher'").Scan(&name, &cipher)
	return err == nil && cipher == ""
}

// newTunnel leaves the DSN as it is. MySQL's caching_sha2_password needs a first login whose client knows of the TLS.
func newTunnel(addr string, settings *tls.Config) server.Tunnel {
	settings = settings.Clone()
	if settings.ServerName == "" && !settings.InsecureSkipVerify {
		settings.ServerName, _, _ = net.SplitHostPort(addr)
	}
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
	greeting, err := readMariaDBPacket(socket)
	if err != nil {
		return err
	}
	const afterVersion = 1 + 4 + 8 + 1 // its end, the connection's number, the salt and a filler
	at := bytes.IndexByte(greeting, 0) + afterVersion + 1
	if at >= len(greeting) || greeting[at]&tlsCapability == 0 {
		return errors.New("the server offers no TLS")
	}
	greeting[at] &^= tlsCapability
	_, err = client.Write(newPacket(0, greeting))
	return err
}

// relayLogin puts a request for TLS before the client's login. Until the login ends, the server's sequence numbers are
// therefore one ahead of the client's.
func relayLogin(client net.Conn, conn *tls.Conn) error {
	const fixedPart = 32
	request, err := readPacket(client)
	if err != nil {
		return err
	}
	if len(request) <= headerSize+fixedPart {
		return errors.New("the client must log in without TLS of its own")
	}
	request[headerSize+1] |= tlsCapability
	if _, err := conn.NetConn().Write(newPacket(1, request[headerSize:][:fixedPart])); err != nil {
		return err
	}
	for {
		request[sequenceAt]++
		if _, err := conn.Write(request); err != nil {
			return err
		}
		if isOver, err := relayAnswer(client, conn); isOver || err != nil {
			return err
		}
		if request, err = readPacket(client); err != nil {
			return err
		}
	}
}

// relayAnswer returns when it is the client's turn, or the login is over.
func relayAnswer(client, conn net.Conn) (isOver bool, _ error) {
	const cachedPassword = "\x01\x03" // an OK follows
	for {
		answer, err := readPacket(conn)
		if err != nil {
			return false, err
		}
		answer[sequenceAt]--
		if _, err := client.Write(answer); err != nil {
			return false, err
		}
		if body := answer[headerSize:]; string(body) != cachedPassword {
			return len(body) > 0 && (body[0] == okPacket || body[0] == errorPacket), nil
		}
	}
}

// readPacket returns a packet with its header.
func readPacket(r io.Reader) ([]byte, error) {
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return nil, err
	}
	body := make([]byte, int(header[0])|int(header[1])<<8|int(header[2])<<16)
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
	reason, isOfServer := errors.AsType[*mariaDBError](err)
	if !isOfServer {
		reason = &mariaDBError{code: badHandshake, text: err.Error()}
	}
	code := binary.LittleEndian.AppendUint16(nil, reason.code)
	return newPacket(0, slices.Concat([]byte{errorPacket}, code, []byte(reason.text)))
}
