package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// The server itself has to raise an injected error. After a forged one its transaction would live on, and a COMMIT
// would succeed where a real error makes it fail.

const (
	injectedError    = "injected by effectonce: disk full"
	injectedConflict = "injected by effectonce: conflict with another transaction"
)

// failing returns the role of the first statement, which is the one that fails. It reports whether a real server can
// fail there: giving up a transaction or a lock always works, and only work on data meets a conflict.
func (p Protocol) failing(b Batch, conflict bool) (Role, bool) {
	var first operation
	if all := p.operations(b); len(all) > 0 {
		first = all[0]
	}
	if first.role == Rollback || first.unlocks {
		return first.role, false
	}
	if b.Prepares {
		return Prepare, !conflict
	}
	return first.role, !conflict || first.role != Begin
}

func (c *postgresConversation) Fail(b Batch, conflict bool) []byte {
	role, ok := Postgres.failing(b, conflict)
	oneRoundTrip := b.Last == 0 && c.alone && bytes.HasSuffix(c.expected, []byte("Z"))
	if !ok || !oneRoundTrip || c.transaction == 'E' {
		return nil
	}
	text, code := injectedError, "53100"
	if conflict {
		text, code = injectedConflict, "40001"
	}
	sql := fmt.Sprintf("DO $$BEGIN RAISE '%s' USING ERRCODE = '%s'; END$$", text, code)
	if role == Commit && b.InTransaction {
		sql, c.summary.hide = "ROLLBACK; "+sql, 1
	}
	c.expected = append(c.expected[:0], 'Z')
	return PostgresMessage('Q', sql+"\x00")
}

// PostgresMessage encodes a message.
func PostgresMessage(kind byte, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body)+4)), body...)
}

func (c *mysqlConversation) Fail(b Batch, conflict bool) []byte {
	role, ok := MySQL.failing(b, conflict)
	last := c.client.body
	if !ok || len(c.expected) != 1 || c.client.size >= maxPacket || len(last) == 0 ||
		!slices.Contains([]byte{mysqlQuery, mysqlPrepare, mysqlExecute}, last[0]) {
		return nil
	}
	commands := [][]byte{b.Bytes[:b.Last]} // these have no answer
	if last[0] == mysqlExecute {
		commands = append(commands, mysqlCommand(mysqlResetStatement, statementID(last[1:]))) // drops its long data
	}
	if conflict || role == Commit {
		commands = append(commands, mysqlCommand(mysqlQuery, "ROLLBACK"))
	}
	state, number, text := "HY000", 1021, injectedError
	if conflict {
		state, number, text = "40001", 1213, injectedConflict
	}
	c.summary.hide = len(commands) - 1
	c.expected = slices.Repeat([]mysqlPending{{kind: resultAnswer}}, len(commands))
	signal := fmt.Sprintf("SIGNAL SQLSTATE '%s' SET MYSQL_ERRNO = %d, MESSAGE_TEXT = '%s'", state, number, text)
	return append(slices.Concat(commands...), mysqlCommand(mysqlQuery, signal)...)
}

func mysqlCommand(command byte, rest string) []byte {
	return append(append(binary.LittleEndian.AppendUint32(nil, uint32(1+len(rest))), command), rest...)
}

// unknownCommand fails at once, even inside MULTI. There it also makes EXEC fail, as running out of memory does.
const unknownCommand = "injected-by-effectonce"

func (c *redisConversation) Fail(b Batch, conflict bool) (out []byte) {
	commands := redisCommands(b.Bytes)
	if conflict || len(commands) != c.unanswered {
		return nil
	}
	failing := fmt.Appendf(nil, "*1\r\n$%d\r\n%s\r\n", len(unknownCommand), unknownCommand)
	for i, command := range commands {
		switch role := command.role(); {
		case role == Commit && i == 0 && b.InTransaction:
			c.unanswered++
			c.replies.summary.hide = 1
			out = slices.Concat(failing, command.bytes)
		case command.executes && (role == Statement || role == Read):
			out = append(out, failing...)
		default:
			out = append(out, command.bytes...)
		}
	}
	if bytes.Equal(out, b.Bytes) {
		return nil
	}
	return out
}

func (*unknownConversation) Fail(Batch, bool) []byte { return nil }
