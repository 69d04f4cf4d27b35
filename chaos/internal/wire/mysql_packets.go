package wire

import "encoding/binary"

const mysqlHeader = 4 // bytes

// mysqlMessage reads the messages of one direction. A message is one packet, or several if it is longer than maxPacket. A
// packet is a length of three bytes, a sequence number, and a body.
type mysqlMessage struct {
	commands bool   // it reads the client
	number   byte   // of its first packet; 0: it begins a command
	size     int    // of the body
	body     []byte // its first bytes, at most maxBody; a command is kept whole

	header [mysqlHeader]byte
	have   int // bytes of header
	left   int // bytes of the packet still to come
	inside bool
}

// maxPacket is the longest body of a packet. A packet of this length is followed by another one of the same message.
const maxPacket = 1<<24 - 1

func packetLength(header []byte) int {
	return int(header[0]) | int(header[1])<<8 | int(header[2])<<16
}

// read reads at most up to the end of one message and reports whether that message is complete.
func (m *mysqlMessage) read(b []byte) (n int, end bool) {
	for n < len(b) {
		if m.have < len(m.header) {
			took := copy(m.header[m.have:], b[n:])
			m.have, n = m.have+took, n+took
			if m.have < len(m.header) {
				return n, false
			}
			m.beginPacket()
		}
		took := min(m.left, len(b)-n)
		keep := maxBody
		if m.commands {
			keep = maxMessage
		}
		m.body = append(m.body, b[n:n+min(took, keep-len(m.body))]...)
		m.left, n = m.left-took, n+took
		if m.left > 0 {
			return n, false
		}
		m.have, m.inside = 0, packetLength(m.header[:]) == maxPacket
		if !m.inside {
			return n, true
		}
	}
	return n, false
}

func (m *mysqlMessage) beginPacket() {
	if !m.inside {
		m.number, m.size, m.body = m.header[3], 0, m.body[:0]
	}
	m.left = packetLength(m.header[:])
	m.size += m.left
}

// readInteger reads a length-encoded integer. Its size is zero if b is too short.
func readInteger(b []byte) (value uint64, size int) {
	if len(b) == 0 {
		return 0, 0
	}
	switch b[0] {
	case 0xfc:
		size = 3
	case 0xfd:
		size = 4
	case 0xfe:
		size = 9
	default:
		return uint64(b[0]), 1
	}
	if len(b) < size {
		return 0, 0
	}
	for i := size - 1; i > 0; i-- {
		value = value<<8 | uint64(b[i])
	}
	return value, size
}

func mysqlPacket(number byte, body string) []byte {
	header := binary.LittleEndian.AppendUint32(nil, uint32(len(body)))
	header[3] = number
	return append(header, body...)
}

func mysqlCommand(command byte, rest string) []byte {
	return mysqlPacket(0, string([]byte{command})+rest)
}
