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

// tool is one connection of a migration tool. Its statements reach the server one by one, through the guard.
type tool struct {
	*session
	client net.Conn
	in     *bufio.Reader

	statements, portals map[string]prepared
	bind                *pgproto3.Bind // waits for its Execute, because the guard's own queries would end the portal
	describe            message        // of that portal
	failed              bool           // the server would skip all up to the next Sync
	replies             []byte         // for the client
}

type prepared struct {
	sqlscript.Statement
	parse pgproto3.Parse
}

// relay returns when one of the connections ends.
func (t *tool) relay(ctx context.Context) {
	for !t.conn.IsClosed() {
		m, err := readMessage(t.in, 1)
		if err != nil || m[0] == 'X' {
			return
		}
		if !t.failed {
			t.report(ctx, t.handle(ctx, m))
		}
		if m[0] == 'S' || m[0] == 'Q' || m[0] == 'F' {
			t.report(ctx, t.finish(ctx))
			t.failed, t.replies = false, append(t.replies, encode(&pgproto3.ReadyForQuery{TxStatus: t.conn.TxStatus()})...)
		}
		if t.flush() != nil {
			return
		}
	}
}

func (t *tool) flush() error {
	_, err := t.client.Write(t.replies)
	t.replies = nil
	return err
}

// encode cannot fail, because each message was decoded before, or is short.
func encode(m pgproto3.Message) message {
	encoded, _ := m.Encode(nil)
	return encoded
}

// report passes an error to the client. After one of the guard's own, it leaves the transaction failed, as the server would.
func (t *tool) report(ctx context.Context, err error) {
	if err == nil {
		return
	}
	if t.conn.TxStatus() == 'T' {
		_ = t.exec(ctx, "ROLLBACK; BEGIN; SELECT 'the kit refused a statement'::int")
	}
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		e = &pgconn.PgError{Severity: "ERROR", SeverityUnlocalized: "ERROR", Code: insufficientPrivilege, Message: "pgtest: " + err.Error()}
	}
	t.failed, t.bind, t.describe = true, nil, nil
	t.replies = append(t.replies, encode(&pgproto3.ErrorResponse{
		Severity: e.Severity, SeverityUnlocalized: e.SeverityUnlocalized, Code: e.Code, Message: e.Message, Detail: e.Detail, Hint: e.Hint,
		Position: e.Position, InternalPosition: e.InternalPosition, InternalQuery: e.InternalQuery, Where: e.Where, SchemaName: e.SchemaName,
		TableName: e.TableName, ColumnName: e.ColumnName, DataTypeName: e.DataTypeName, ConstraintName: e.ConstraintName, File: e.File, Line: e.Line,
		Routine: e.Routine,
	})...)
}

func (t *tool) handle(ctx context.Context, m message) error {
	name, _, _ := strings.Cut(string(m.body()), "\x00")
	switch {
	case t.bind != nil && m[0] == 'D' && t.describe == nil && name == "P"+t.bind.DestinationPortal:
		t.describe = m
		return nil
	case t.bind != nil && m[0] == 'E' && name == t.bind.DestinationPortal:
		return t.execute(ctx, t.portals[name], m)
	case t.bind != nil:
		if err := t.execute(ctx, t.portals[t.bind.DestinationPortal], nil); err != nil {
			return err
		}
	}
	switch m[0] {
	case 'Q':
		return t.query(ctx, name)
	case 'P':
		return t.parse(ctx, m)
	case 'B':
		t.bind = &pgproto3.Bind{}
		err := t.bind.Decode(m.body())
		t.portals[t.bind.DestinationPortal] = t.statements[t.bind.PreparedStatement]
		return err
	case 'E':
		return t.execute(ctx, t.portals[name], m)
	case 'F':
		return t.runAndReply(ctx, sqlscript.Statement{File: "function call"}, func(string) ([]byte, error) { return t.exchange(ctx, m, false) })
	case 'D', 'C':
		if m[0] == 'D' && name == "S" {
			m = slices.Concat(t.statements[""].parseAgain(t.statements[""].Text), m)
		}
		replies, err := t.exchange(ctx, m, true)
		t.replies = append(t.replies, replies...)
		return err
	}
	return nil // Sync, Flush, or the rest of a COPY that failed
}

func (t *tool) split(query string) ([]sqlscript.Statement, error) {
	return sqlscript.SplitQuery(sqlscript.Postgres, query, t.conn.ParameterStatus("standard_conforming_strings") == "off")
}

func (t *tool) query(ctx context.Context, query string) error {
	statements, err := t.split(query)
	if err == nil && statements == nil {
		t.replies = append(t.replies, encode(&pgproto3.EmptyQueryResponse{})...)
	}
	t.rollsBack = slices.ContainsFunc(statements, isRollback)
	for _, st := range statements {
		err := t.runAndReply(ctx, st, func(text string) ([]byte, error) {
			return t.exchange(ctx, encode(&pgproto3.Query{String: text}), false)
		})
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Position > 0 {
			e.Position += int32(utf8.RuneCountInString(query[:st.Offset]))
		}
		if err != nil {
			return err
		}
	}
	return err
}

func (t *tool) parse(ctx context.Context, m message) error {
	var p prepared
	if err := p.parse.Decode(m.body()); err != nil {
		return err
	}
	replies, err := t.exchange(ctx, m, true)
	if t.replies = append(t.replies, replies...); err != nil {
		return err
	}
	statements, err := t.split(p.parse.Query) // the server accepts one at most
	if statements != nil {
		p.Statement = statements[0]
	}
	if err == nil {
		t.statements[p.parse.Name], t.replies = p, append(t.replies, encode(&pgproto3.ParseComplete{})...)
	}
	return err
}

// parseAgain makes a text the unnamed statement, which each query of the guard removes.
func (p prepared) parseAgain(text string) message {
	if p.parse.Name = ""; text != p.Text {
		p.parse.Query = text
	}
	return encode(&p.parse)
}

// execute sends the waiting Bind and Describe, if any, and then the Execute.
func (t *tool) execute(ctx context.Context, p prepared, execute message) error {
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
				request, b.PreparedStatement = p.parseAgain(text), ""
			}
			request = append(request, encode(&b)...)
		}
		return t.exchange(ctx, slices.Concat(request, describe, execute), true)
	})
}

// runAndReply keeps the replies of the guard's last attempt. A role that another test has created counts as created.
func (t *tool) runAndReply(ctx context.Context, st sqlscript.Statement, attempt func(text string) ([]byte, error)) error {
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
		if shared, _ := t.askWitness(ctx, "SELECT FROM pg_roles WHERE rolname = "+literal(st.At(2).Name())+" AND "+isTestRole); shared != nil {
			t.replies = append(t.replies, encode(&pgproto3.CommandComplete{CommandTag: []byte("CREATE ROLE")})...)
			return t.exec(ctx, undo)
		}
	}
	return err
}

// exchange sends a request, and returns the replies without ParseComplete, the error and ReadyForQuery.
func (t *tool) exchange(ctx context.Context, request message, isExtended bool) (replies []byte, failure error) {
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
			t.replies, replies = slices.Concat(t.replies, replies, encode(reply)), nil
			if err := t.copyIn(sync); err != nil {
				return nil, errors.Join(err, t.conn.Close(ctx))
			}
		default:
			replies = append(replies, encode(reply)...)
		}
	}
}

// copyIn forwards the rows of a COPY. The server ignores a Sync among them, so it gets one more.
func (t *tool) copyIn(sync message) error {
	for err := t.flush(); ; {
		var m message
		if err == nil {
			m, err = readMessage(t.in, 1)
		}
		if err != nil {
			return err
		}
		switch m[0] {
		case 'd':
			_, err = t.conn.Conn().Write(m)
		case 'c', 'f':
			_, err = t.conn.Conn().Write(slices.Concat(m, sync))
			return err
		}
	}
}
