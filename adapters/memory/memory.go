// Package memory is a message-dedup store in one process: a map and a mutex. Use it in production if your service may
// lose its records at a restart. It is also the simplest store to learn the contract from, and the baseline for
// benchmarks.
//
// A [Space] holds the records, like the server of another store. A [Handle] is one worker's access to it. Both are safe
// for concurrent use. All times come from the callers' clocks and are kept to the nanosecond.
//
// # Lifetime of a claim
//
// A claim stays current until another worker takes over, even if its lease has ended. Until then its owner can
// complete, extend, release or bury the message.
//
//   - Complete and Bury end the claim. The owner can repeat them safely.
//   - After Release the owner can only release again.
//   - Replay makes every earlier claim stale.
package memory

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Options of a Space. The zero value is ready to use.
type Options struct {
	// Capacity is the number of records to allocate memory for in advance. Zero is fine: the Space grows as needed.
	Capacity int
	_        struct{}
}

// key has two fields, because a joined string could mix up two different pairs.
type key struct{ consumer, id string }

// entry is one record. Keep it below 128 bytes, because a map stores larger elements in separate allocations.
type entry struct {
	state      state
	released   bool // the owner gave the claim back; it can only release again
	hasResult  bool // an empty result differs from no result
	attempts   int
	token      uint64
	nonce      string
	leaseUntil time.Time
	updatedAt  time.Time
	text       string // the result if hasResult, otherwise the reason of a release or a burial
}

type state uint8

const (
	processing state = iota
	done
	dead
)

func (s state) modelState() model.State {
	return [...]model.State{processing: model.Processing, done: model.Done, dead: model.Dead}[s]
}

// Space holds the records of one namespace, and the ledger of committed effects. Create it with [New].
type Space struct {
	mu      sync.Mutex
	records map[key]entry
	issued  uint64 // the last token; it never decreases, so no two claims share a token
	ledger  []model.Applied

	// No DONE record is older than oldest, which is zero if there is none. So Prune can skip the scan if there is nothing
	// to remove. A scan computes oldest anew, and holds pruning so that no other Prune reads it meanwhile.
	oldest  time.Time
	pruning sync.Mutex // taken before mu
}

// New returns an empty Space.
func New(o Options) *Space {
	return &Space{records: make(map[key]entry, max(o.Capacity, 0))}
}

// Open returns a handle for one worker. A handle needs no closing.
func (s *Space) Open() *Handle { return &Handle{space: s} }

// Effects returns the ledger: all committed effects, in the order of their commits.
func (s *Space) Effects() []model.Applied {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ledger)
}

// Contract returns the facts about this store: the strict defaults, and tokens that increase.
func Contract() model.Contract { return model.Contract{OrderedToken: true} }

func (s *Space) begin(k key, nonce string, now time.Time, lease time.Duration) (r model.Record, claimed, reopened bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	e, found := s.records[k]
	if found && e.state != processing {
		return e.record(), false, false
	}
	if found && now.Before(e.leaseUntil) {
		return e.record(), nonce != "" && nonce == e.nonce, false
	}
	reopened = found && (e.released || e.leaseUntil.Equal(e.updatedAt)) // Replay leaves an empty lease, which no claim has
	e = entry{
		attempts:   e.attempts + 1,
		token:      s.issue(),
		nonce:      nonce,
		leaseUntil: now.Add(lease),
		updatedAt:  now,
	}
	s.records[k] = e
	return e.record(), true, reopened
}

func (s *Space) issue() uint64 {
	s.issued++
	return s.issued
}

func (s *Space) complete(k key, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	e, found := s.records[k]
	switch {
	case !found:
		return model.ErrNotFound
	case e.state == dead:
		return model.ErrFenced
	case e.state == processing:
		s.finish(k, e, now)
	}
	return nil
}

// outcome is what a completion stores together with DONE. Both fields are optional.
type outcome struct {
	effect *model.Effect
	result []byte
}

func (s *Space) completeClaim(k key, token string, now time.Time, o outcome) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	e, err := s.findClaim(k, token)
	if e.state == done && err == nil {
		return nil
	}
	if err = e.checkOpen(err); err != nil {
		return err
	}
	e.text, e.hasResult = string(o.result), o.result != nil
	s.finish(k, e, now)
	if o.effect != nil {
		s.ledger = append(s.ledger, model.Applied{Consumer: k.consumer, MessageID: k.id, Effect: *o.effect})
	}
	return nil
}

// findClaim returns the record if its latest claim has this token.
func (s *Space) findClaim(k key, token string) (entry, error) {
	e, found := s.records[k]
	if !found {
		return entry{}, model.ErrNotFound
	}
	if token != strconv.FormatUint(e.token, 10) {
		return entry{}, model.ErrFenced
	}
	return e, nil
}

// checkOpen passes err on. Without an error it refuses a claim that its owner has already ended or released.
func (e entry) checkOpen(err error) error {
	if err == nil && (e.state != processing || e.released) {
		return model.ErrFenced
	}
	return err
}

func (s *Space) release(k key, token string, now, visibleAt time.Time, reason string) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	e, err := s.findClaim(k, token)
	if err != nil {
		return err
	}
	if e.state != processing {
		return model.ErrFenced
	}
	e.released, e.text, e.leaseUntil, e.updatedAt = true, reason, visibleAt, now
	e.nonce = "" // otherwise Begin with this nonce would still return the released claim
	s.records[k] = e
	return nil
}

func (s *Space) extend(k key, token string, until time.Time) (model.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	e, err := s.findClaim(k, token)
	if err = e.checkOpen(err); err != nil {
		return model.Record{}, err
	}
	if e.leaseUntil.Before(until) {
		e.leaseUntil = until
		s.records[k] = e
	}
	return e.record(), nil
}

func (s *Space) bury(k key, token string, now time.Time, reason string) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	e, err := s.findClaim(k, token)
	if e.state == dead && err == nil {
		return nil
	}
	if err = e.checkOpen(err); err != nil {
		return err
	}
	e.state, e.text, e.leaseUntil, e.updatedAt, e.nonce = dead, reason, time.Time{}, now, ""
	s.records[k] = e
	return nil
}

// replay reopens a dead letter under a new token. The token is never returned, so every earlier claim becomes stale.
func (s *Space) replay(k key, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	e, found := s.records[k]
	if !found {
		return model.ErrNotFound
	}
	if e.state != dead {
		return fmt.Errorf("the record is %s, not DEAD: %w", e.state.modelState(), model.ErrRefused)
	}
	s.records[k] = entry{attempts: e.attempts, token: s.issue(), leaseUntil: now, updatedAt: now}
	return nil
}

// finish marks a PROCESSING entry as DONE. The token stays, so that the owner can repeat the completion.
func (s *Space) finish(k key, e entry, now time.Time) {
	if !e.hasResult {
		e.text = "" // the reason of an earlier release
	}
	e.state, e.leaseUntil, e.updatedAt = done, time.Time{}, now
	s.records[k] = e
	s.noteDone(now)
}

func (s *Space) noteDone(at time.Time) {
	if s.oldest.IsZero() || at.Before(s.oldest) {
		s.oldest = at
	}
}

// pruneBatch limits how many records Prune visits at a time, because other calls wait for the lock.
const pruneBatch = 1000

func (s *Space) prune(before time.Time) int {
	s.pruning.Lock()
	defer s.pruning.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.oldest.IsZero() || !s.oldest.Before(before) {
		return 0
	}

	removed, visited := 0, 0
	s.oldest = time.Time{}
	for k, e := range s.records {
		switch {
		case e.state != done:
		case e.updatedAt.Before(before):
			delete(s.records, k)
			removed++
		default:
			s.noteDone(e.updatedAt)
		}
		visited++
		if visited%pruneBatch == 0 {
			// A map may change between two steps of a range. Without the yield, Prune would take the lock again before
			// a waiting call wakes up.
			s.mu.Unlock()
			runtime.Gosched()
			s.mu.Lock()
		}
	}
	return removed
}

func (s *Space) lookup(k key) (model.Record, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, found := s.records[k]
	if !found {
		return model.Record{}, false
	}
	return e.record(), true
}

func (e entry) record() model.Record {
	r := model.Record{
		State:      e.state.modelState(),
		Attempts:   e.attempts,
		LeaseUntil: e.leaseUntil,
		UpdatedAt:  e.updatedAt,
		Token:      strconv.FormatUint(e.token, 10),
	}
	if e.hasResult {
		r.Result = []byte(e.text)
	} else {
		r.Reason = e.text
	}
	return r
}
