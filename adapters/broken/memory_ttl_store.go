package broken

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a store whose records expire by themselves: [MemoryTTL] and [RedisTTL]. ExtendsByKey is one of them, too.
const (
	SecondsForMillis Flaw = "seconds-for-milliseconds" // the unit of the lease is wrong: EX instead of PX
	OneTTL           Flaw = "one-ttl"                  // a claim lives as long as a DONE record
	CallersNow       Flaw = "callers-now"              // the lease ends by the caller's clock instead of the server's
	DeletesByKey     Flaw = "deletes-by-key"           // releasing and completing name the message instead of the claim
	TTLKept          Flaw = "ttl-kept"                 // a completion keeps the TTL of the claim
	ExtendsShorter   Flaw = "extends-shorter"          // a heartbeat sets a default TTL, which is shorter than the lease
)

// TTLContract describes [MemoryTTL] and [RedisTTL].
func TTLContract() model.Contract {
	return model.Contract{
		Clock: model.ServerClock, Precision: time.Millisecond, Retention: model.ByItself, LeaseIsRecord: true, NoTimes: true,
	}
}

// MemoryTTL is a store in process whose records expire by its own clock, like those of a cache. It is safe for concurrent
// use. Create it with NewMemoryTTL.
type MemoryTTL struct {
	flaw      Flaw
	now       func() time.Time
	mu        sync.Mutex
	lastToken int
	entries   map[string]*ttlEntry
}

type ttlEntry struct {
	token string
	done  bool
	until time.Time
}

// NewMemoryTTL returns an empty store with one flaw, or with None.
func NewMemoryTTL(flaw Flaw, now func() time.Time) *MemoryTTL {
	return &MemoryTTL{flaw: flaw, now: now, entries: map[string]*ttlEntry{}}
}

func (t *MemoryTTL) get(key string) *ttlEntry {
	e := t.entries[key]
	if e != nil && !t.now().Before(e.until) {
		delete(t.entries, key)
		return nil
	}
	return e
}

func (e *ttlEntry) record() model.Record {
	r := model.Record{State: model.Processing, Attempts: 1, Token: e.token}
	if e.done {
		r.State = model.Done
	}
	return r
}

// Begin claims a message.
func (t *MemoryTTL) Begin(_ context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := joinedKey(t.flaw, consumer, id)
	if e := t.get(key); e != nil {
		return e.record(), false, nil
	}
	t.lastToken++
	e := &ttlEntry{token: strconv.Itoa(t.lastToken), until: t.now().Add(lease)}
	switch t.flaw {
	case SecondsForMillis:
		e.until = t.now().Add(time.Duration(lease.Milliseconds()) * time.Second)
	case OneTTL:
		e.until = t.now().Add(model.DefaultWindow)
	case CallersNow:
		e.until = now.Add(lease)
	}
	t.entries[key] = e
	return e.record(), true, nil
}

func (t *MemoryTTL) finish(e *ttlEntry) {
	if e.done {
		return
	}
	e.done = true
	if t.flaw != TTLKept {
		e.until = t.now().Add(model.DefaultWindow)
	}
}

// Complete completes by key.
func (t *MemoryTTL) Complete(_ context.Context, consumer, id string, _ time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.get(joinedKey(t.flaw, consumer, id))
	if e == nil {
		return model.ErrNotFound
	}
	t.finish(e)
	return nil
}

// owned returns the entry of a claim, or an error if the claim is stale.
func (t *MemoryTTL) owned(consumer, id string, claim model.Record) (*ttlEntry, error) {
	e := t.get(joinedKey(t.flaw, consumer, id))
	switch {
	case e == nil:
		return nil, model.ErrNotFound
	case e.token != claim.Token && t.flaw != DeletesByKey:
		return nil, model.ErrFenced
	}
	return e, nil
}

// CompleteClaim completes by claim.
func (t *MemoryTTL) CompleteClaim(_ context.Context, consumer, id string, claim model.Record, _ time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, err := t.owned(consumer, id, claim)
	if err == nil {
		t.finish(e)
	}
	return err
}

// Release ends a claim early: its record expires at visibleAt.
func (t *MemoryTTL) Release(_ context.Context, consumer, id string, claim model.Record, _, visibleAt time.Time, _ string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, err := t.owned(consumer, id, claim)
	switch {
	case err != nil:
		return err
	case e.done:
		return model.ErrFenced
	}
	e.until = visibleAt
	return nil
}

// Extend restarts the lease.
func (t *MemoryTTL) Extend(_ context.Context, consumer, id string, claim model.Record, _ time.Time, lease time.Duration) (model.Record, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.flaw == ExtendsByKey {
		if e := t.get(joinedKey(t.flaw, consumer, id)); e != nil && !e.done {
			claim.Token = e.token
		}
	}
	e, err := t.owned(consumer, id, claim)
	switch {
	case err != nil:
		return model.Record{}, err
	case e.done:
		return model.Record{}, model.ErrFenced
	}
	e.until = t.now().Add(lease)
	if t.flaw == ExtendsShorter {
		e.until = t.now().Add(min(lease, time.Second))
	}
	return e.record(), nil
}

// Prune removes nothing, because the records expire by themselves.
func (t *MemoryTTL) Prune(context.Context, time.Time) (int, error) { return 0, nil }
