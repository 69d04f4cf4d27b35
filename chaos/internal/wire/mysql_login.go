package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// The capabilities that change how a connection is read. Both sides have to offer one. The upper half is an extension of
// MariaDB.
const (
	mysqlCompress         = 1 << 5
	mysqlTLS              = 1 << 11
	mysqlNoEOF            = 1 << 24 // no packet separates columns from rows, and an OK packet ends the rows
	mysqlOptionalMetadata = 1 << 25
	mysqlZstd             = 1 << 26
	mysqlAttributes       = 1 << 27 // a query begins with its attributes
	mariaDBCachedMetadata = 1 << 36 // the server omits columns that the client knows already
)

const (
	// mysqlUnreadable is hidden from the client.
	mysqlUnreadable = mysqlCompress | mysqlZstd | mysqlTLS | mysqlUnused
	// mysqlUnused is hidden from the server, too. A client may announce these in any case, and use them only if offered.
	mysqlUnused = mysqlOptionalMetadata | mysqlAttributes
)

const (
	mysqlVersion          = 10        // the first byte of a greeting
	connectionAndScramble = 4 + 8 + 1 // bytes between the server's version and its capabilities
)

// mariaDBExtension is set by every server and client except MariaDB's. The reserved bytes are then meaningless.
const mariaDBExtension = 1

var errLogin = errors.New("a login of an unknown kind")

// hideOffers edits the piece of the greeting that was read last.
func (c *mysqlConversation) hideOffers(piece []byte) {
	version := bytes.IndexByte(c.server.body, 0)
	if version < 0 || c.server.body[0] != mysqlVersion {
		return
	}
	at := version + 1 + connectionAndScramble
	c.server.clearFlags(piece, mysqlUnreadable, [4]int{at, at + 1, at + 5, at + 6})
}

// clearFlags edits the piece of the message that was read last. places says where each byte of the flags is in the
// body, the lowest first.
func (m *mysqlMessage) clearFlags(piece []byte, flags uint32, places [4]int) {
	read := m.size - m.left
	start := read - len(piece)
	for i, at := range places {
		if start <= at && at < read {
			piece[at-start] &^= byte(flags >> (8 * i))
		}
	}
}

// readGreeting reads the first message of a server. The server may also refuse the connection with an error.
func (c *mysqlConversation) readGreeting(body []byte) error {
	if len(body) > 0 && body[0] == mysqlError {
		c.answer = "error " + mysqlErrorCode(body)
		return nil
	}
	const reserved = 10 // the last four may hold more capabilities
	version := bytes.IndexByte(body, 0)
	at := version + 1 + connectionAndScramble
	if version < 0 || len(body) < at+8+reserved {
		return errLogin
	}
	c.id = binary.LittleEndian.Uint32(body[version+1:])
	lower, upper := binary.LittleEndian.Uint16(body[at:]), binary.LittleEndian.Uint16(body[at+5:])
	c.offered = uint64(lower) | uint64(upper)<<16
	if c.offered&mariaDBExtension == 0 {
		c.offered |= uint64(binary.LittleEndian.Uint32(body[at+14:])) << 32
	}
	return nil
}

// readLogin reads the first message of a client.
func (c *mysqlConversation) readLogin(body []byte) (Request, error) {
	const fixedPart = 32
	if len(body) < fixedPart {
		return Request{}, errLogin
	}
	c.agreed = uint64(binary.LittleEndian.Uint32(body))
	if c.agreed&mariaDBExtension == 0 {
		c.agreed |= uint64(binary.LittleEndian.Uint32(body[fixedPart-4:])) << 32
	}
	c.agreed &= c.offered
	c.started = true
	c.expect(mysqlPending{kind: loginAnswer})
	switch {
	case c.agreed&mysqlTLS != 0:
		return Request{}, ErrTLS
	case c.agreed&(mysqlCompress|mysqlZstd) != 0:
		return Request{}, errors.New("the client compresses its requests: connect without compress=true")
	}
	return Request{Unencrypted: true}, nil
}
