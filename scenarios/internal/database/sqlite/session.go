package sqlite

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// session is one connection of the driver. The file's lock guards its fields.
type session struct {
	file   *File
	id     uint32
	own    ownConn
	isOpen bool

	pragmas       map[string]int64 // see [busyTimeout]
	waitsFor      chan struct{}    // the file's channel, while a statement waits
	tx            driver.Tx        // of the last BeginTx
	inTransaction bool
	hasSavepoint  bool // that transaction has set one
	holds         lock
}

func (f *File) open() (*session, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	opened, err := f.openBesideTransactions()
	if err != nil {
		return nil, err
	}
	own, ok := opened.(txConn)
	if !ok {
		return nil, errors.Join(fmt.Errorf("the driver's connection %T lacks BeginTx", opened), opened.Close())
	}
	s := &session{file: f, own: ownConn{own}, isOpen: true, pragmas: map[string]int64{}}
	for s.id == 0 || f.sessions[s.id] != nil {
		s.id = rand.Uint32()
	}
	if err := s.takePragma(busyTimeout); err != nil {
		return nil, errors.Join(err, own.Close())
	}
	_ = s.takePragma(synchronous) // on a locked file, this session is only slower
	f.sessions[s.id] = s
	return s, nil
}

// openBesideTransactions gives mu up while a transaction is open, because the driver's first pragmas may wait for its end.
func (f *File) openBesideTransactions() (driver.Conn, error) {
	if f.transactions() != nil {
		f.mu.Unlock()
		defer f.mu.Lock()
	}
	return f.driver.Open(f.dsn)
}

func (s *session) exec(text string) error {
	_, err := s.own.exec(context.Background(), request{text: text})
	return err
}

// look is for a call of the driver that runs no statement.
func (s *session) look(call func(ownConn) error) error {
	s.file.mu.Lock()
	defer s.file.mu.Unlock()
	if !s.isOpen {
		return driver.ErrBadConn
	}
	return call(s.own)
}

// retryInterval is for a lock that no statement holds, such as that of a connection which is being opened.
const retryInterval = 10 * time.Millisecond

// run waits for a lock wherever SQLite's busy handler would. The driver gets no context, because a statement never waits inside it,
// and to watch a context costs it a goroutine.
func (s *session) run(ctx context.Context, st statement) error {
	started := time.Now()
	for {
		if ctx.Err() != nil && !st.outlivesCtx {
			st.run = func(ownConn) error { return ctx.Err() }
		}
		unlocked, err := s.try(st, time.Since(started))
		if unlocked == nil {
			return err
		}
		select {
		case <-unlocked:
		case <-time.After(retryInterval):
		case <-ctx.Done():
		}
		st.outlivesCtx = false
	}
}

// try returns a channel if the statement has to wait for it.
func (s *session) try(st statement, waited time.Duration) (unlocked chan struct{}, err error) {
	s.file.mu.Lock()
	defer s.file.mu.Unlock()
	s.waitsFor = nil
	if !s.isOpen {
		return nil, driver.ErrBadConn
	}
	err = st.run(s.own)
	if isBusy(err) && !st.isInjected {
		timeout := time.Duration(s.pragmas[busyTimeout]) * time.Millisecond
		switch {
		case s.holds == readLock && !st.mayCommit(): // SQLite refuses at once, because two such transactions could wait for each other
			s.file.OnLocked("a transaction reads and then writes; _txlock=immediate in the DSN, or BEGIN IMMEDIATE, lets it wait")
		case timeout == 0:
			s.file.OnLocked("the connection has no busy_timeout; set one in the DSN")
		case waited < timeout:
			s.waitsFor = s.file.unlocked
			return s.waitsFor, nil
		}
	}
	if st.endsTx {
		_ = s.tx.Rollback() // ends a transaction whose COMMIT has failed, and lets the driver undo the settings of its BeginTx
	}
	if err == nil {
		err = s.takePragmasOf(st)
	}
	s.followTransaction(st, err)
	return nil, err
}

// isBusy goes by SQLite's own text, which each driver passes on.
func isBusy(err error) bool { return err != nil && strings.Contains(err.Error(), "database is locked") }

// followTransaction asks SQLite unless the statement cannot have begun or ended one. A BEGIN fails only inside a transaction.
func (s *session) followTransaction(st statement, err error) {
	wasOpen := s.inTransaction
	if !st.isPlain() || (err != nil && wasOpen) {
		s.inTransaction = s.exec("BEGIN") != nil || s.exec("ROLLBACK") != nil
	}
	switch {
	case !s.inTransaction:
		s.holds = noLock
		s.hasSavepoint = false
	case !isBusy(err) && !st.isInjected: // a write that violates a constraint keeps its lock, too
		s.holds = max(s.holds, st.locks)
		s.hasSavepoint = s.hasSavepoint || st.verb == "SAVEPOINT"
	}
	if wasOpen && !s.inTransaction {
		s.file.wakeWaiters()
	}
}

func (s *session) isInTransaction() bool {
	s.file.mu.Lock()
	defer s.file.mu.Unlock()
	return s.inTransaction
}

// close rolls an open transaction back, as the end of a process does.
func (s *session) close() error {
	s.file.mu.Lock()
	defer s.file.mu.Unlock()
	if !s.isOpen {
		return nil
	}
	err := s.own.Close()
	s.isOpen = false
	delete(s.file.sessions, s.id)
	s.file.wakeWaiters()
	return err
}
