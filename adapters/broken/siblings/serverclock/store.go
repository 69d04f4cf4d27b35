// Package serverclock is a correct store that uses its own clock, like a database or a cache, and ignores the time that its
// callers pass.
package serverclock

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Kind lists the differences between correct stores with a clock.
type Kind struct {
	Now           func() time.Time // the store's clock; nil: the machine's clock
	Window        time.Duration
	ByItself      bool          // DONE records expire after Window, so that Prune has nothing to do
	LeaseIsRecord bool          // the record of a claim disappears when its lease ends
	Unit          time.Duration // instants are rounded down to it
	RoundsUp      bool          // instants are rounded up instead
	Silent        bool          // records contain no instants
}

// Contract describes a store with these options.
func (k Kind) Contract() model.Contract {
	c := model.Contract{
		Clock: model.ServerClock, Precision: k.Unit, MinLease: k.Unit, Window: k.Window, NoTimes: k.Silent,
		LeaseIsRecord: k.LeaseIsRecord,
	}
	if k.Window > 0 {
		c.Redelivery = k.Window / 2
	}
	if k.ByItself {
		c.Retention = model.ByItself
	}
	return c
}

type id struct{ consumer, message string }

type entry struct {
	claim    int
	attempts int
	until    time.Time
	since    time.Time
	done     bool
	reason   string
}

// Server is the store. It is safe for concurrent use. Create it with New.
type Server struct {
	options Kind
	mu      sync.Mutex
	claims  int
	entries map[id]*entry
}

// New returns an empty store.
func New(options Kind) *Server {
	if options.Now == nil {
		options.Now = time.Now
	}
	if options.Window == 0 {
		options.Window = model.DefaultWindow
	}
	return &Server{options: options, entries: map[id]*entry{}}
}

// lock lets other goroutines run first, as a call to a remote server does.
func (s *Server) lock() {
	runtime.Gosched()
	s.mu.Lock()
}

func (s *Server) now() time.Time { return s.rounded(s.options.Now().UTC()) }

func (s *Server) rounded(t time.Time) time.Time {
	u := s.options.Unit
	if u == 0 {
		return t
	}
	down := t.Truncate(u)
	if s.options.RoundsUp && down.Before(t) {
		return down.Add(u)
	}
	return down
}

// find returns the entry of a message, or nil if there is none or it has expired.
func (s *Server) find(k id, now time.Time) *entry {
	e := s.entries[k]
	if e == nil {
		return nil
	}
	expired := e.done && s.options.ByItself && !now.Before(e.since.Add(s.options.Window)) ||
		!e.done && s.options.LeaseIsRecord && !now.Before(e.until)
	if expired {
		delete(s.entries, k)
		return nil
	}
	return e
}

func (s *Server) record(e *entry) model.Record {
	r := model.Record{State: model.Processing, Attempts: e.attempts, Token: strconv.Itoa(e.claim), Reason: e.reason}
	if e.done {
		r.State = model.Done
	}
	if !s.options.Silent {
		r.UpdatedAt = e.since
		if !e.done {
			r.LeaseUntil = e.until
		}
	}
	return r
}

// Begin claims a message.
func (s *Server) Begin(ctx context.Context, consumer, message string, _ time.Time, lease time.Duration) (model.Record, bool, error) {
	if err := ctx.Err(); err != nil {
		return model.Record{}, false, err
	}
	if lease <= 0 || lease < s.options.Unit {
		return model.Record{}, false, errors.New("serverclock: lease is too short")
	}
	s.lock()
	defer s.mu.Unlock()
	now, k := s.now(), id{consumer, message}
	e := s.find(k, now)
	switch {
	case e == nil:
		e = &entry{}
		s.entries[k] = e
	case e.done, now.Before(e.until):
		return s.record(e), false, nil
	}
	s.claims++
	*e = entry{claim: s.claims, attempts: e.attempts + 1, until: now.Add(lease), since: now}
	return s.record(e), true, nil
}

var errUnknown = errors.New("serverclock: unknown message")

// Complete completes by key.
func (s *Server) Complete(_ context.Context, consumer, message string, _ time.Time) error {
	s.lock()
	defer s.mu.Unlock()
	now := s.now()
	e := s.find(id{consumer, message}, now)
	if e == nil {
		return errUnknown
	}
	if !e.done {
		e.done, e.since, e.until = true, now, time.Time{}
	}
	return nil
}

// Prune removes old DONE records, unless they expire by themselves.
func (s *Server) Prune(_ context.Context, before time.Time) (int, error) {
	s.lock()
	defer s.mu.Unlock()
	if s.options.ByItself {
		return 0, nil
	}
	n := 0
	for k, e := range s.entries {
		if e.done && e.since.Before(before) {
			delete(s.entries, k)
			n++
		}
	}
	return n, nil
}

// Full is a store with all optional methods for the owner of a claim.
type Full struct{ *Server }

func (f Full) owned(k id, claim model.Record, now time.Time) (*entry, error) {
	e := f.find(k, now)
	if e == nil {
		return nil, model.ErrNotFound
	}
	if claim.Token != strconv.Itoa(e.claim) {
		return nil, model.ErrFenced
	}
	return e, nil
}

// CompleteClaim completes by claim.
func (f Full) CompleteClaim(_ context.Context, consumer, message string, claim model.Record, _ time.Time) error {
	f.lock()
	defer f.mu.Unlock()
	now := f.now()
	e, err := f.owned(id{consumer, message}, claim, now)
	if err != nil || e.done {
		return err
	}
	e.done, e.since, e.until = true, now, time.Time{}
	return nil
}

// Extend restarts the lease.
func (f Full) Extend(_ context.Context, consumer, message string, claim model.Record, _ time.Time, lease time.Duration) (model.Record, error) {
	f.lock()
	defer f.mu.Unlock()
	now := f.now()
	e, err := f.owned(id{consumer, message}, claim, now)
	switch {
	case err != nil:
		return model.Record{}, err
	case e.done || !now.Before(e.until):
		return model.Record{}, model.ErrFenced
	}
	e.until = now.Add(lease)
	return f.record(e), nil
}

// Release ends a claim early.
func (f Full) Release(_ context.Context, consumer, message string, claim model.Record, _, visibleAt time.Time, reason string) error {
	f.lock()
	defer f.mu.Unlock()
	now, k := f.now(), id{consumer, message}
	e, err := f.owned(k, claim, now)
	switch {
	case err != nil:
		return err
	case e.done:
		return model.ErrFenced
	}
	e.until, e.reason = f.rounded(visibleAt.UTC()), reason
	return nil
}

// Lookup reads a record.
func (f Full) Lookup(_ context.Context, consumer, message string) (model.Record, bool, error) {
	f.lock()
	defer f.mu.Unlock()
	e := f.find(id{consumer, message}, f.now())
	if e == nil {
		return model.Record{}, false, nil
	}
	return f.record(e), true, nil
}

// Hand is the machine's clock plus an offset. Its zero value is ready to use.
type Hand struct {
	mu    sync.Mutex
	ahead time.Duration
}

// Now reads the clock.
func (h *Hand) Now() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Now().Add(h.ahead)
}

// Advance moves the clock.
func (h *Hand) Advance(_ context.Context, d time.Duration) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ahead += d
	return nil
}
