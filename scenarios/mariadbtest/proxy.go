package mariadbtest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"

	"github.com/go-sql-driver/mysql"

	"github.com/effectonce/effectonce/chaos/shortage"
)

// packet is a packet of the protocol: three bytes of length, a sequence number, and the payload.
type packet []byte

const (
	headerSize = 4
	sequenceAt = 3 // the index of the sequence number
	maxPayload = 1<<24 - 1

	// The first byte of the payload says what a packet is.
	commandQuery = 3
	okPacket     = 0x00
	fileRequest  = 0xfb
	eof          = 0xfe
	errPacket    = 0xff

	progressReport = 0xffff // in place of the number in an error packet

	moreResults = 1 << 3 // in the status of an OK or EOF packet
	// The proxy hides these capabilities of the server: compression, TLS, results without EOF or columns, and attributes of a query.
	hiddenCapabilities = 1<<5 | 1<<11 | 1<<24 | 1<<25 | 1<<26 | 1<<27
)

func (p packet) is(kind byte) bool { return len(p) > headerSize && p[headerSize] == kind }

// isEOF also checks the length, because a row that begins with a very long value has the same first byte.
func (p packet) isEOF() bool { return p.is(eof) && len(p) < headerSize+9 }

func (p packet) isWholeQuery() bool {
	return p.is(commandQuery) && p[sequenceAt] == 0 && len(p) < maxPayload
}

func (p packet) statusAt() int {
	if p.isEOF() {
		return headerSize + 3 // after the first byte and the number of warnings
	}
	at := headerSize + 1
	for range 2 { // the number of rows and the last id
		at += integerSize(p[at])
	}
	return at
}

func integerSize(first byte) int {
	switch first {
	case 0xfc:
		return 1 + 2
	case 0xfd:
		return 1 + 3
	case 0xfe:
		return 1 + 8
	}
	return 1
}

func queryPacket(text string) packet {
	header := binary.LittleEndian.AppendUint32(nil, uint32(len(text)+1)) // its last byte is the sequence number 0
	return slices.Concat(header, []byte{commandQuery}, []byte(text))
}

func readPackets(ctx context.Context, conn net.Conn) <-chan packet {
	packets := make(chan packet)
	go func() {
		defer close(packets)
		r := bufio.NewReader(conn)
		for {
			header, err := r.Peek(headerSize)
			if err != nil {
				return
			}
			payloadSize := binary.LittleEndian.Uint32(header) & maxPayload
			p := make(packet, headerSize+payloadSize)
			if _, err := io.ReadFull(r, p); err != nil {
				return
			}
			select {
			case packets <- p:
			case <-ctx.Done():
				return
			}
		}
	}()
	return packets
}

type connection struct {
	client, server         net.Conn
	fromClient, fromServer <-chan packet
	sequence               byte // of the last packet of the client's present query
}

// relay forwards all packets, except queries, for which it calls onQuery. It ends after any error, which the client then reports.
func relay(ctx context.Context, client net.Conn, addr string, onQuery func(*connection, string) error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = client.Close() })
	server, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		shortage.Note(err)
		return
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	c := &connection{client: client, server: server, fromClient: readPackets(ctx, client), fromServer: readPackets(ctx, server)}
	_, err = client.Write(hideCapabilities(<-c.fromServer))
	for isOpen := true; isOpen && err == nil; {
		var p packet
		select {
		case p, isOpen = <-c.fromServer:
			_, err = client.Write(p)
		case p, isOpen = <-c.fromClient:
			if p.isWholeQuery() {
				c.sequence = 0
				err = onQuery(c, string(p[headerSize+1:]))
			} else {
				_, err = server.Write(p)
			}
		}
	}
}

func hideCapabilities(greeting packet) packet {
	const protocolVersion = 10
	if !greeting.is(protocolVersion) {
		return greeting
	}
	// The two low bytes of the capabilities follow the server's version, the connection's id and the salt. The character set and
	// the status lie between them and the two high bytes.
	low := headerSize + bytes.IndexByte(greeting[headerSize:], 0) + 14
	high := low + 5
	for i, at := range []int{low, low + 1, high, high + 1} {
		if at < len(greeting) {
			greeting[at] &^= byte(uint32(hiddenCapabilities) >> (8 * i))
		}
	}
	return greeting
}

func (c *connection) forward(query string) error {
	_, err := c.server.Write(queryPacket(query))
	return err
}

type reply struct {
	packets []packet
	err     error // the server's
}

func (c *connection) ask(statement string) (r reply, err error) {
	if err := c.forward(statement); err != nil {
		return r, err
	}
	eofsLeft := 0 // of the result set at hand: one after its columns, one after its rows
	for p := range c.fromServer {
		switch {
		case p.is(errPacket) && len(p) >= headerSize+3:
			number := binary.LittleEndian.Uint16(p[headerSize+1:])
			if number == progressReport {
				continue
			}
			r.packets = append(r.packets, p)
			r.err = &mysql.MySQLError{Number: number, Message: string(p[headerSize+3:])}
			return r, nil
		case eofsLeft == 0 && p.is(fileRequest):
			if err := c.sendFile(r, p); err != nil {
				return r, err
			}
			r = reply{}
			continue
		case eofsLeft == 0 && !p.is(okPacket):
			eofsLeft = 2
		case eofsLeft > 0 && p.isEOF():
			eofsLeft--
		}
		r.packets = append(r.packets, p)
		if eofsLeft == 0 && p[p.statusAt()]&moreResults == 0 {
			return r, nil
		}
	}
	return r, io.ErrUnexpectedEOF
}

// sendFile serves LOAD DATA LOCAL. An empty packet ends the file.
func (c *connection) sendFile(before reply, request packet) error {
	sequence := request[sequenceAt]
	if err := c.answer(reply{packets: append(before.packets, request)}, false); err != nil {
		return err
	}
	for p := range c.fromClient {
		// The client and the server count packets differently, because the server gets the statements one by one.
		c.sequence = p[sequenceAt]
		sequence++
		p[sequenceAt] = sequence
		if _, err := c.server.Write(p); err != nil || len(p) == headerSize {
			return err
		}
	}
	return io.ErrUnexpectedEOF
}

func (c *connection) answer(r reply, moreFollow bool) error {
	last := r.packets[len(r.packets)-1]
	if moreFollow && r.err == nil {
		last[last.statusAt()] |= moreResults
	}
	for _, p := range r.packets {
		c.sequence++
		p[sequenceAt] = c.sequence
	}
	_, err := c.client.Write(slices.Concat(r.packets...))
	return err
}
