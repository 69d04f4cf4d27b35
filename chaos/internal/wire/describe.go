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
	Last          int      // where the last request begins in Bytes
	SQL           []string // what the requests execute, or else what they prepare
	Prepares      bool     // they execute nothing
	InTransaction bool     // before them
}

// operation is one SQL statement or Redis command.
type operation struct {
	text    string // without values
	role    Role
	unlocks bool // it releases an advisory lock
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

func (p Protocol) operations(b Batch) (all []operation) {
	switch p {
	case Redis:
		for _, c := range redisCommands(b.Bytes) {
			if c.executes {
				all = append(all, operation{text: c.text(), role: c.role()})
			}
		}
	case Postgres, MySQL:
		for _, sql := range b.SQL {
			all = append(all, p.sqlOperations(sql)...)
		}
	}
	return all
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
