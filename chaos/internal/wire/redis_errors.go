package wire

import "strings"

// No command makes Redis raise a transient error for one client. So the server gets a command that it rejects at the
// same stage, and the client gets the text of the transient error.
const (
	// rejectedCommand lacks its argument. It fails at once inside MULTI, too, and makes EXEC abort. On miniredis an
	// unknown command would let EXEC succeed.
	rejectedCommand = "*1\r\n$4\r\nECHO\r\n"

	redisFull = "OOM command not allowed when used memory > 'maxmemory'."
	redisBusy = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	// redisAborts precedes the error with which the server refuses an EXEC.
	redisAborts = "EXECABORT Transaction discarded because of: "
)

// redisEdit says what the client gets of one answer. The zero value passes it on.
type redisEdit struct {
	hidden  bool
	refusal string // the error in its place
}

func (c *redisConversation) Failable(b Batch) (names []string) {
	inMulti := b.InTransaction
	for _, command := range redisCommands(b.Bytes) {
		if command.canFail(inMulti) {
			names = append(names, command.name)
		}
		inMulti = command.inMultiAfter(inMulti)
	}
	return names
}

// Fail makes the server look full or busy from the n-th command to the end of the batch. For 0 it is both.
func (c *redisConversation) Fail(b Batch, n int, raised Error) Failure {
	failable := len(c.Failable(b))
	if raised == Conflict || failable == 0 {
		return Failure{}
	}
	if n < 0 || n > failable {
		return Failure{}
	}
	f := redisFailure{full: n == 0, busy: n == 0, inMulti: b.InTransaction}
	seen := 0
	commands := redisCommands(b.Bytes)
	for i, command := range commands {
		if command.canFail(f.inMulti) {
			seen++
			if seen == n {
				f.startFailing(commands[i:])
			}
		}
		f.add(command)
	}
	c.unanswered += f.addedCommands
	c.edits = f.edits
	c.editsAfter = c.unanswered - len(f.edits)
	return f.Failure
}

// redisFailure builds the replacement of a batch, command by command.
type redisFailure struct {
	Failure
	edits         []redisEdit // one for each answer
	addedCommands int         // how many more commands the server gets than the client has sent

	full, busy bool // how the server looks by now
	inMulti    bool
	// A command of the current transaction that needs memory was queued, or was refused.
	queued, refused bool
}

// startFailing decides how the server looks to the remaining commands: full if that fails the first of them and the
// answers to the others are known, and busy otherwise.
func (f *redisFailure) startFailing(remaining []redisCommand) {
	first := remaining[0]
	needsMemory := first.needsMemory() || (first.role() == Commit && f.queued)
	f.full = needsMemory && fullServersAgree(remaining, f.inMulti)
	f.busy = !f.full
}

// add appends the client's next command, or what the server gets in its place.
func (f *redisFailure) add(command redisCommand) {
	switch {
	case command.empty:
	case !command.canFail(f.inMulti):
		f.send(command.bytes, redisEdit{})
	case command.role() == Commit && (f.full || f.busy):
		f.send([]byte(rejectedCommand), redisEdit{hidden: true})
		f.send(command.bytes, abortedExec(f.full && f.queued, f.refused))
		f.addedCommands++
	case f.full && command.needsMemory():
		f.send([]byte(rejectedCommand), redisEdit{refusal: redisFull})
		f.refused = true
	case f.busy:
		f.send([]byte(rejectedCommand), redisEdit{refusal: redisBusy})
	default:
		f.send(command.bytes, redisEdit{})
		if !f.inMulti || command.role() == Commit {
			f.Executes = true
		}
		if command.needsMemory() {
			f.queued = true
		}
	}
	f.inMulti = command.inMultiAfter(f.inMulti)
	if !f.inMulti {
		f.queued = false
		f.refused = false
	}
}

func (f *redisFailure) send(command []byte, edit redisEdit) {
	f.Bytes = append(f.Bytes, command...)
	f.edits = append(f.edits, edit)
}

// abortedExec returns the edit for an EXEC that fails.
func abortedExec(lacksMemory, followsOOM bool) redisEdit {
	switch {
	case lacksMemory:
		return redisEdit{refusal: redisAborts + redisFull}
	case followsOOM:
		return redisEdit{} // the server's own text blames the previous errors
	}
	return redisEdit{refusal: redisAborts + redisBusy}
}

// fullServersAgree reports whether each full server gives the same answers to these commands. A script fails only if its
// first write needs memory, and only some versions queue a command that needs none.
func fullServersAgree(commands []redisCommand, inMulti bool) bool {
	for _, c := range commands {
		isScript := strings.HasPrefix(c.name, "EVAL") || strings.HasPrefix(c.name, "FCALL")
		isQueued := inMulti && c.inMultiAfter(inMulti)
		if isScript || (isQueued && !c.needsMemory()) {
			return false
		}
		inMulti = c.inMultiAfter(inMulti)
	}
	return true
}

// editAnswer applies the edit that Fail has planned for the answer that has just ended.
func (c *redisConversation) editAnswer() {
	if c.editsAfter > 0 {
		c.editsAfter--
		return
	}
	if len(c.edits) == 0 {
		return
	}
	edit := c.edits[0]
	c.edits = c.edits[1:]
	s := &c.replies.summary
	switch {
	case edit.hidden:
		s.raised = true
		s.last = ForProxy
	case edit.refusal != "":
		code, _, _ := strings.Cut(edit.refusal, " ")
		s.fail(code, injected)
		s.replacement = "-" + edit.refusal + " (" + injected + ")\r\n"
		c.replies.answer = "error " + safeName(code)
	}
}

// canFail is false for the commands that a full or busy server still accepts.
func (c redisCommand) canFail(inMulti bool) bool {
	switch c.name {
	case "MULTI", "DISCARD", "WATCH", "UNWATCH":
		return false
	case "EXEC":
		return inMulti
	}
	return c.executes
}

// inMultiAfter reports whether a transaction is open after the command.
func (c redisCommand) inMultiAfter(inMulti bool) bool {
	switch c.name {
	case "MULTI":
		return true
	case "EXEC", "DISCARD":
		return false
	}
	return inMulti
}

// needsMemory holds for the commands with the flag denyoom.
func (c redisCommand) needsMemory() bool {
	switch c.name {
	case "SET", "SETNX", "SETEX", "PSETEX", "MSET", "MSETNX", "GETSET", "APPEND", "SETRANGE", "COPY", "RESTORE", "SORT",
		"INCR", "INCRBY", "INCRBYFLOAT", "DECR", "DECRBY", "SETBIT", "BITFIELD", "BITOP", "PFADD", "PFMERGE",
		"HSET", "HSETNX", "HSETEX", "HMSET", "HINCRBY", "HINCRBYFLOAT", "XADD", "XSETID", "GEOADD", "GEOSEARCHSTORE",
		"LPUSH", "LPUSHX", "RPUSH", "RPUSHX", "LINSERT", "LSET", "LMOVE", "BLMOVE", "RPOPLPUSH", "BRPOPLPUSH",
		"SADD", "SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE",
		"ZADD", "ZINCRBY", "ZINTERSTORE", "ZUNIONSTORE", "ZDIFFSTORE", "ZRANGESTORE":
		return true
	}
	return false
}
