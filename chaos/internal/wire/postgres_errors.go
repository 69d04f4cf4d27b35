package wire

import (
	"bytes"
	"fmt"
	"slices"
)

// forProxy marks an expected answer that the client does not get.
const forProxy = 0x80

func (c *postgresConversation) Failable(b Batch) []string { return Postgres.namesOf(c.places(b)) }

func (c *postgresConversation) places(b Batch) []place {
	b.InTransaction = b.InTransaction || c.stale
	aborted := c.transaction == 'E' && !c.stale
	return slices.DeleteFunc(Postgres.places(b, aborted), func(at place) bool {
		_, message, _ := c.sent.split(b, at.message)
		idleSync := message[0] == 'S' && !c.syncCommits
		return idleSync || c.sent.answerTo(at.message, len(c.expected)) < 0
	})
}

// Fail puts a statement that raises the error before the chosen one. The server then skips the rest of the Query, or
// all messages up to the next Sync.
func (c *postgresConversation) Fail(b Batch, n int, conflict bool) Failure {
	at, ok := choose(c.places(b), b, n, conflict)
	if !ok {
		return Failure{}
	}
	before, message, after := c.sent.split(b, at.message)
	var failing, answers []byte
	if message[0] == 'Q' || message[0] == 'F' {
		failing, answers = failingQuery(at, conflict)
	} else {
		failing, answers = failingPortal(at, conflict)
		failing = append(failing, message...)
	}
	own := c.sent.answerTo(at.message, len(c.expected))
	last := c.sent.answerTo(b.SQL[len(b.SQL)-1], len(c.expected))
	resumes := !b.Prepares && slices.Contains(c.expected[own:last], 'Z')
	c.expected = slices.Insert(c.expected, own, answers...)
	return Failure{Bytes: slices.Concat(before, failing, after), Executes: at.followsWork || resumes}
}

func raise(conflict bool) string {
	const format = "DO $$BEGIN RAISE '%s' USING ERRCODE = '%s'; END$$"
	if conflict {
		return fmt.Sprintf(format, injectedConflict, "40001")
	}
	return fmt.Sprintf(format, injectedError, "53100")
}

// failingQuery returns a simple query, and the answers that are expected before its error.
func failingQuery(at place, conflict bool) (message, answers []byte) {
	sql := at.message.Text[:at.start]
	answers = bytes.Repeat([]byte{'E'}, at.index)
	if at.role == Commit {
		sql += "ROLLBACK; "
		answers = append(answers, 'E'|forProxy)
	}
	return PostgresMessage('Q', sql+raise(conflict)+"\x00"), answers
}

// failingPortal is failingQuery for the extended protocol. It uses a name, because the client may need its unnamed
// statement again. The Close comes before the Execute, because the server would skip it after the error.
func failingPortal(at place, conflict bool) (messages, answers []byte) {
	const name, none = injected + "\x00", "\x00\x00"
	send := func(kind byte, body string) {
		messages = append(messages, PostgresMessage(kind, body)...)
		answers = append(answers, kind|forProxy)
	}
	execute := func(sql string) {
		send('C', "P"+name) // a failed portal lives until its transaction ends
		send('P', name+sql+"\x00"+none)
		send('B', name+name+none+none+none)
		send('C', "S"+name)
		send('E', name+none+none)
	}
	if at.role == Commit {
		execute("ROLLBACK")
	}
	execute(raise(conflict))
	return messages, answers
}
