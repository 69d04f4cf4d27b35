// Package sqlite lets the kit order and fail the statements of any database/sql driver for SQLite, on a real file.
//
// A [File] runs one statement at a time, and does the waiting for locks itself, so it knows who waits. In front of that, each
// statement of a worker is a step: see [Steps].
package sqlite

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
)

// File is one database with all connections to it.
type File struct {
	// Pragmas run in each new connection. Set them and OnLocked before a worker connects.
	Pragmas []string
	// OnLocked gets the cause of each SQLITE_BUSY that a worker's statement has got without a wait and without a fault.
	OnLocked func(cause string)

	driver *Driver
	dsn    string
	parsed sync.Map // of statement, by its text

	mu       sync.Mutex // held during each statement
	sessions map[uint32]*session
	unlocked chan struct{} // closed and replaced when a lock may have become free

	statements trigger[bool]               // of sessions without steps; the fault is the parameter busy of [File.Fail]
	commits    trigger[context.CancelFunc] // see [File.Commits]
}

// NewFile opens nothing yet.
func NewFile(d *Driver, dsn string) *File {
	return &File{driver: d, dsn: dsn, OnLocked: func(string) {}, sessions: map[uint32]*session{}, unlocked: make(chan struct{})}
}

// Blockers returns the sessions for whose lock this one waits.
func (f *File) Blockers(id uint32) (holders []uint32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s := f.sessions[id]; s == nil || s.waitsFor != f.unlocked {
		return nil
	}
	return slices.DeleteFunc(f.transactions(), func(holder uint32) bool { return holder == id })
}

// OpenTransactions counts them.
func (f *File) OpenTransactions() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.transactions())
}

// transactions lists the sessions that have one. The caller holds mu.
func (f *File) transactions() (ids []uint32) {
	for id, s := range f.sessions {
		if s.inTransaction {
			ids = append(ids, id)
		}
	}
	return ids
}

// queryPastWriter reads the committed rows while a parked writer keeps readers out, as it can without WAL. The file needs no lock for
// that, because no statement runs meanwhile, and a small transaction keeps its pages in memory. Without a writer, it returns busy.
// The caller holds mu.
func (f *File) queryPastWriter(r request, busy error) (*rows, error) {
	isWriter := func(id uint32) bool { return f.sessions[id].holds >= writeLock }
	if !slices.ContainsFunc(f.transactions(), isWriter) {
		return nil, busy
	}
	path, parameters, _ := strings.Cut(f.dsn, "?")
	opened, err := f.driver.Open(path + "?immutable=1&" + parameters)
	if err != nil {
		return nil, busy
	}
	defer opened.Close()
	return ownConn{opened.(txConn)}.query(context.Background(), r)
}

// wakeWaiters lets each waiting statement try again. The caller holds mu.
func (f *File) wakeWaiters() {
	close(f.unlocked)
	f.unlocked = make(chan struct{})
}

// Close ends each connection that is left, such as that of a leaked transaction.
func (f *File) Close() (err error) {
	f.mu.Lock()
	sessions := slices.Collect(maps.Values(f.sessions))
	f.mu.Unlock()
	for _, s := range sessions {
		err = errors.Join(err, s.close())
	}
	return err
}
