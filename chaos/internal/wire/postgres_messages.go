package wire

import (
	"encoding/binary"
	"errors"
)

// postgresMessage reads the messages of one direction. A message is a type, a length that counts itself, and a body.
// The first packets of a client have no type.
type postgresMessage struct {
	kind byte
	size int    // of the body
	body []byte // its first bytes, at most maxBody; SQL is kept whole

	header [5]byte
	have   int // bytes of header
	inBody bool
	left   int // bytes of the body still to come
}

const (
	maxBody    = 1 << 10 // enough for names and errors
	maxMessage = 1 << 30
)

var errMessage = errors.New("a message of an impossible length")

// read reads at most up to the end of one message and reports whether that message is complete.
func (m *postgresMessage) read(b []byte, typed bool) (n int, end bool, err error) {
	if !m.inBody {
		if !typed {
			m.have = max(m.have, 1)
		}
		n = copy(m.header[m.have:], b)
		m.have += n
		if m.have < len(m.header) {
			return n, false, nil
		}
		length := int(binary.BigEndian.Uint32(m.header[1:]))
		if length < 4 || length > maxMessage || !typed && length > maxStartup {
			return n, false, errMessage
		}
		m.kind, m.size, m.left, m.inBody = m.header[0], length-4, length-4, true
		m.body = m.body[:0]
	}
	took := min(m.left, len(b)-n)
	keep := maxBody
	if typed && (m.kind == 'Q' || m.kind == 'P') {
		keep = m.size
	}
	m.body = append(m.body, b[n:n+min(took, keep-len(m.body))]...)
	m.left, n = m.left-took, n+took
	if m.left > 0 {
		return n, false, nil
	}
	m.have, m.inBody = 0, false
	return n, true, nil
}

// PostgresMessage encodes a message.
func PostgresMessage(kind byte, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body)+4)), body...)
}
