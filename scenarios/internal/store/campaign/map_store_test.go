package campaign_test

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios"
)

const mapLease, mapTTL = 30 * time.Second, 24 * time.Hour

var errHeld, errOtherPayload = errors.New("held"), errors.New("another payload")

// mapStore keeps a lock, a mark and a result for each message, each with its own end. Its zero flaw is right.
type mapStore struct {
	flaw  string
	mu    sync.Mutex
	byKey map[string]mapRecord
}

type mapRecord struct {
	locked, marked, replayed time.Time // until then
	fingerprint              string
	result                   []byte
}

// The flaws.
const (
	writesNoDone        = "the completion writes no DONE, and the lock hides that"
	markOutlivesResult  = "the mark outlives the result"
	keepsFourWindows    = "the TTL is four windows"
	keepsTwoWindows     = "the TTL is two windows"
	cleansUpBlindly     = "a failed claim deletes the record"
	keepsOldFingerprint = "a takeover keeps the old fingerprint"
	grantsAtTimeout     = "a claim is granted if its deadline has passed"
)

func (s *mapStore) begin(ctx context.Context, c scenarios.Call) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, now := s.byKey[c.Key()], c.Now()
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded) && s.flaw == grantsAtTimeout:
		return true, nil
	case ctx.Err() != nil:
		if s.flaw == cleansUpBlindly {
			delete(s.byKey, c.Key())
		}
		return false, ctx.Err()
	case now.Before(r.marked) && r.fingerprint != c.Fingerprint():
		return false, errOtherPayload
	case now.Before(r.marked):
		if !now.Before(r.replayed) {
			r.result = nil
		}
		c.Replay(r.result)
		return false, nil
	case now.Before(r.locked):
		return false, errHeld
	}
	isTakeover := r.fingerprint != "" && r.marked.IsZero()
	if !isTakeover || s.flaw != keepsOldFingerprint {
		r.fingerprint = c.Fingerprint()
	}
	s.byKey[c.Key()] = mapRecord{locked: now.Add(mapLease), fingerprint: r.fingerprint}
	return true, nil
}

func (s *mapStore) complete(_ context.Context, c scenarios.Call) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.byKey[c.Key()]
	r.result = c.Result()
	windows := map[string]time.Duration{markOutlivesResult: 2, keepsTwoWindows: 2, keepsFourWindows: 4}[s.flaw]
	if s.flaw != writesNoDone {
		r.marked = c.Now().Add(max(windows, 1) * mapTTL)
	}
	r.replayed = r.marked
	if s.flaw == markOutlivesResult {
		r.replayed = c.Now().Add(mapTTL)
	}
	s.byKey[c.Key()] = r
	return nil
}

func newMapStore(flaw string) scenarios.ByKey {
	s := &mapStore{flaw: flaw, byKey: map[string]mapRecord{}}
	return s.functions()
}

func (s *mapStore) functions() scenarios.ByKey {
	return scenarios.ByKey{Lease: mapLease, TTL: mapTTL, ErrBusy: errHeld, ErrMismatch: errOtherPayload, Begin: s.begin, Complete: s.complete}
}
