// Package template is a small message-dedup store with its complete test. Copy it to start testing your own store:
//
//  1. Copy this folder into your module, and change the package name in both files. Your module must require
//     github.com/effectonce/effectonce; scenarios/manual/install.md in that repository shows how.
//  2. Run go mod tidy, and then go test -race . in the folder. The test passes.
//  3. Break the store: make the edit that is marked "TO SEE IT FAIL" below, and run the test again. It prints a short
//     history with the wrong answer, and a command to replay it. Undo the edit.
//  4. Replace this file with your own store. Then name its functions in store_test.go.
//
// The store here is correct, but it keeps everything in memory and loses it when the process ends. For a memory store
// to use in production, see adapters/memory.
package template

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Row is this store's own record of one message.
type Row struct {
	Status  Status
	Tries   int       // how often the message was claimed
	Until   time.Time // end of the lease; zero once the message is done
	Changed time.Time // last claim or completion
}

// Status is the state of a message.
type Status int

// The states of a message. Unknown means that the store has no row for it.
const (
	Unknown Status = iota
	InWork
	Done
)

// key has two fields, because a joined string would mix up messages: "a:b"+"c" and "a"+"b:c" both give "a:b:c".
type key struct{ consumer, messageID string }

// Store keeps its rows in a map. The mutex makes each call atomic. In a database, use a transaction or a script
// instead.
type Store struct {
	mu   sync.Mutex
	rows map[key]Row
}

// New returns an empty store.
func New() *Store { return &Store{rows: map[key]Row{}} }

// Begin claims a message until now+lease. It returns the row, and true if the caller got the claim.
//
// The caller does not get the claim if the message is done, or if another worker's lease is still running. At the exact
// end of a lease the message can be claimed again.
func (s *Store) Begin(_ context.Context, consumer, messageID string, now time.Time, lease time.Duration) (Row, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := key{consumer, messageID}
	row := s.rows[k]
	if row.Status == Done || row.Status == InWork && now.Before(row.Until) {
		return row, false, nil
	}
	row = Row{Status: InWork, Tries: row.Tries + 1, Until: now.Add(lease), Changed: now}
	s.rows[k] = row
	return row, true, nil
}

// Complete marks a message as done. From then on Begin refuses every redelivery, until Prune deletes the row.
func (s *Store) Complete(_ context.Context, consumer, messageID string, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := key{consumer, messageID}
	if _, known := s.rows[k]; !known {
		return fmt.Errorf("template: complete: no message %q of %q", messageID, consumer)
	}
	s.rows[k] = Row{Status: Done, Tries: s.rows[k].Tries, Changed: now}
	// TO SEE IT FAIL with DoneStaysDone, replace the line above with: delete(s.rows, k)
	return nil
}

// Prune deletes the rows of messages that were done before the given time, and returns how many it deleted. Messages in
// work stay, even if they are old.
func (s *Store) Prune(_ context.Context, before time.Time) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	deleted := 0
	for k, row := range s.rows {
		if row.Status == Done && row.Changed.Before(before) {
			delete(s.rows, k)
			deleted++
		}
	}
	return deleted, nil
}
