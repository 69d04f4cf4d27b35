package sqlite

import (
	"context"
	"sync"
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

// trigger counts events, and hands out a fault at the one that it is armed for.
type trigger[Fault any] struct {
	mu       sync.Mutex
	events   int
	firesAt  int // 0: disarmed
	fault    Fault
	hasFired *bool // of the last arm
}

func (t *trigger[Fault]) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.events
}

// arm aims at the n-th event from now on.
func (t *trigger[Fault]) arm(n int, fault Fault) (disarm func() (hasFired bool)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	hasFired := false
	t.firesAt, t.fault, t.hasFired = t.events+n, fault, &hasFired
	return func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.firesAt = 0
		return hasFired
	}
}

func (t *trigger[Fault]) tick() (fault Fault, fires bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.events++
	if t.events != t.firesAt {
		return fault, false
	}
	*t.hasFired = true
	return t.fault, true
}

// Statements counts those that could have failed, in sessions without steps.
func (f *File) Statements() int { return f.statements.count() }

// Fail aims at the n-th of those statements from now on.
func (f *File) Fail(n int, busy bool) (disarm func() (hasFired bool)) {
	return f.statements.arm(n, busy)
}

// runUnlessArmed is for a session without steps.
func (s *session) runUnlessArmed(ctx context.Context, st statement) error {
	if st.verb == "ROLLBACK" {
		return s.run(ctx, st)
	}
	if busy, fires := s.file.statements.tick(); fires {
		return s.fail(st, busy)
	}
	return s.run(ctx, st)
}

// Commits counts those after which the driver would have returned the error of an ended context.
func (f *File) Commits() int { return f.commits.count() }

// CancelAtCommit aims at the n-th of those commits from now on.
func (f *File) CancelAtCommit(n int, cancel context.CancelFunc) (disarm func() (hasFired bool)) {
	return f.commits.arm(n, cancel)
}

func (f *File) countCommit() {
	if cancel, fires := f.commits.tick(); fires {
		cancel()
	}
}
