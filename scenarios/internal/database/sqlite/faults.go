package sqlite

import (
	"context"
)

// fail returns SQLITE_BUSY in place of a statement, if that is wanted and possible, and otherwise SQLITE_FULL.
//
// After a write to a full file, SQLite undoes either that statement or the whole transaction, so code has to expect both. A locked
// file always leaves the transaction open. So the mild fault does that, too, and the other one rolls back.
//
// The first write of a transaction has three outcomes, because it can also find the file locked. Its mild fault is that lock. The
// other one keeps the transaction open, which has nothing to lose yet, unless the code relies on a savepoint.
func (s *session) fail(st statement, isMild bool) error {
	run := st.run
	st.isInjected = true
	st.run = func(own ownConn) error {
		if isMild && s.needsLock(st) {
			return s.file.driver.busy
		}
		hasNothingToLose := s.holds < writeLock && !s.hasSavepoint
		undoesOnlyStatement := isMild || hasNothingToLose
		if undoesOnlyStatement && s.inTransaction && st.writes() {
			return s.file.driver.full
		}
		if st.writes() && s.exec("BEGIN") == nil { // a write on its own fails at its commit, after the rows of its RETURNING
			_ = run(own)
		}
		if st.writes() || st.mayCommit() {
			_ = s.exec("ROLLBACK") // there may be no transaction
		}
		return s.file.driver.full
	}
	_, err := s.try(st, 0)
	return err
}

// needsLock reports whether another process could block a statement. Once a transaction has the lock for writing, only readers can
// block its COMMIT, and only without WAL.
func (s *session) needsLock(st statement) bool {
	switch {
	case st.mayCommit():
		mode, err := s.own.query(context.Background(), request{text: "SELECT 1 FROM pragma_journal_mode WHERE journal_mode <> 'wal'"})
		return s.holds == writeLock && err == nil && len(mode.values) > 0
	case st.isPlain(), st.verb == "BEGIN", st.verb == "SAVEPOINT":
		return s.holds < st.locks
	}
	return s.holds < writeLock
}

// armedFault waits for a statement of a session without steps.
type armedFault struct {
	statement     int
	busy, isFired bool
}

// Statements counts those that could have failed, in sessions without steps.
func (f *File) Statements() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.statements
}

// Fail aims at the n-th of those statements from now on.
func (f *File) Fail(n int, busy bool) (disarm func() (hasFired bool)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	armed := &armedFault{statement: f.statements + n, busy: busy}
	f.armed = armed
	return func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.armed = nil
		return armed.isFired
	}
}

// runUnlessArmed is for a session without steps.
func (s *session) runUnlessArmed(ctx context.Context, st statement) error {
	if st.verb == "ROLLBACK" {
		return s.run(ctx, st)
	}
	if armed := s.file.countStatement(); armed != nil {
		return s.fail(st, armed.busy)
	}
	return s.run(ctx, st)
}

func (f *File) countStatement() (fired *armedFault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.statements++
	if f.armed == nil || f.armed.statement != f.statements {
		return nil
	}
	f.armed.isFired = true
	return f.armed
}

type armedCommit struct {
	commit   int
	cancel   context.CancelFunc
	hasFired bool
}

// Commits counts those after which the driver would have returned the error of an ended context.
func (f *File) Commits() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.commits
}

// CancelAtCommit aims at the n-th of those commits from now on.
func (f *File) CancelAtCommit(n int, cancel context.CancelFunc) (disarm func() (hasFired bool)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	armed := &armedCommit{commit: f.commits + n, cancel: cancel}
	f.armedCommit = armed
	return func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.armedCommit = nil
		return armed.hasFired
	}
}

func (f *File) countCommit() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.commits++
	if armed := f.armedCommit; armed != nil && armed.commit == f.commits {
		armed.hasFired = true
		armed.cancel()
	}
}
