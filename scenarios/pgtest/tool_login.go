package pgtest

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/effectonce/effectonce/chaos/shortage"
)

func (g *guard) listen() (*pgx.ConnConfig, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	context.AfterFunc(g.alive, func() { _ = listener.Close() })
	go func() {
		for client := range shortage.Clients(listener) {
			go g.serve(client)
		}
	}()
	config := g.config.Copy()
	config.Host = "127.0.0.1"
	config.Port = uint16(listener.Addr().(*net.TCPAddr).Port)
	return config, nil
}

// serve ends after any error of a connection, which the tool then reports.
func (g *guard) serve(client net.Conn) {
	ctx, cancel := context.WithCancel(g.alive)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = client.Close() })
	server, err := g.config.DialFunc(ctx, "tcp", net.JoinHostPort(g.config.Host, strconv.Itoa(int(g.config.Port))))
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	t := &toolConn{
		session:    &session{guard: g},
		client:     client,
		in:         bufio.NewReader(client),
		statements: map[string]prepared{},
		portals:    map[string]prepared{},
	}
	if err := t.logIn(server); err != nil {
		return
	}
	defer t.close(ctx)
	t.relay(ctx)
}

func (t *toolConn) startUp(server net.Conn) error {
	const encryptionRequestSize = 8
	for {
		m, err := readStartupMessage(t.in)
		if err != nil {
			return err
		}
		if len(m) != encryptionRequestSize {
			var startup pgproto3.StartupMessage
			if startup.Decode(m[lengthSize:]) == nil { // otherwise the message cancels a query
				t.database = startup.Parameters["database"]
			}
			_, err = server.Write(m)
			return err
		}
		if _, err := t.client.Write([]byte{noEncryption}); err != nil {
			return err
		}
	}
}

func (t *toolConn) logIn(server net.Conn) error {
	if err := t.startUp(server); err != nil {
		return err
	}
	parameters := map[string]string{}
	for {
		m, err := readMessage(server)
		if err != nil {
			return err
		}
		if _, err := t.client.Write(m); err != nil {
			return err
		}
		switch m.kind() {
		case authenticationMessage:
			if err := t.answerAuthentication(server, m); err != nil {
				return err
			}
		case parameterStatusMessage:
			name, value, _ := strings.Cut(strings.TrimSuffix(string(m.body()), "\x00"), "\x00")
			parameters[name] = value
		case errorMessage:
			return errors.New("the server refused the login")
		case readyForQueryMessage:
			t.conn, err = pgconn.Construct(&pgconn.HijackedConn{
				Conn: server, ParameterStatuses: parameters, TxStatus: txIdle, Config: &t.config.Config,
			})
			return err
		}
	}
}

func (t *toolConn) answerAuthentication(server net.Conn, request message) error {
	code := binary.BigEndian.Uint32(request.body())
	if code == pgproto3.AuthTypeOk || code == pgproto3.AuthTypeSASLFinal {
		return nil
	}
	answer, err := readMessage(t.in)
	if err != nil {
		return err
	}
	_, err = server.Write(answer)
	return err
}
