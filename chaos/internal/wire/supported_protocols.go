// Package wire finds where a request and its reply end in the bytes between a client and its server. It reads RESP
// (Redis), the Postgres protocol and the MySQL protocol. Any other protocol is an unknown one: there a request is
// everything that the client sends between two messages of the server.
//
// To add a protocol, write a [Conversation] for it, name it in [Protocol.NewConversation], and teach
// [Detect] its first bytes, or [DetectGreeting] if the server speaks first.
package wire

import (
	"encoding/binary"
	"errors"
)

// Protocol names a way to find requests.
type Protocol string

const (
	// AutoDetect takes the protocol from the first bytes of each connection.
	AutoDetect Protocol = ""
	// Redis is RESP 2 and 3: a request is one command.
	Redis Protocol = "redis"
	// Postgres is version 3 of the frontend/backend protocol: a request ends with a Query, a Sync or a Flush.
	Postgres Protocol = "postgres"
	// MySQL is version 10 of the client/server protocol, which MariaDB speaks, too: a request is one command.
	MySQL Protocol = "mysql"
	// UnknownProtocol is every other protocol: a request is everything that the client sends between two messages of
	// the server. A handshake and a goodbye count as requests, too. Half a request may be enough for the server to
	// execute something.
	UnknownProtocol Protocol = "unknown protocol"
)

// NewConversation returns the reader for one new connection.
func (p Protocol) NewConversation() Conversation {
	switch p {
	case Redis:
		return &redisConversation{}
	case Postgres:
		return newPostgresConversation()
	case MySQL:
		return newMySQLConversation()
	}
	return &unknownConversation{}
}

// Conversation reads both directions of one connection. It stores positions instead of bytes, and it finds the same
// requests however the bytes are cut into pieces. In a MySQL handshake it edits the given bytes, to clear the
// capabilities that it cannot read.
//
// An error means that the conversation cannot be followed any further: the bytes are invalid, or the protocol is about
// to change its rules. Stop using the Conversation after an error.
type Conversation interface {
	// ReadRequest reads bytes of the client, at most up to the end of the current request. It returns the number of
	// bytes that it read, and what is known about that request so far.
	ReadRequest(b []byte) (n int, r Request, err error)
	// ReadReply reads bytes of the server, at most up to the end of the current message. It returns the number of
	// bytes that it read, and whether that message is complete.
	ReadReply(b []byte) (n int, end bool, err error)
	// Status says where both sides are now.
	Status() Status
	// Summary describes the answers since the server last owed nothing, and reports whether one of them is an error.
	Summary() (text string, failed bool)
	// Failable names the statements of a complete batch at which a real server can fail.
	Failable(b Batch) []string
	// Fail returns what to send in place of a complete batch, so that the server raises that kind of error
	// at the n-th of Failable. For 0 that is the first SQL statement, or each Redis command. The conversation then
	// expects the answers to the replacement.
	Fail(b Batch, n int, raised Error) Failure
}

// Request is what a Conversation knows about the current request.
type Request struct {
	Complete bool // its last byte was read
	// ExecutesAfter is the number of its bytes that make the server execute the first command in it. 0: the request
	// executes nothing.
	ExecutesAfter int
	Name          string // of that first command, without arguments
	Commands      int    // how many commands in it are executed
	// Executes and Prepares hold its SQL.
	Executes, Prepares []SQL
	// Refusal is sent to the client instead of passing the request to the server. 0: pass it on.
	Refusal     byte
	Unencrypted bool // the client begins to speak without encryption
}

// Status is where both sides of a Conversation are.
type Status struct {
	InRequest bool // a request has begun and is incomplete
	Answered  bool // no request has begun, and the server has answered all earlier ones
	WantsRest bool // the last message of the server asks for the rest of a request, as a COPY does
	// Answer is the last notable answer since the server owed nothing, such as "COMMIT" or "error 23505". It holds
	// no data.
	Answer        string
	Database      int    // that a Redis client has asked for last
	Backend       uint32 // the process number that a Postgres server announced; 0: unknown
	Session       uint32 // Backend, or the connection id of MySQL
	TimeZone      string // of the session, as Postgres has reported it or a MySQL client has set it; empty: unknown
	InTransaction bool
	Message       Message // the server's last complete one
	Replacement   string  // what the client gets in place of that message; empty: the message itself
	HidesTLS      bool    // a MySQL server has offered TLS, and the client has not logged in without it
	Raised        bool    // an error of Fail is among the answers since the server owed nothing
}

// Message says for whom a message of the server is.
type Message int

const (
	ForClient Message = iota
	ForProxy          // it answers a command that Fail added, or is a notice of log_lock_waits
	LockWait          // the notice of log_lock_waits that the statement waits
)

// tlsHandshake is the first byte of a client that begins with TLS.
const tlsHandshake = 0x16

// ErrTLS explains the fix, because requests cannot be found in encrypted bytes.
var ErrTLS = errors.New("the client uses TLS, which hides its requests: connect without TLS (redis:// instead of rediss://, sslmode=disable, no sslnegotiation=direct, tls=false)")

// Detect returns the protocol of a connection from the first bytes that its client sent. The result is
// AutoDetect if Detect needs more bytes.
func Detect(b []byte) (Protocol, error) {
	switch {
	case len(b) == 0:
		return AutoDetect, nil
	case b[0] == tlsHandshake:
		return AutoDetect, ErrTLS
	case b[0] == '*':
		return Redis, nil
	case b[0] != 0:
		return UnknownProtocol, nil
	case len(b) < 8:
		return AutoDetect, nil
	}
	size, code := binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])
	if size >= 8 && size <= maxStartup && isStartupCode(code) {
		return Postgres, nil
	}
	return UnknownProtocol, nil
}

// DetectGreeting returns the protocol of a connection on which the server spoke first. The result is AutoDetect if
// DetectGreeting needs more bytes.
func DetectGreeting(b []byte) Protocol {
	switch {
	case len(b) <= len(mysqlMessage{}.header):
		return AutoDetect
	case b[3] == 0 && packetLength(b) < maxBody && (b[4] == mysqlVersion || b[4] == mysqlError):
		return MySQL
	}
	return UnknownProtocol
}

// unknownConversation follows an unknown protocol.
type unknownConversation struct{ waiting bool }

func (c *unknownConversation) ReadRequest(b []byte) (int, Request, error) {
	c.waiting = true
	return len(b), Request{Complete: true, ExecutesAfter: len(b), Name: "request", Commands: 1}, nil
}

func (c *unknownConversation) ReadReply(b []byte) (int, bool, error) {
	c.waiting = false
	return len(b), false, nil
}

func (c *unknownConversation) Status() Status { return Status{Answered: !c.waiting} }
