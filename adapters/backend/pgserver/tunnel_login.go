package pgserver

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// logIn serves a DSN whose login is tied to TLS, by channel binding or a client certificate. Only the tunnel can make
// that login. It asks for a password of its own, because every user of this machine can reach its port.
func (t *tunnel) logIn(ctx context.Context, client, socket net.Conn, parameters map[string]string) (*tls.Conn, error) {
	password, err := askForPassword(client)
	if err != nil {
		return nil, err
	}
	config := t.configFor(socket, parameters)
	if subtle.ConstantTimeCompare([]byte(password), []byte(t.ownPassword)) == 0 {
		// The client lacks the tunnel's password, so the server has to check the one that it gave.
		config.Password = password
		demandPassword(config)
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	if err := conn.SyncConn(ctx); err != nil {
		return nil, err
	}
	session, err := conn.Hijack()
	if err != nil {
		return nil, err
	}
	encrypted, ok := session.Conn.(*tls.Conn)
	if !ok {
		return nil, errors.New("the session has no TLS")
	}
	return encrypted, send(client, loginSuccess(session)...)
}

// demandPassword makes sure that the tunnel's certificate alone lets no client in. If this version of pgx cannot demand
// a password, the login goes without the certificate.
func demandPassword(config *pgconn.Config) {
	requireAuth.set(config, "password,md5,scram-sha-256")
	if requireAuth.of(config) == "" {
		config.TLSConfig.Certificates = nil
	}
}

func askForPassword(client net.Conn) (string, error) {
	if err := send(client, &pgproto3.AuthenticationCleartextPassword{}); err != nil {
		return "", err
	}
	message, err := readMessage(client, typed)
	if err != nil {
		return "", err
	}
	var answer pgproto3.PasswordMessage
	err = answer.Decode(message[typed+lengthSize:])
	return answer.Password, err
}

// configFor describes the session that a client has asked for, on a socket that is open already.
func (t *tunnel) configFor(socket net.Conn, parameters map[string]string) *pgconn.Config {
	config := t.config.Copy()
	config.LookupFunc = func(context.Context, string) ([]string, error) {
		return []string{socket.RemoteAddr().String()}, nil
	}
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return socket, nil }
	config.ValidateConnect = nil
	minProtocolVersion.set(config, "3.0") // every client can read the cancel key of this version
	maxProtocolVersion.set(config, "3.0")
	config.User = parameters["user"]
	config.Database = parameters["database"]
	config.RuntimeParams = parameters
	return config
}

// loginSuccess returns the messages with which a server ends a successful login.
func loginSuccess(session *pgconn.HijackedConn) []pgproto3.Message {
	messages := []pgproto3.Message{&pgproto3.AuthenticationOk{}}
	for name, value := range session.ParameterStatuses {
		messages = append(messages, &pgproto3.ParameterStatus{Name: name, Value: value})
	}
	return append(messages,
		&pgproto3.BackendKeyData{ProcessID: session.PID, SecretKey: session.SecretKey},
		&pgproto3.ReadyForQuery{TxStatus: session.TxStatus})
}
