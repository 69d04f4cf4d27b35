package wire

// The server itself has to raise an injected error. After a forged one its transaction would live on, and a COMMIT
// would succeed where a real error makes it fail.

const (
	injected         = "injected by effectonce"
	injectedError    = injected + ": disk full"
	injectedConflict = injected + ": conflict with another transaction"
)

// Failure is what the server gets in place of a batch.
type Failure struct {
	Bytes    []byte // nil: the batch cannot fail so
	Executes bool   // other statements of the batch run, and may be kept
}

// place is an SQL statement at which a real server can fail.
type place struct {
	operation
	message     SQL
	index       int  // among the statements of its message
	followsWork bool // the batch has more than a BEGIN before it
}

// places leaves out what always works: beginning a transaction, and giving up a transaction or a lock. In an aborted
// transaction the server has its own error for each statement.
func (p Protocol) places(b Batch, aborted bool) (all []place) {
	open := b.InTransaction // a COMMIT may have something to commit
	worked := false
	for _, message := range b.SQL {
		for i, o := range p.sqlOperations(message.Text) {
			idleCommit := o.role == Commit && (b.Prepares || !open)
			if !o.begins && o.role != Rollback && !o.unlocks && !idleCommit && !aborted {
				all = append(all, place{operation: o, message: message, index: i, followsWork: worked})
			}
			if b.Prepares {
				break
			}
			open = o.role != Commit || o.chains
			worked = worked || !o.begins
			aborted = aborted && o.role != Rollback && o.role != Commit
			if o.nests {
				break
			}
		}
	}
	return all
}

func (p Protocol) namesOf(places []place) (names []string) {
	for _, at := range places {
		names = append(names, p.FirstWord(at.text))
	}
	return names
}

// choose returns the n-th place, or the first one for 0. Only work on data meets a conflict.
func choose(places []place, b Batch, n int, conflict bool) (place, bool) {
	if n == 0 {
		n = 1
	}
	if n < 1 || n > len(places) || conflict && b.Prepares {
		return place{}, false
	}
	return places[n-1], true
}

// progress counts what a client has sent. A batch and the owed answers both end with the last message, so the
// difference of two counts finds an earlier message in them.
type progress struct {
	bytes   int
	answers int // that the messages ask for
}

// split cuts a batch before and after one of its messages.
func (now progress) split(b Batch, m SQL) (before, message, after []byte) {
	end := len(b.Bytes) - (now.bytes - m.sent.bytes)
	start := end - m.size
	return b.Bytes[:start], b.Bytes[start:end], b.Bytes[end:]
}

// answerTo returns the index of the answer to a message among the owed ones. It is negative if the server skips the
// message.
func (now progress) answerTo(m SQL, owed int) int { return owed - 1 - (now.answers - m.sent.answers) }

func (*unknownConversation) Failable(Batch) []string { return nil }

func (*unknownConversation) Fail(Batch, int, bool) Failure { return Failure{} }
