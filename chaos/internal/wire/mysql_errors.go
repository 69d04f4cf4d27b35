package wire

import (
	"fmt"
	"slices"
)

func (c *mysqlConversation) Failable(b Batch) []string { return MySQL.namesOf(c.places(b)) }

// places leaves out a command of several packets, because its answer has other sequence numbers.
func (c *mysqlConversation) places(b Batch) []place {
	return slices.DeleteFunc(MySQL.places(b, false), func(at place) bool {
		const room = 1 << 10 // for the statements that Fail adds
		if at.message.size+room >= maxPacket || c.sent.answerTo(at.message, len(c.expected)) < 0 {
			return true
		}
		_, message, _ := c.sent.split(b, at.message)
		withSQL := []byte{mysqlQuery, mysqlPrepare, mysqlExecute, mariaDBBulkExecute}
		return !slices.Contains(withSQL, message[mysqlHeader])
	})
}

// Fail replaces the chosen statement and the rest of its query. Later commands run.
func (c *mysqlConversation) Fail(b Batch, n int, conflict bool) Failure {
	at, ok := choose(c.places(b), b, n, conflict)
	if !ok {
		return Failure{}
	}
	before, message, after := c.sent.split(b, at.message)
	var failing []byte
	var answers []mysqlPending
	send := func(command byte, rest string, hidden int) {
		failing = append(failing, mysqlCommand(command, rest)...)
		answers = append(answers, mysqlPending{kind: resultAnswer, hidden: hidden})
	}
	if message[mysqlHeader] == mysqlExecute {
		send(mysqlResetStatement, statementID(message[mysqlHeader+1:]), 1) // drops its long data
	}
	earlier := at.message.Text[:at.start]
	switch {
	case !conflict && at.role != Commit:
		send(mysqlQuery, earlier+signal(conflict), 0)
	case at.index == 0: // the session may allow only one statement in a query
		send(mysqlQuery, "ROLLBACK", 1)
		send(mysqlQuery, signal(conflict), 0)
	default:
		send(mysqlQuery, earlier+"ROLLBACK; "+signal(conflict), at.index+1)
	}
	own := c.sent.answerTo(at.message, len(c.expected))
	c.expected = slices.Replace(c.expected, own, own+1, answers...)
	resumes := !b.Prepares && at.message.sent != b.SQL[len(b.SQL)-1].sent
	return Failure{Bytes: slices.Concat(before, failing, after), Executes: at.followsWork || resumes}
}

func signal(conflict bool) string {
	const format = "SIGNAL SQLSTATE '%s' SET MYSQL_ERRNO = %d, MESSAGE_TEXT = '%s'"
	if conflict {
		return fmt.Sprintf(format, "40001", 1213, injectedConflict)
	}
	return fmt.Sprintf(format, "HY000", 1021, injectedError)
}

// endResult hides the result of a statement that Fail added. The error after it takes over its sequence number.
func (c *mysqlConversation) endResult() {
	if len(c.expected) == 0 || c.expected[0].hidden == 0 {
		return
	}
	pending := &c.expected[0]
	pending.results++
	switch {
	case pending.results == pending.hidden:
		c.summary.last = ForProxy
	case pending.results > pending.hidden:
		c.summary.replacement = string(mysqlPacket(c.server.number-1, string(c.server.body)))
	}
}
