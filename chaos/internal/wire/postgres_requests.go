package wire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
)

// The codes that a start-up packet can hold in place of a version.
const (
	codeCancel = 80877102
	codeTLS    = 80877103
	codeGSS    = 80877104
	maxStartup = 10000
)

const flushMessage, syncMessage = "H\x00\x00\x00\x04", "S\x00\x00\x00\x04"

// MayLackSync reports whether bytes seem to end with an Execute of all rows and a Flush. Releases of node-pg up to 8.8 write a Sync next,
// without waiting for an answer.
func MayLackSync(b []byte) bool { return bytes.HasSuffix(b, []byte("\x00\x00\x00\x00"+flushMessage)) }

// NeedlessFlush returns the size of a client's next message if that is a Flush before a Sync, which flushes, too. Otherwise it returns 0.
func NeedlessFlush(of Conversation, next []byte) int {
	if c, isPostgres := of.(*postgresConversation); isPostgres && c.isBetweenMessages && bytes.HasPrefix(next, []byte(flushMessage+syncMessage)) {
		return len(flushMessage)
	}
	return 0
}

func isStartupCode(code uint32) bool {
	return code >= codeCancel && code <= codeGSS || code>>16 == 3
}

// postgresConversation finds the requests of the frontend/backend protocol, version 3. A request ends with a Query, a
// Sync, a Flush or a FunctionCall. A COPY is one request with all its data. BEGIN and COMMIT are ordinary requests.
//
// These execute nothing: start-up, passwords, a request without an Execute (parse, describe, close), pings, and
// settings that are changed outside a transaction.
type postgresConversation struct {
	client, server postgresMessage
	started        bool   // the start-up packet came, so messages have types from now on
	transaction    byte   // as the server said last: 'I' none, 'T' open, 'E' failed
	backend        uint32 // from BackendKeyData
	timeZone       string // from ParameterStatus
	answer         string
	summary        summary

	isBetweenMessages bool // of the client

	size    int // bytes of this request so far
	request Request
	sent    progress
	// adding and expected hold one letter for each answer that the server owes: the type of the client's message, or
	// 'Z' for a ReadyForQuery. adding is for the current request, expected for the earlier ones.
	adding, expected []byte
	skipping         bool // the server found an error and ignores everything up to a Sync
	unsynced         bool // something was executed, and no Sync has ended its transaction yet
	stale            bool // a statement has run since the server last reported its transaction
	syncCommits      bool // the last Sync that counts as a request ends an implicit transaction
	wantsCopyData    bool // the server's last message asks for the data of a COPY

	statements, portals map[string]preparedStatement
}

type preparedStatement struct {
	name   string
	sql    string
	isPing bool
}

func newPostgresConversation() *postgresConversation {
	return &postgresConversation{
		transaction: 'I', statements: map[string]preparedStatement{}, portals: map[string]preparedStatement{},
	}
}

func (c *postgresConversation) Status() Status {
	return Status{
		InRequest: c.size > 0, Answered: c.size == 0 && len(c.expected) == 0, WantsRest: c.wantsCopyData,
		TimeZone: c.timeZone,
		Answer:   c.answer, Backend: c.backend, Session: c.backend, InTransaction: c.transaction != 'I', Message: c.summary.last,
		Raised: c.summary.raised,
	}
}

func (c *postgresConversation) ReadRequest(b []byte) (int, Request, error) {
	n, end, err := c.client.read(b, c.started)
	c.size, c.isBetweenMessages = c.size+n, end
	c.sent.bytes += n
	if err != nil {
		return n, Request{}, err
	}
	if !end {
		return n, c.request, nil
	}
	if c.started {
		err = c.readClientMessage(c.client.kind, c.client.body)
	} else {
		err = c.readStartup(c.client.body)
	}
	r := c.request
	if r.Complete {
		c.request, c.size = Request{}, 0
		c.expectAnswers()
	}
	return n, r, err
}

// readStartup reads a packet that opens a connection, asks for encryption, or cancels the statement of another
// connection.
func (c *postgresConversation) readStartup(body []byte) error {
	if len(body) < 4 {
		return errors.New("a start-up packet without a version")
	}
	c.request.Complete = true
	switch code := binary.BigEndian.Uint32(body); {
	case code == codeTLS || code == codeGSS:
		c.request.Refusal = 'N'
	case code == codeCancel: // the server answers by closing the connection
	case code>>16 == 3:
		c.started, c.request.Unencrypted = true, true
		c.adding = append(c.adding, 'Z')
	default:
		return errors.New("a start-up packet of an unknown version")
	}
	return nil
}

func (c *postgresConversation) readClientMessage(kind byte, body []byte) error {
	switch kind {
	case 'Q': // Query
		sql, _, _ := bytes.Cut(body, []byte{0})
		s := Postgres.readStatement(string(sql), c.transaction)
		c.executes("query: "+s.name, s.sql, s.isPing)
		c.endRequest()
	case 'F': // FunctionCall
		c.executes("function call", "", false)
		c.endRequest()
	case 'P': // Parse
		name, sql, _ := bytes.Cut(body, []byte{0})
		sql, _, _ = bytes.Cut(sql, []byte{0})
		s := Postgres.readStatement(string(sql), c.transaction)
		c.statements[string(name)] = s
		if !s.isPing {
			c.request.Prepares = append(c.request.Prepares, c.sqlOfMessage(s.sql))
		}
		c.adding = append(c.adding, kind)
	case 'B': // Bind
		portal, rest, _ := bytes.Cut(body, []byte{0})
		name, _, _ := bytes.Cut(rest, []byte{0})
		c.portals[string(portal)] = c.statements[string(name)]
		c.adding = append(c.adding, kind)
	case 'E': // Execute
		portal, _, _ := bytes.Cut(body, []byte{0})
		s := c.portals[string(portal)]
		s.name = cmp.Or(s.name, "?")
		c.executes("execute: "+s.name, s.sql, s.isPing && c.transaction == 'I')
		c.adding = append(c.adding, kind)
	case 'C': // Close
		if len(body) > 1 && body[0] == 'S' {
			name, _, _ := bytes.Cut(body[1:], []byte{0})
			delete(c.statements, string(name))
		} else if len(body) > 1 {
			delete(c.portals, string(body[1:len(body)-1]))
		}
		c.adding = append(c.adding, kind)
	case 'D': // Describe
		c.adding = append(c.adding, kind)
	case 'S': // Sync
		if c.unsynced && c.request.ExecutesAfter == 0 {
			c.executes("sync", "", false)
			c.syncCommits = c.transaction == 'I' && !c.skipping
		}
		c.endRequest()
	case 'H': // Flush
		c.unsynced = c.unsynced || c.request.ExecutesAfter > 0
		c.request.Complete = true
	case 'd', 'c', 'f', 'p', 'X': // COPY data belongs to the request that began the COPY; password; Terminate
		c.request.Complete = true
	default:
		return errors.New("a message of an unknown type")
	}
	return nil
}

// executes notes that the message just read makes the server execute something, unless it is a ping.
func (c *postgresConversation) executes(name, sql string, isPing bool) {
	if isPing {
		return
	}
	if c.request.ExecutesAfter == 0 {
		c.request.ExecutesAfter, c.request.Name = c.size, name
	}
	c.request.Commands++
	c.request.Executes = append(c.request.Executes, c.sqlOfMessage(cmp.Or(sql, name)))
}

// sqlOfMessage describes the message just read, before its answer is added.
func (c *postgresConversation) sqlOfMessage(text string) SQL {
	sent := c.sent
	sent.answers += len(c.adding) + 1
	return SQL{Text: text, size: len(c.client.header) + c.client.size, sent: sent}
}

// endRequest notes that the server answers the message just read with a ReadyForQuery. An implicit transaction ends
// there, too.
func (c *postgresConversation) endRequest() {
	c.request.Complete, c.unsynced = true, false
	c.adding = append(c.adding, 'Z')
}

// expectAnswers adds the answers to the request that is now complete.
func (c *postgresConversation) expectAnswers() {
	c.sent.answers += len(c.adding)
	if len(c.adding) > 0 && len(c.expected) == 0 {
		c.summary.reset()
		c.answer = ""
	}
	for _, kind := range c.adding {
		if c.skipping && kind != 'Z' {
			continue
		}
		c.skipping = false
		c.expected = append(c.expected, kind)
	}
	c.adding = c.adding[:0]
}
