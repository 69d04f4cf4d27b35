package wire

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// The commands of a client.
const (
	mysqlQuit           = 0x01
	mysqlInitDB         = 0x02
	mysqlQuery          = 0x03
	mysqlFieldList      = 0x04
	mysqlCreateDB       = 0x05
	mysqlDropDB         = 0x06
	mysqlRefresh        = 0x07
	mysqlShutdown       = 0x08
	mysqlStatistics     = 0x09
	mysqlProcessInfo    = 0x0a
	mysqlKill           = 0x0c
	mysqlDebug          = 0x0d
	mysqlPing           = 0x0e
	mysqlChangeUser     = 0x11
	mysqlPrepare        = 0x16
	mysqlExecute        = 0x17
	mysqlSendLongData   = 0x18
	mysqlCloseStatement = 0x19
	mysqlResetStatement = 0x1a
	mysqlSetOption      = 0x1b
	mysqlFetch          = 0x1c
	mysqlResetSession   = 0x1f
	mariaDBBulkExecute  = 0xfa
)

// mysqlConversation finds the requests of the MySQL protocol, which MariaDB speaks, too. A request is one command that makes
// the server execute something. BEGIN and COMMIT are ordinary requests.
//
// These execute nothing: the login, prepare and close, pings, and settings that are changed outside a transaction.
type mysqlConversation struct {
	client, server  mysqlMessage
	greeted         bool   // the server's first message came
	started         bool   // the client's first message came
	offered, agreed uint64 // capabilities, of the server and of both
	transaction     byte   // as the server said last: 'I' none, 'T' open
	answer          string
	summary         summary
	id              uint32 // of the connection
	size            int    // bytes of this request so far
	sent            progress
	zone            string // of the session
	zoneOfWork      string // of its latest statement that was no ping

	expected   []mysqlPending // the answers that the server owes
	reply      mysqlReply     // the first of them
	statements map[string]preparedStatement
}

// mysqlPending is a command without a complete answer.
type mysqlPending struct {
	kind     mysqlAnswer
	prepares preparedStatement
	hidden   int // which of its results is for the proxy, from 1; 0: none
	results  int // so far, if one is hidden
}

func newMySQLConversation() *mysqlConversation {
	return &mysqlConversation{client: mysqlMessage{commands: true}, transaction: 'I', zone: defaultZone, statements: map[string]preparedStatement{}}
}

func (c *mysqlConversation) Status() Status {
	return Status{
		InRequest: c.size > 0, Answered: c.size == 0 && len(c.expected) == 0, Answer: c.answer,
		Session: c.id, InTransaction: c.transaction != 'I', Message: c.summary.last,
		Replacement: c.summary.replacement, Raised: c.summary.raised, TimeZone: c.zoneOfWork,
		HidesTLS: !c.started && c.offered&mysqlTLS != 0,
	}
}

func (c *mysqlConversation) ReadRequest(b []byte) (int, Request, error) {
	n, end := c.client.read(b)
	if !c.started {
		c.client.clearFlags(b[:n], mysqlUnused, [4]int{0, 1, 2, 3})
	}
	c.size += n
	c.sent.bytes += n
	if !end {
		return n, Request{}, nil
	}
	r, err := c.readClientMessage(c.client.body)
	r.Complete, c.size = true, 0
	return n, r, err
}

func (c *mysqlConversation) readClientMessage(body []byte) (Request, error) {
	switch {
	case !c.started:
		return c.readLogin(body)
	case c.client.number != 0:
		if len(c.expected) == 0 || c.expected[0].kind != loginAnswer {
			return Request{}, errors.New("a packet outside of a command")
		}
		return Request{}, nil // a password
	case len(body) == 0:
		return Request{}, errors.New("an empty command")
	}
	switch command, rest := body[0], body[1:]; command {
	case mysqlQuery:
		s := readMySQLStatement(rest, c.transaction)
		c.followZone(s)
		c.expect(mysqlPending{kind: resultAnswer})
		return c.executes("query: "+s.name, s.sql, s.isPing), nil
	case mysqlPrepare:
		s := readMySQLStatement(rest, c.transaction)
		c.expect(mysqlPending{kind: prepareAnswer, prepares: s})
		if s.isPing {
			return Request{}, nil
		}
		return Request{Prepares: c.sqlOfMessage(s.sql)}, nil
	case mysqlExecute, mariaDBBulkExecute:
		s := c.statements[statementID(rest)]
		s.name = cmp.Or(s.name, "?")
		c.followZone(s)
		c.expect(mysqlPending{kind: resultAnswer})
		return c.executes("execute: "+s.name, s.sql, s.isPing && c.transaction == 'I'), nil
	case mysqlCloseStatement:
		delete(c.statements, statementID(rest))
		return Request{}, nil
	default:
		return c.readRareCommand(command)
	}
}

func (c *mysqlConversation) readRareCommand(command byte) (Request, error) {
	kind := resultAnswer
	switch command {
	case mysqlQuit, mysqlSendLongData:
		return Request{}, nil // the server does not answer
	case mysqlPing, mysqlInitDB, mysqlProcessInfo, mysqlDebug, mysqlResetStatement, mysqlSetOption, mysqlResetSession:
	case mysqlChangeUser:
		kind = loginAnswer
	case mysqlStatistics:
		kind = textAnswer
	case mysqlFieldList, mysqlFetch:
		kind = rowsAnswer
	case mysqlCreateDB, mysqlDropDB, mysqlRefresh, mysqlShutdown, mysqlKill:
		c.expect(mysqlPending{kind: kind})
		return c.executes(fmt.Sprintf("command %d", command), "", false), nil
	default:
		return Request{}, errors.New("a command of an unknown type, as replication uses it")
	}
	c.expect(mysqlPending{kind: kind})
	return Request{}, nil
}

// executes describes the current request, which ends with the message just read.
func (c *mysqlConversation) executes(name, sql string, isPing bool) Request {
	if isPing {
		return Request{}
	}
	return Request{ExecutesAfter: c.size, Name: name, Commands: 1, Executes: c.sqlOfMessage(cmp.Or(sql, name))}
}

// sqlOfMessage describes the message just read, after its answer was added.
func (c *mysqlConversation) sqlOfMessage(text string) []SQL {
	return []SQL{{Text: text, size: c.size, sent: c.sent}}
}

func (c *mysqlConversation) expect(p mysqlPending) {
	if len(c.expected) == 0 {
		c.answer = ""
		c.summary.reset()
	}
	c.expected = append(c.expected, p)
	c.sent.answers++
}

// statementID returns the number of a prepared statement, as the key for it.
func statementID(b []byte) string { return string(b[:min(len(b), 4)]) }

// readMySQLStatement is readStatement for the SQL of MySQL. There a comment can hold a statement, and SET can change the
// whole server or begin another statement.
func readMySQLStatement(text []byte, transaction byte) preparedStatement {
	s := MySQL.readStatement(string(text), transaction)
	for _, word := range []string{"/*!", "/*M!", "GLOBAL", "PERSIST", "PASSWORD", "STATEMENT"} {
		s.isPing = s.isPing && s.name != "RESET" && !strings.Contains(strings.ToUpper(s.sql), word)
	}
	return s
}

// mysqlErrorCode returns the number of an error, such as 1062.
func mysqlErrorCode(body []byte) string {
	if len(body) < 3 {
		return "?"
	}
	return fmt.Sprint(binary.LittleEndian.Uint16(body[1:]))
}
