package wire

import "strings"

// The server itself has to raise an injected error. After a forged one its transaction would live on, and a COMMIT
// would succeed where a real error makes it fail.

const (
	injected         = "injected by effectonce"
	injectedError    = injected + ": disk full"
	injectedConflict = injected + ": conflict with another transaction"
	injectedTimeout  = injected + ": canceling statement due to statement timeout"
)

// Error is the kind of an injected error.
type Error int

// The kinds.
const (
	Transient Error = iota
	Conflict
	Timeout
)

// Failure is what the server gets in place of a batch.
type Failure struct {
	Bytes    []byte // nil: the batch cannot fail in this way
	Executes bool   // other statements of the batch run, and may be kept
}

// failPoint is an SQL statement at which a real server can fail.
type failPoint struct {
	operation
	message     SQL
	index       int  // among the statements of its message
	followsWork bool // the batch has more than a BEGIN before it
}

// failPoints lists the statements of a batch at which an error can be injected. aborted says whether the batch begins
// in an aborted transaction. That transaction's statements are left out, because the server has its own error for them.
func (p Protocol) failPoints(b Batch, aborted bool) (points []failPoint) {
	open := b.InTransaction // a COMMIT may have something to commit
	worked := false
	for _, message := range b.SQL {
		for i, o := range p.sqlOperations(message.Text) {
			idleCommit := o.role == Commit && (b.Prepares || !open)
			if !o.alwaysSucceeds() && !idleCommit && !aborted {
				points = append(points, failPoint{operation: o, message: message, index: i, followsWork: worked})
			}
			if b.Prepares {
				break
			}
			open = o.role != Commit || o.chains
			if !o.begins {
				worked = true
			}
			if o.role == Rollback || o.role == Commit {
				aborted = false
			}
			if o.nests {
				break
			}
		}
	}
	return points
}

// alwaysSucceeds reports whether the operation begins a transaction, or gives up a transaction or a lock.
func (o operation) alwaysSucceeds() bool {
	if o.begins { // a BEGIN of SQLite can take the file's lock
		mode := strings.ToUpper(o.text)
		return !strings.Contains(mode, "IMMEDIATE") && !strings.Contains(mode, "EXCLUSIVE")
	}
	return o.role == Rollback || o.unlocks
}

func (p Protocol) namesOf(points []failPoint) (names []string) {
	for _, point := range points {
		names = append(names, p.FirstWord(point.text))
	}
	return names
}

// chooseFailPoint returns the n-th point, or the first one for 0.
func chooseFailPoint(points []failPoint, b Batch, n int, conflict bool) (failPoint, bool) {
	if conflict && b.Prepares { // only work on data can meet a conflict
		return failPoint{}, false
	}
	if n == 0 {
		n = 1
	}
	if n < 1 || n > len(points) {
		return failPoint{}, false
	}
	return points[n-1], true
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
func (now progress) answerTo(m SQL, owed int) int {
	laterAnswers := now.answers - m.sent.answers
	return owed - 1 - laterAnswers
}

func (*unknownConversation) Failable(Batch) []string { return nil }

func (*unknownConversation) Fail(Batch, int, Error) Failure { return Failure{} }
