package wire

import (
	"strings"
	"unicode"
)

// Role says what a request means for the data and for its transaction.
type Role int

// Package proxy documents the roles.
const (
	Statement Role = iota
	Read
	Begin
	Commit
	Rollback
	Prepare
)

func (r Role) String() string {
	return [...]string{"statement", "read", "begin", "commit", "rollback", "prepare"}[r]
}

// Batch is the requests that a Conversation has read last, and that the server has not got yet.
type Batch struct {
	Bytes         []byte
	Last          int   // where the last request begins in Bytes
	SQL           []SQL // what the requests execute; if Prepares is set, what they prepare
	Prepares      bool  // the requests only prepare statements
	InTransaction bool  // a transaction was open before the requests
}

// SQL is the text that one message of a client executes or prepares.
type SQL struct {
	Text string
	size int      // of the message
	sent progress // up to the end of the message
}

// OnlyBegins reports whether the batch does nothing but begin an SQL transaction, in a way that cannot fail.
func (p Protocol) OnlyBegins(b Batch) bool {
	if len(b.SQL) != 1 {
		return false
	}
	if word := p.FirstWord(b.SQL[0].Text); word != "BEGIN" && word != "START" {
		return false
	}
	operations := p.operations(b)
	if len(operations) != 1 {
		return false
	}
	return operations[0].begins && operations[0].alwaysSucceeds()
}

// operation is one SQL statement or Redis command.
type operation struct {
	text    string // without values
	role    Role
	unlocks bool // it releases an advisory lock
	begins  bool // it begins a transaction, with or without a snapshot
	chains  bool // it ends a transaction and begins the next one
	nests   bool // it may hold or call other statements, so its end or the number of its results is unknown
	start   int  // where it begins in its SQL
}

// Describe returns the batch on one line, without its values. A batch of mixed roles is a Statement.
func (p Protocol) Describe(b Batch) (text string, role Role) {
	var texts []string
	for i, o := range p.operations(b) {
		texts = append(texts, o.text)
		if i == 0 {
			role = o.role
		} else if o.role != role {
			role = Statement
		}
	}
	if b.Prepares {
		role = Prepare
	}
	return oneLine(strings.Join(texts, "; ")), role
}

func (p Protocol) operations(b Batch) (operations []operation) {
	switch p {
	case Redis:
		for _, c := range redisCommands(b.Bytes) {
			if c.executes {
				operations = append(operations, operation{text: c.text(), role: c.role()})
			}
		}
	case Postgres, MySQL:
		for _, sql := range b.SQL {
			operations = append(operations, p.sqlOperations(sql.Text)...)
		}
	}
	return operations
}

// oneLine replaces line ends, control characters and invalid UTF-8.
func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
}
