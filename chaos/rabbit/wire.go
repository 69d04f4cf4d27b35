package rabbit

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
)

// greeting begins each connection.
const greeting = "AMQP\x00\x00\x09\x01"

const (
	methodFrame = 1
	headerFrame = 2
	bodyFrame   = 3

	frameEnd = 0xce
	maxFrame = 16 << 20 // the server's default is 128 KiB
)

var errMalformed = errors.New("rabbit: not a frame of AMQP 0-9-1")

// method is a class and a method of AMQP 0-9-1.
type method uint32

const (
	heartbeat         method = 0 // stands for each frame that is no part of a method
	connectionOpen    method = 10<<16 | 40
	connectionClose   method = 10<<16 | 50
	connectionCloseOK method = 10<<16 | 51
	channelOpen       method = 20<<16 | 10
	channelClose      method = 20<<16 | 40
	channelCloseOK    method = 20<<16 | 41
	exchangeDeclare   method = 40<<16 | 10
	exchangeDelete    method = 40<<16 | 20
	exchangeBind      method = 40<<16 | 30
	exchangeUnbind    method = 40<<16 | 40
	queueDeclare      method = 50<<16 | 10
	queueDeclareOK    method = 50<<16 | 11
	queueBind         method = 50<<16 | 20
	queuePurge        method = 50<<16 | 30
	queueDelete       method = 50<<16 | 40
	queueUnbind       method = 50<<16 | 50
	basicConsume      method = 60<<16 | 20
	basicCancel       method = 60<<16 | 30
	basicCancelOK     method = 60<<16 | 31
	basicPublish      method = 60<<16 | 40
	basicReturn       method = 60<<16 | 50
	basicDeliver      method = 60<<16 | 60
	basicGet          method = 60<<16 | 70
	basicGetOK        method = 60<<16 | 71
	basicAck          method = 60<<16 | 80
	basicReject       method = 60<<16 | 90
	basicRecover      method = 60<<16 | 110
	basicNack         method = 60<<16 | 120
	confirmSelect     method = 85<<16 | 10
	txSelect          method = 90<<16 | 10
	txCommit          method = 90<<16 | 20
	txRollback        method = 90<<16 | 30
)

// layout has one letter for each argument that the proxy reads. The fields of [command] explain the letters.
func (m method) layout() string {
	switch m {
	case connectionOpen, basicCancelOK:
		return "t"
	case connectionClose, channelClose:
		return "ct"
	case exchangeDeclare:
		return "cetba"
	case exchangeDelete:
		return "ceb"
	case exchangeBind, exchangeUnbind:
		return "cdekba"
	case queueDeclare:
		return "cqba"
	case queueDeclareOK:
		return "q"
	case queueBind:
		return "cqekba"
	case queueUnbind:
		return "cqeka"
	case queuePurge, queueDelete, basicGet:
		return "cqb"
	case basicConsume:
		return "cqtb"
	case basicCancel:
		return "tb"
	case basicPublish:
		return "cekb"
	case basicReturn:
		return "ctek"
	case basicDeliver:
		return "tnbek"
	case basicGetOK:
		return "nbek"
	case basicAck, basicReject, basicNack:
		return "nb"
	}
	return ""
}

func (m method) hasContent() bool {
	switch m {
	case basicPublish, basicReturn, basicDeliver, basicGetOK:
		return true
	}
	return false
}

// command is a method with its content.
type command struct {
	channel uint16
	method  method

	code        uint16 // c: a reply code, or reserved
	text        string // t: a consumer tag, a reply text, an exchange type or a virtual host
	queue       string // q
	exchange    string // e
	destination string // d: an exchange
	key         string // k
	tag         uint64 // n: a delivery tag
	bits        byte   // b
	arguments   table  // a
	rest        []byte // the arguments that the proxy does not read; for a heartbeat, the whole frame

	properties *properties
	body       [][]byte // by frame
	missing    int64    // bytes of the body that are still to come
}

// isComplete reports whether all frames of the command have come.
func (c *command) isComplete() bool {
	if !c.method.hasContent() {
		return true
	}
	return c.properties != nil && c.missing <= 0
}

// stringArgument returns the field for a letter of [method.layout] that stands for a short string.
func (c *command) stringArgument(letter rune) *string {
	switch letter {
	case 'q':
		return &c.queue
	case 'e':
		return &c.exchange
	case 'd':
		return &c.destination
	case 'k':
		return &c.key
	}
	return &c.text
}

func (c *command) decode(d *decoder) {
	c.method = method(d.number(4))
	for _, letter := range c.method.layout() {
		switch letter {
		case 'c':
			c.code = uint16(d.number(2))
		case 'n':
			c.tag = d.number(8)
		case 'b':
			c.bits = byte(d.number(1))
		case 'a':
			c.arguments = d.table(true)
		default:
			*c.stringArgument(letter) = string(d.sized(1))
		}
	}
	c.rest = d.rest
}

func (c *command) encode() []byte {
	if c.method == heartbeat {
		return c.rest
	}
	b := binary.BigEndian.AppendUint32(nil, uint32(c.method))
	for _, letter := range c.method.layout() {
		switch letter {
		case 'c':
			b = binary.BigEndian.AppendUint16(b, c.code)
		case 'n':
			b = binary.BigEndian.AppendUint64(b, c.tag)
		case 'b':
			b = append(b, c.bits)
		case 'a':
			b = appendLong(b, c.arguments.encode(true))
		default:
			b = appendShort(b, *c.stringArgument(letter))
		}
	}
	frames := c.appendFrame(nil, methodFrame, append(b, c.rest...))
	if c.properties != nil {
		frames = c.appendFrame(frames, headerFrame, c.properties.encode())
	}
	for _, part := range c.body {
		frames = c.appendFrame(frames, bodyFrame, part)
	}
	return frames
}

func (c *command) appendFrame(to []byte, kind byte, payload []byte) []byte {
	to = append(to, kind)
	to = binary.BigEndian.AppendUint16(to, c.channel)
	to = appendLong(to, payload)
	return append(to, frameEnd)
}

// content returns everything in a message that can hold an id.
func (c *command) content() []byte {
	content := bytes.Join(c.body, nil)
	content = append(content, c.properties.encode()...)
	return append(content, c.key...)
}

// reader assembles commands from frames. The frames of different channels may alternate.
type reader struct {
	from  *bufio.Reader
	begun map[uint16]*command // the incomplete command of each channel
}

func newReader(from io.Reader) *reader {
	return &reader{from: bufio.NewReader(from), begun: map[uint16]*command{}}
}

func (r *reader) next() (*command, error) {
	for {
		kind, channel, payload, err := r.frame()
		if err != nil {
			return nil, err
		}
		c := r.begun[channel]
		d := &decoder{rest: payload}
		switch {
		case kind == methodFrame:
			c = &command{channel: channel}
			c.decode(d)
		case kind > bodyFrame: // a heartbeat, which passes unread
			c = &command{channel: channel}
			c.rest = c.appendFrame(nil, kind, payload)
			return c, nil
		case kind == headerFrame && c != nil && c.properties == nil:
			c.properties = d.properties()
			c.missing = int64(c.properties.size)
		case kind == bodyFrame && c != nil && c.properties != nil:
			c.body = append(c.body, payload)
			c.missing -= int64(len(payload))
		default:
			d.failed = true
		}
		if d.failed || c.method == heartbeat { // no method has the id 0
			return nil, errMalformed
		}
		if c.isComplete() {
			delete(r.begun, channel)
			return c, nil
		}
		r.begun[channel] = c
	}
}

func (r *reader) frame() (kind byte, channel uint16, payload []byte, err error) {
	var head [1 + 2 + 4]byte // the kind, the channel and the size
	if _, err := io.ReadFull(r.from, head[:]); err != nil {
		return 0, 0, nil, err
	}
	size := binary.BigEndian.Uint32(head[3:])
	if size > maxFrame {
		return 0, 0, nil, errMalformed
	}
	payload = make([]byte, size+1)
	_, err = io.ReadFull(r.from, payload)
	if err == nil && payload[size] != frameEnd {
		err = errMalformed
	}
	return head[0], binary.BigEndian.Uint16(head[1:]), payload[:size], err
}
