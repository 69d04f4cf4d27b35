package wire

import (
	"fmt"
	"slices"
)

func (c *mysqlConversation) Failable(b Batch) []string { return MySQL.namesOf(c.failPoints(b)) }

// failPoints leaves out a command of several packets, because its answer has other sequence numbers.
func (c *mysqlConversation) failPoints(b Batch) []failPoint {
	return slices.DeleteFunc(MySQL.failPoints(b, false), func(point failPoint) bool {
		const room = 1 << 10 // for the statements that Fail adds
		if point.message.size+room >= maxPacket || c.sent.answerTo(point.message, len(c.expected)) < 0 {
			return true
		}
		_, message, _ := c.sent.split(b, point.message)
		commandsWithSQL := []byte{mysqlQuery, mysqlPrepare, mysqlExecute, mariaDBBulkExecute}
		return !slices.Contains(commandsWithSQL, message[mysqlHeader])
	})
}

// Fail replaces the chosen statement and the rest of its query. Later commands run.
func (c *mysqlConversation) Fail(b Batch, n int, raised Error) Failure {
	conflict := raised == Conflict
	point, ok := chooseFailPoint(c.failPoints(b), b, n, conflict)
	if !ok {
		return Failure{}
	}
	before, message, after := c.sent.split(b, point.message)
	var failing []byte
	var answers []mysqlPending
	send := func(command byte, rest string, hidden int) {
		failing = append(failing, mysqlCommand(command, rest)...)
		answers = append(answers, mysqlPending{kind: resultAnswer, hidden: hidden})
	}
	if message[mysqlHeader] == mysqlExecute {
		send(mysqlResetStatement, statementID(message[mysqlHeader+1:]), 1) // drops its long data
	}
	earlier := point.message.Text[:point.start]
	switch {
	case !conflict && point.role != Commit: // only a deadlock or a failed COMMIT rolls the transaction back
		send(mysqlQuery, earlier+signalSQL(conflict), 0)
	case point.index == 0: // the session may allow only one statement in a query
		send(mysqlQuery, "ROLLBACK", 1)
		send(mysqlQuery, signalSQL(conflict), 0)
	default:
		send(mysqlQuery, earlier+"ROLLBACK; "+signalSQL(conflict), point.index+1)
	}
	answerIndex := c.sent.answerTo(point.message, len(c.expected))
	c.expected = slices.Replace(c.expected, answerIndex, answerIndex+1, answers...)
	laterCommandsRun := !b.Prepares && point.message.sent != b.SQL[len(b.SQL)-1].sent
	return Failure{Bytes: slices.Concat(before, failing, after), Executes: point.followsWork || laterCommandsRun}
}

// signalSQL returns a statement that raises the injected error.
func signalSQL(conflict bool) string {
	const errDiskFull, errLockDeadlock = 1021, 1213
	const format = "SIGNAL SQLSTATE '%s' SET MYSQL_ERRNO = %d, MESSAGE_TEXT = '%s'"
	if conflict {
		return fmt.Sprintf(format, "40001", errLockDeadlock, injectedConflict)
	}
	return fmt.Sprintf(format, "HY000", errDiskFull, injectedError)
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
