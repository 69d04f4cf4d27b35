package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

func (c *postgresConversation) ReadReply(b []byte) (int, bool, error) {
	n, end, err := c.server.read(b, true)
	if end {
		err = c.readServerMessage(c.server.kind, c.server.body)
	}
	return n, end, err
}

func (c *postgresConversation) readServerMessage(kind byte, body []byte) error {
	c.wantsCopyData = kind == 'G'
	c.summary.readPostgres(kind, body)
	switch kind {
	case 'Z': // ReadyForQuery
		if len(body) > 0 {
			c.transaction = body[0]
		}
		c.stale = false
		c.dropUpToReady(1)
	case 'E': // ErrorResponse
		c.answer = "error " + errorCode(body)
		c.skipping = !c.dropUpToReady(0)
	case '1': // ParseComplete
		c.answered('P')
	case '2': // BindComplete
		c.answered('B')
	case '3': // CloseComplete
		c.answered('C')
	case 'T', 'n': // RowDescription, NoData
		c.answered('D')
	case 'C', 'I', 's': // CommandComplete, EmptyQueryResponse, PortalSuspended
		c.stale = true
		c.answered('E')
		if kind == 'C' {
			c.answer = commandTag(body)
		}
	case 'G': // CopyInResponse
		if len(c.expected) > 0 && c.expected[0] == 'E' {
			c.expected = c.expected[:1] // the server ignores a Sync that came together with the Execute
		}
	case 'K': // BackendKeyData
		if len(body) >= 4 {
			c.backend = binary.BigEndian.Uint32(body)
		}
	case 'S': // ParameterStatus
		if zone, isZone := bytes.CutPrefix(body, []byte("TimeZone\x00")); isZone {
			c.timeZone = string(bytes.TrimSuffix(zone, []byte{0}))
		}
	case 'W': // CopyBothResponse
		return errors.New("a COPY in both directions, as replication uses it")
	case 'A', 'D', 'H', 'N', 'R', 'V', 'c', 'd', 't', 'v':
	default:
		return errors.New("an answer of an unknown type")
	}
	return nil
}

// answered drops the next expected answer if it is of this kind.
func (c *postgresConversation) answered(kind byte) {
	if len(c.expected) == 0 || c.expected[0]&^forProxy != kind {
		return
	}
	if c.expected[0]&forProxy != 0 {
		c.summary.last = ForProxy
	}
	c.expected = slices.Delete(c.expected, 0, 1)
}

// dropUpToReady drops the answers that are expected before the next ReadyForQuery, and that many more. It reports
// whether a ReadyForQuery is expected.
func (c *postgresConversation) dropUpToReady(more int) bool {
	i := bytes.IndexByte(c.expected, 'Z')
	if i < 0 {
		c.expected = c.expected[:0]
		return false
	}
	c.expected = slices.Delete(c.expected, 0, i+more)
	return true
}

// errorCode returns the SQLSTATE of an ErrorResponse, such as 23505. A step of SQLite has a word there.
func errorCode(body []byte) string {
	for field := range bytes.SplitSeq(body, []byte{0}) {
		if len(field) > 1 && field[0] == 'C' {
			return safeName(string(field[1:]))
		}
	}
	return "?"
}

// commandTag returns the tag of a CommandComplete, such as "INSERT 0 1".
func commandTag(body []byte) string {
	text, _, _ := bytes.Cut(body, []byte{0})
	return string(text[:min(len(text), 2*maxWord)])
}
