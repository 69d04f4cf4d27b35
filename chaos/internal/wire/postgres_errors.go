package wire

import (
	"bytes"
	"fmt"
	"slices"
)

// forProxy marks an expected answer that the client does not get.
const forProxy = 0x80

func (c *postgresConversation) Failable(b Batch) []string { return Postgres.namesOf(c.failPoints(b)) }

func (c *postgresConversation) failPoints(b Batch) []failPoint {
	if c.stale { // a statement has run since the server last reported its transaction, so one may be open
		b.InTransaction = true
	}
	aborted := c.transaction == 'E' && !c.stale
	return slices.DeleteFunc(Postgres.failPoints(b, aborted), func(point failPoint) bool {
		_, message, _ := c.sent.split(b, point.message)
		idleSync := message[0] == 'S' && !c.syncCommits
		return idleSync || c.sent.answerTo(point.message, len(c.expected)) < 0
	})
}

// Fail puts a statement that raises the error before the chosen one. The server then skips the rest of the Query, or
// all messages up to the next Sync.
func (c *postgresConversation) Fail(b Batch, n int, raised Error) Failure {
	point, ok := chooseFailPoint(c.failPoints(b), b, n, raised == Conflict)
	if !ok {
		return Failure{}
	}
	before, message, after := c.sent.split(b, point.message)
	var failing, answers []byte
	if message[0] == 'Q' || message[0] == 'F' { // Query or FunctionCall
		failing, answers = failingQuery(point, raised)
	} else {
		failing, answers = failingPortal(point, raised)
		failing = append(failing, message...)
	}
	answerIndex := c.sent.answerTo(point.message, len(c.expected))
	lastIndex := c.sent.answerTo(b.SQL[len(b.SQL)-1], len(c.expected))
	laterRequestsRun := !b.Prepares && slices.Contains(c.expected[answerIndex:lastIndex], 'Z')
	c.expected = slices.Insert(c.expected, answerIndex, answers...)
	return Failure{Bytes: slices.Concat(before, failing, after), Executes: point.followsWork || laterRequestsRun}
}

// raiseSQL returns a statement that raises the injected error.
func raiseSQL(raised Error) string {
	const serializationFailure, diskFull, queryCanceled = "40001", "53100", "57014"
	const format = "DO $$BEGIN RAISE '%s' USING ERRCODE = '%s'; END$$"
	switch raised {
	case Conflict:
		return fmt.Sprintf(format, injectedConflict, serializationFailure)
	case Timeout:
		return fmt.Sprintf(format, injectedTimeout, queryCanceled)
	}
	return fmt.Sprintf(format, injectedError, diskFull)
}

// failingQuery returns a simple query, and the answers that are expected before its error.
func failingQuery(point failPoint, raised Error) (message, answers []byte) {
	sql := point.message.Text[:point.start]
	answers = bytes.Repeat([]byte{'E'}, point.index)
	if point.role == Commit {
		sql += "ROLLBACK; "
		answers = append(answers, 'E'|forProxy)
	}
	return PostgresMessage('Q', sql+raiseSQL(raised)+"\x00"), answers
}

// failingPortal is failingQuery for the extended protocol. It uses a name, because the client may need its unnamed
// statement again. The Close comes before the Execute, because the server would skip it after the error.
func failingPortal(point failPoint, raised Error) (messages, answers []byte) {
	const name = injected + "\x00"
	const zero16 = "\x00\x00" // a 16-bit count
	send := func(kind byte, body string) {
		messages = append(messages, PostgresMessage(kind, body)...)
		answers = append(answers, kind|forProxy)
	}
	execute := func(sql string) {
		send('C', "P"+name)                       // Close the portal, because a failed one lives until its transaction ends
		send('P', name+sql+"\x00"+zero16)         // Parse, without parameter types
		send('B', name+name+zero16+zero16+zero16) // Bind, without parameters and formats
		send('C', "S"+name)                       // Close the statement
		send('E', name+zero16+zero16)             // Execute, without a row limit
	}
	if point.role == Commit {
		execute("ROLLBACK")
	}
	execute(raiseSQL(raised))
	return messages, answers
}
