package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// mysqlAnswer is the form of an answer. Every answer may be an error instead.
type mysqlAnswer int

const (
	resultAnswer  mysqlAnswer = iota // OK, or columns and rows; several if the command holds several statements
	loginAnswer                      // OK, after messages that ask for more
	prepareAnswer                    // OK with the number of the statement, parameters and columns
	rowsAnswer                       // rows without their columns
	textAnswer                       // one message
)

// The first byte of a message of the server.
const (
	mysqlOK        = 0x00
	mysqlLocalFile = 0xfb
	mysqlEnd       = 0xfe // of columns or rows
	mysqlError     = 0xff
)

// The status flags in an OK packet and at the end of rows.
const (
	mysqlInTransaction = 1 << 0
	mysqlMoreResults   = 1 << 3
	mysqlCursorExists  = 1 << 6 // the rows come later, in answers to mysqlFetch
)

// mysqlReply is how far an answer was read.
type mysqlReply struct {
	skip   int  // messages still to come before the rows: columns, parameters and their ends
	inRows bool // after skip come rows
}

var errMySQLReply = errors.New("the answer is not one of MySQL")

func (c *mysqlConversation) ReadReply(b []byte) (int, bool, error) {
	n, end := c.server.read(b)
	if !c.greeted {
		c.hideOffers(b[:n])
	}
	if !end {
		return n, false, nil
	}
	return n, true, c.readServerMessage(c.server.body)
}

func (c *mysqlConversation) readServerMessage(body []byte) error {
	c.summary.nextMessage()
	if !c.greeted {
		c.greeted = true
		return c.readGreeting(body)
	}
	switch {
	case len(body) == 0:
		return errMySQLReply
	case body[0] == mysqlError:
		const deadlock = "1213"  // rolls back, and an error has no status flags to say so
		const progress = "65535" // a report of MariaDB, which ends nothing
		if code := mysqlErrorCode(body); code != progress {
			c.answer = "error " + code
			c.summary.readMySQLError(code, body)
			if code == deadlock {
				c.transaction = 'I'
			}
			c.endResult()
			c.answered()
		}
		return nil
	case len(c.expected) == 0:
		return errors.New("an answer without a command")
	case c.reply.skip > 0:
		return c.skipMessage(body)
	case c.reply.inRows || c.expected[0].kind == rowsAnswer:
		return c.readRow(body)
	}
	return c.beginAnswer(body)
}

// answered notes that the answer to the first expected command is complete.
func (c *mysqlConversation) answered() {
	c.reply = mysqlReply{}
	if len(c.expected) > 0 {
		c.expected = slices.Delete(c.expected, 0, 1)
	}
}

func (c *mysqlConversation) beginAnswer(body []byte) error {
	switch pending := c.expected[0]; {
	case pending.kind == textAnswer:
		c.answered()
		return nil
	case pending.kind == loginAnswer:
		if body[0] == mysqlOK {
			return c.readOK(body)
		}
		return nil
	case pending.kind == prepareAnswer:
		return c.readPrepared(body, pending.prepares)
	case body[0] == mysqlOK:
		return c.readOK(body)
	case body[0] == mysqlEnd:
		return c.readRow(body)
	case body[0] == mysqlLocalFile:
		return errors.New("LOAD DATA LOCAL, which sends a file inside a request")
	}
	columns, size := readInteger(body)
	if size == 0 || columns > 1<<16 {
		return errMySQLReply
	}
	c.reply = mysqlReply{skip: int(columns), inRows: true}
	if c.agreed&mariaDBCachedMetadata != 0 && len(body) > size && body[size] == 0 {
		c.reply.skip = 0
	}
	c.reply.skip += c.separators(1)
	return nil
}

// separators returns how many messages end n lists of columns.
func (c *mysqlConversation) separators(n int) int {
	if c.agreed&mysqlNoEOF != 0 {
		return 0
	}
	return n
}

// readPrepared reads the answer to a prepare: OK, the statement's number, the numbers of its columns and parameters.
func (c *mysqlConversation) readPrepared(body []byte, s preparedStatement) error {
	if body[0] != mysqlOK || len(body) < 9 {
		return errMySQLReply
	}
	c.statements[statementID(body[1:])] = s
	for _, n := range []int{int(binary.LittleEndian.Uint16(body[5:])), int(binary.LittleEndian.Uint16(body[7:]))} {
		if n > 0 {
			c.reply.skip += n + c.separators(1)
		}
	}
	if c.reply.skip == 0 {
		c.answered()
	}
	return nil
}

func (c *mysqlConversation) skipMessage(body []byte) error {
	if c.reply.skip--; c.reply.skip > 0 {
		return nil
	}
	withoutRows := body[0] == mysqlEnd && len(body) >= 5 && binary.LittleEndian.Uint16(body[3:])&mysqlCursorExists != 0
	if !c.reply.inRows || withoutRows {
		c.answered()
	}
	return nil
}

// readRow reads a row or the end of the rows. A row that begins like the end holds a value of more than maxPacket bytes.
func (c *mysqlConversation) readRow(body []byte) error {
	if body[0] != mysqlEnd || c.server.size > maxPacket {
		c.summary.readMySQLRow(body)
		return nil
	}
	c.summary.addRows()
	switch {
	case c.agreed&mysqlNoEOF != 0 && c.server.size >= 7:
		return c.readOK(body)
	case len(body) < 5:
		return errMySQLReply
	}
	c.readStatus(binary.LittleEndian.Uint16(body[3:]))
	return nil
}

// readOK reads the number of affected rows, the last generated key and the status flags.
func (c *mysqlConversation) readOK(body []byte) error {
	affected, size := readInteger(body[1:])
	_, more := readInteger(body[min(1+size, len(body)):])
	at := 1 + size + more
	if size == 0 || more == 0 || len(body) < at+2 {
		return errMySQLReply
	}
	if body[0] == mysqlOK {
		c.answer = fmt.Sprintf("ok, rows affected: %d", affected)
		c.summary.add("OK, " + countOf(int(affected), "row") + " affected")
	}
	c.readStatus(binary.LittleEndian.Uint16(body[at:]))
	return nil
}

func (c *mysqlConversation) readStatus(flags uint16) {
	c.transaction = 'I'
	if flags&mysqlInTransaction != 0 {
		c.transaction = 'T'
	}
	c.endResult()
	if c.reply = (mysqlReply{}); flags&mysqlMoreResults == 0 {
		c.answered()
	}
}
