package sqlite

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/effectonce/effectonce/chaos/shortage"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
)

// Steps is the address behind the workers' proxies. A worker sends the text of each statement there, and the statement runs when
// that ticket has arrived. So a proxy can hold it or fail it, as it does with a request.
//
// Tickets are framed as simple queries of Postgres, because the proxy reads statements, sessions and transactions from those.
// Arguments, rows and errors stay in memory.
type Steps struct {
	listener net.Listener
	lines    sync.Map // of *line, by its secret, until it has connected
	respell  *strings.Replacer
}

// ListenForSteps listens on loopback.
func ListenForSteps() (*Steps, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	steps := &Steps{listener: listener, respell: newRespeller()}
	go func() {
		for c := range shortage.Clients(listener) {
			go steps.serve(c)
		}
	}()
	return steps, nil
}

// newRespeller turns a statement into its ticket. It loses its semicolons, such as those of a trigger, because it is one step. ?1
// becomes $1, because the proxy would mask that number.
func newRespeller() *strings.Replacer {
	pairs := []string{";", ",", "\x00", ""}
	for _, digit := range "123456789" {
		pairs = append(pairs, "?"+string(digit), "$"+string(digit))
	}
	return strings.NewReplacer(pairs...)
}

// Addr is the upstream of the proxies.
func (s *Steps) Addr() string { return s.listener.Addr().String() }

// Close accepts no further session.
func (s *Steps) Close() error { return s.listener.Close() }

// line carries the tickets of one session.
type line struct {
	*session
	conn    net.Conn
	client  *pgproto3.Frontend
	pending chan *step
	respell *strings.Replacer
}

// step is a statement whose ticket is on its way.
type step struct {
	statement
	ctx    context.Context
	ticket string
	result chan error
}

func (s *Steps) dial(ctx context.Context, dial callsite.Dial, proxy string, of *session) (*line, error) {
	conn, err := dial(ctx, "tcp", proxy)
	if err != nil {
		return nil, err
	}
	l := &line{session: of, conn: conn, client: pgproto3.NewFrontend(conn, conn), pending: make(chan *step, 1), respell: s.respell}
	secret := rand.Text()
	s.lines.Store(secret, l)
	defer s.lines.Delete(secret)
	err = l.send(&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersionNumber, Parameters: map[string]string{"user": secret}})
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return l, nil
}

// send returns after the answer.
func (l *line) send(m pgproto3.FrontendMessage) error {
	l.client.Send(m)
	if err := l.client.Flush(); err != nil {
		return err
	}
	for {
		answer, err := l.client.Receive()
		if _, isLast := answer.(*pgproto3.ReadyForQuery); isLast || err != nil {
			return err
		}
	}
}

var errCrashed = errors.New("sqlitetest: the worker has crashed")

// take runs a statement as a step.
func (l *line) take(ctx context.Context, st statement) error {
	ticket := l.respell.Replace(strings.TrimRight(st.text, "; \t\r\n"))
	s := &step{statement: st, ctx: ctx, ticket: ticket, result: make(chan error, 1)}
	l.pending <- s
	if l.send(&pgproto3.Query{String: s.ticket}) == nil {
		return <-s.result
	}
	_ = l.close() // only a crash ends the line
	select {
	case <-l.pending:
	case <-s.result:
	}
	return errCrashed
}

// serve frees the locks of a session before it ends the connection, because the proxy waits for that end.
func (s *Steps) serve(conn net.Conn) {
	defer conn.Close()
	server := pgproto3.NewBackend(conn, conn)
	first, _ := server.ReceiveStartupMessage()
	startup, ok := first.(*pgproto3.StartupMessage)
	if !ok {
		return
	}
	found, ok := s.lines.Load(startup.Parameters["user"])
	if !ok {
		return
	}
	l := found.(*line)
	defer l.close()
	server.Send(&pgproto3.AuthenticationOk{})
	server.Send(keyDataOf(l.id))
	for {
		ready := &pgproto3.ReadyForQuery{TxStatus: 'I'}
		if l.isInTransaction() {
			ready.TxStatus = 'T'
		}
		server.Send(ready)
		if server.Flush() != nil {
			return
		}
		next, _ := server.Receive()
		ticket, ok := next.(*pgproto3.Query)
		if !ok {
			return
		}
		select {
		case pending := <-l.pending:
			pending.result <- l.answer(server, ticket.String, pending)
		default:
			return // the worker has crashed, and taken the step back
		}
	}
}

// keyDataOf decodes the message, because it needs a secret, whose type differs between versions of pgx.
func keyDataOf(session uint32) *pgproto3.BackendKeyData {
	var idAndSecret [8]byte
	binary.BigEndian.PutUint32(idAndSecret[:], session)
	data := &pgproto3.BackendKeyData{}
	_ = data.Decode(idAndSecret[:]) // it only checks the length
	return data
}

// answer runs a step or fails it, and tells the proxy what came of it.
func (l *line) answer(server *pgproto3.Backend, ticket string, s *step) error {
	if ticket != s.ticket { // the proxy has replaced it with RAISE 'message' USING ERRCODE = 'code'
		const conflict = "'40001'"
		err := l.fail(s.statement, strings.Contains(ticket, conflict))
		if s.commits() {
			server.Send(&pgproto3.CommandComplete{CommandTag: []byte("ROLLBACK")})
		}
		response := &pgproto3.ErrorResponse{Code: "FULL", Message: "injected by effectonce: disk full"}
		if isBusy(err) {
			response = &pgproto3.ErrorResponse{Code: "BUSY", Message: "injected by effectonce: conflict with another transaction"}
		}
		server.Send(response)
		return err
	}
	if err := l.run(s.ctx, s.statement); err != nil {
		server.Send(&pgproto3.ErrorResponse{Code: "SQLITE", Message: err.Error()})
		return err
	}
	tag := s.verb
	switch tag {
	case "SELECT":
		for range *s.rows {
			server.Send(&pgproto3.DataRow{})
		}
		tag = fmt.Sprint("SELECT ", *s.rows)
	case "INSERT", "REPLACE":
		tag = fmt.Sprint("INSERT 0 ", *s.rows)
	case "UPDATE", "DELETE":
		tag = fmt.Sprint(tag, " ", *s.rows)
	}
	server.Send(&pgproto3.CommandComplete{CommandTag: []byte(cmp.Or(tag, "OK"))})
	return nil
}
