package pgtest

import (
	"encoding/binary"
	"io"

	"github.com/jackc/pgx/v5/pgproto3"
)

// message is a message of the protocol: its type, its length and its body.
type message []byte

const (
	typeSize   = 1
	lengthSize = 4
)

// The types of the client's messages.
const (
	bindMessage         = 'B'
	closeMessage        = 'C'
	copyDataMessage     = 'd'
	copyDoneMessage     = 'c'
	copyFailMessage     = 'f'
	describeMessage     = 'D'
	executeMessage      = 'E'
	functionCallMessage = 'F'
	parseMessage        = 'P'
	queryMessage        = 'Q'
	syncMessage         = 'S'
	terminateMessage    = 'X'
)

// The types of the server's messages.
const (
	authenticationMessage  = 'R'
	errorMessage           = 'E'
	parameterStatusMessage = 'S'
	readyForQueryMessage   = 'Z'
)

// noEncryption is the whole reply that declines a request for encryption.
const noEncryption = 'N'

// The target of a Describe is "P" and the name of a portal, or "S" and the name of a statement.
const (
	portalPrefix     = "P"
	unnamedStatement = "S"
)

func (m message) kind() byte   { return m[0] }
func (m message) body() []byte { return m[typeSize+lengthSize:] }

func readMessage(r io.Reader) (message, error) { return readWithLengthAt(r, typeSize) }

// readStartupMessage reads one of the first messages of a connection, which have no type.
func readStartupMessage(r io.Reader) (message, error) { return readWithLengthAt(r, 0) }

func readWithLengthAt(r io.Reader, offset int) (message, error) {
	m := make(message, offset+lengthSize)
	if _, err := io.ReadFull(r, m); err != nil {
		return nil, err
	}
	size := int64(binary.BigEndian.Uint32(m[offset:])) - lengthSize // the length counts itself
	body, err := io.ReadAll(io.LimitReader(r, size))
	if err == nil && int64(len(body)) != size {
		err = io.ErrUnexpectedEOF
	}
	return append(m, body...), err
}

// encode cannot fail, because each message was decoded before, or is short.
func encode(m pgproto3.Message) message {
	encoded, _ := m.Encode(nil)
	return encoded
}
