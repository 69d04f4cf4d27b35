package adapters_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
)

var errLocked, errMarked = errors.New("locked"), errors.New("marked")

// lockAndMark takes a lock, and then looks for the mark of a finished message. It never unlocks, so a duplicate is told to wait
// until the lock has ended.
type lockAndMark struct {
	flaw         string
	call         sync.Mutex
	locks, marks map[string]time.Time
}

// These times are short, because the kit cannot tell an entry that never ends from one on another clock.
const lockTTL, markTTL = 250 * time.Millisecond, time.Second

func (s *lockAndMark) begin(_ context.Context, c adapters.Call) (bool, error) {
	if !s.call.TryLock() {
		if s.flaw == "a rival is taken for DONE" {
			return false, errMarked
		}
		s.call.Lock()
	}
	defer s.call.Unlock()
	runtime.Gosched()
	locked := c.Now().Before(s.locks[c.Key()])
	markedAt, marked := s.marks[c.Key()]
	if !locked || s.flaw == "each duplicate renews the lock" && marked {
		s.locks[c.Key()] = c.Now().Add(c.Lease())
	}
	switch {
	case locked, marked && s.flaw == "DONE is called busy":
		return false, errLocked
	case marked && (c.Now().Sub(markedAt) < markTTL || s.flaw == "the mark never ends"):
		return false, errMarked
	case s.flaw == "the claim writes the mark":
		s.marks[c.Key()] = c.Now()
	}
	return true, nil
}

func (s *lockAndMark) complete(_ context.Context, c adapters.Call) error {
	s.call.Lock()
	defer s.call.Unlock()
	switch s.flaw {
	case "only the lock remembers":
	case "the completion locks for ever":
		s.locks[c.Key()] = c.Now().AddDate(100, 0, 0)
	default:
		s.marks[c.Key()] = c.Now()
	}
	return nil
}

// A store may put a claim off while a lock lasts. Each flaw here tries to hide behind that.
func TestLockMayOutlastTheCompletion(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of many stores")
	testlevel.Alone(t, "some of its leases end in real time")
	for flaw, want := range map[string]model.InvariantID{
		"":                               "",
		"only the lock remembers":        model.RememberedInWindow,
		"the completion locks for ever":  model.TypedAnswers,
		"DONE is called busy":            model.TypedAnswers,
		"each duplicate renews the lock": model.TypedAnswers,
		"the claim writes the mark":      model.TypedAnswers,
		"the mark never ends":            model.ForgottenAfterWindow,
		"a rival is taken for DONE":      model.TypedAnswers,
	} {
		t.Run(flaw, func(t *testing.T) {
			t.Parallel()
			r := exploreFunctions(t, adapters.InMemory(func() adapters.Store {
				s := &lockAndMark{flaw: flaw, locks: map[string]time.Time{}, marks: map[string]time.Time{}}
				return adapters.ByKey{Begin: s.begin, Complete: s.complete, Lease: lockTTL, TTL: markTTL, ErrBusy: errLocked, ErrDone: errMarked}
			}))
			if want == "" && r.Verdict != checker.Pass || want != "" && (len(r.Reasons) == 0 || r.Reasons[0].Invariant != want) {
				t.Errorf("%s, want the violation %q:\n%s", r.Verdict, want, r.Explain())
			}
		})
	}
}
