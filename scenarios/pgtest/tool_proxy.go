package pgtest

import (
	"bufio"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// toolConn is one connection of a migration tool. Its statements reach the server one by one, through the guard.
type toolConn struct {
	*session
	client net.Conn
	in     *bufio.Reader

	statements, portals map[string]prepared
	bind                *pgproto3.Bind // waits for its Execute, because the guard's own queries would end the portal
	describe            message        // of that portal
	failed              bool           // the server would skip all messages up to the next Sync
	replies             []byte         // for the client
}

type prepared struct {
	sqlscript.Statement
	parse pgproto3.Parse
}

func (t *toolConn) relay(ctx context.Context) {
	for !t.conn.IsClosed() {
		m, err := readMessage(t.in)
		if err != nil || m.kind() == terminateMessage {
			return
		}
		if !t.failed {
			t.report(ctx, t.handle(ctx, m))
		}
		switch m.kind() {
		case syncMessage, queryMessage, functionCallMessage: // the client waits for ReadyForQuery
			t.report(ctx, t.finish(ctx))
			t.failed = false
			t.reply(&pgproto3.ReadyForQuery{TxStatus: t.conn.TxStatus()})
		}
		if t.flush() != nil {
			return
		}
	}
}

func (t *toolConn) reply(m pgproto3.Message) { t.replies = append(t.replies, encode(m)...) }

func (t *toolConn) flush() error {
	_, err := t.client.Write(t.replies)
	t.replies = nil
	return err
}

// report passes an error to the client. If the error comes from the guard, report also makes the transaction fail, as an error of
// the server would.
func (t *toolConn) report(ctx context.Context, err error) {
	if err == nil {
		return
	}
	if t.conn.TxStatus() == txOpen {
		_ = t.exec(ctx, "ROLLBACK; BEGIN; SELECT 'the kit refused a statement'::int")
	}
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		e = &pgconn.PgError{Severity: "ERROR", SeverityUnlocalized: "ERROR", Code: insufficientPrivilege, Message: "pgtest: " + err.Error()}
	}
	t.failed = true
	t.bind, t.describe = nil, nil
	t.reply(&pgproto3.ErrorResponse{
		Severity: e.Severity, SeverityUnlocalized: e.SeverityUnlocalized, Code: e.Code,
		Message: e.Message, Detail: e.Detail, Hint: e.Hint,
		Position: e.Position, InternalPosition: e.InternalPosition, InternalQuery: e.InternalQuery, Where: e.Where,
		SchemaName: e.SchemaName, TableName: e.TableName, ColumnName: e.ColumnName,
		DataTypeName: e.DataTypeName, ConstraintName: e.ConstraintName,
		File: e.File, Line: e.Line, Routine: e.Routine,
	})
}

func (t *toolConn) handle(ctx context.Context, m message) error {
	// The first string of the body is the text of a Query, the portal of an Execute, or the target of a Describe.
	first, _, _ := strings.Cut(string(m.body()), "\x00")
	if t.bind != nil {
		portal := t.bind.DestinationPortal
		if m.kind() == describeMessage && first == portalPrefix+portal && t.describe == nil {
			t.describe = m
			return nil
		}
		if m.kind() == executeMessage && first == portal {
			return t.execute(ctx, t.portals[portal], m)
		}
		// This message is not about the waiting Bind, so the Bind goes ahead of it, without an Execute.
		if err := t.execute(ctx, t.portals[portal], nil); err != nil {
			return err
		}
	}
	switch m.kind() {
	case queryMessage:
		return t.query(ctx, first)
	case parseMessage:
		return t.parse(ctx, m)
	case bindMessage:
		t.bind = &pgproto3.Bind{}
		err := t.bind.Decode(m.body())
		t.portals[t.bind.DestinationPortal] = t.statements[t.bind.PreparedStatement]
		return err
	case executeMessage:
		return t.execute(ctx, t.portals[first], m)
	case functionCallMessage:
		call := func(string) ([]byte, error) { return t.exchange(ctx, m, false) }
		return t.runAndReply(ctx, sqlscript.Statement{File: "function call"}, call)
	case describeMessage, closeMessage:
		if m.kind() == describeMessage && first == unnamedStatement {
			unnamed := t.statements[""]
			m = slices.Concat(unnamed.parseAgain(unnamed.Text), m)
		}
		replies, err := t.exchange(ctx, m, true)
		t.replies = append(t.replies, replies...)
		return err
	}
	return nil // Sync, Flush, or the rest of a COPY that failed
}

func (t *toolConn) split(query string) ([]sqlscript.Statement, error) {
	backslashEscapes := t.conn.ParameterStatus("standard_conforming_strings") == "off"
	return sqlscript.SplitQuery(sqlscript.Postgres, query, backslashEscapes)
}

func (t *toolConn) query(ctx context.Context, query string) error {
	statements, err := t.split(query)
	if err == nil && statements == nil {
		t.reply(&pgproto3.EmptyQueryResponse{})
	}
	t.rollsBack = slices.ContainsFunc(statements, isRollback)
	for _, st := range statements {
		err := t.runAndReply(ctx, st, func(text string) ([]byte, error) {
			return t.exchange(ctx, encode(&pgproto3.Query{String: text}), false)
		})
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Position > 0 {
			e.Position += int32(utf8.RuneCountInString(query[:st.Offset])) // the client counts from the start of its query
		}
		if err != nil {
			return err
		}
	}
	return err
}

func (t *toolConn) parse(ctx context.Context, m message) error {
	var p prepared
	if err := p.parse.Decode(m.body()); err != nil {
		return err
	}
	replies, err := t.exchange(ctx, m, true)
	t.replies = append(t.replies, replies...)
	if err != nil {
		return err
	}
	statements, err := t.split(p.parse.Query)
	if err != nil {
		return err
	}
	if statements != nil {
		p.Statement = statements[0] // the server accepts one at most
	}
	t.statements[p.parse.Name] = p
	t.reply(&pgproto3.ParseComplete{})
	return nil
}

// parseAgain returns a Parse that makes text the unnamed statement. It is needed before each use of that statement, because any
// query of the guard removes it.
func (p prepared) parseAgain(text string) message {
	p.parse.Name = ""
	if text != p.Text {
		p.parse.Query = text
	}
	return encode(&p.parse)
}

func (t *toolConn) execute(ctx context.Context, p prepared, execute message) error {
	bind, describe := t.bind, t.describe
	t.bind, t.describe = nil, nil
	st := p.Statement
	if execute == nil {
		st.Tokens = nil // the statement does not run yet
	}
	return t.runAndReply(ctx, st, func(text string) ([]byte, error) {
		var request message
		if bind != nil {
			b := *bind
			if b.PreparedStatement == "" || text != p.Text {
				request = p.parseAgain(text)
				b.PreparedStatement = ""
			}
			request = append(request, encode(&b)...)
		}
		return t.exchange(ctx, slices.Concat(request, describe, execute), true)
	})
}

// runAndReply runs a statement through the guard, which may make several attempts. The client gets the replies of the last one.
// CREATE ROLE succeeds if another test has already created the role.
func (t *toolConn) runAndReply(ctx context.Context, st sqlscript.Statement, attempt func(text string) ([]byte, error)) error {
	var replies []byte
	var failure error
	err := t.run(ctx, st, func(text string) error {
		replies, failure = attempt(text)
		return failure
	})
	if err == nil || errors.Is(err, failure) {
		t.replies = append(t.replies, replies...)
	}
	if sqlState(err) == duplicateObject && createsRole(st) {
		role := st.At(2).Name()
		testRoles, _ := t.askWitness(ctx, "SELECT FROM pg_roles WHERE rolname = "+literal(role)+" AND "+isTestRole)
		if testRoles != nil {
			t.reply(&pgproto3.CommandComplete{CommandTag: []byte("CREATE ROLE")})
			return t.exec(ctx, undoStatement)
		}
	}
	return err
}

func (t *toolConn) exchange(ctx context.Context, request message, isExtended bool) (replies []byte, failure error) {
	var sync message
	if isExtended {
		sync = encode(&pgproto3.Sync{})
	}
	if _, err := t.conn.Conn().Write(slices.Concat(request, sync)); err != nil {
		return nil, errors.Join(err, t.conn.Close(ctx))
	}
	for {
		reply, err := t.conn.ReceiveMessage(ctx)
		if err != nil {
			return nil, errors.Join(err, t.conn.Close(ctx))
		}
		switch reply := reply.(type) {
		case *pgproto3.ReadyForQuery:
			return replies, failure
		case *pgproto3.ParseComplete:
		case *pgproto3.ErrorResponse:
			failure = pgconn.ErrorResponseToPgError(reply)
		case *pgproto3.CopyInResponse:
			t.replies = slices.Concat(t.replies, replies, encode(reply))
			replies = nil
			if err := t.copyIn(sync); err != nil {
				return nil, errors.Join(err, t.conn.Close(ctx))
			}
		default:
			replies = append(replies, encode(reply)...)
		}
	}
}

// copyIn forwards the rows of a COPY. The server ignores a Sync during a COPY, so copyIn sends sync again at the end.
func (t *toolConn) copyIn(sync message) error {
	if err := t.flush(); err != nil {
		return err
	}
	for {
		m, err := readMessage(t.in)
		if err != nil {
			return err
		}
		switch m.kind() {
		case copyDataMessage:
			if _, err := t.conn.Conn().Write(m); err != nil {
				return err
			}
		case copyDoneMessage, copyFailMessage:
			_, err := t.conn.Conn().Write(slices.Concat(m, sync))
			return err
		}
	}
}
