package adapters_test

import (
	"context"
	"errors"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

// seat is a claim. A nil one would make the store panic.
type seat struct {
	ends, doneAt time.Time
	done         bool
}

// seats is a right store with claims of its own type.
type seats struct {
	mu sync.Mutex
	of map[string]*seat
}

func (s *seats) take(ctx context.Context, c adapters.Call) (*seat, bool, error) {
	return s.takeAfter(func(now, end time.Time) bool { return !now.Before(end) })(ctx, c)
}

func (s *seats) takeAfter(isOver func(now, end time.Time) bool) func(context.Context, adapters.Call) (*seat, bool, error) {
	return func(_ context.Context, c adapters.Call) (*seat, bool, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if old := s.of[c.Key()]; old != nil && (old.done || !isOver(c.Now(), old.ends)) {
			return &seat{done: old.done}, false, nil
		}
		s.of[c.Key()] = &seat{ends: c.Now().Add(c.Lease())}
		return s.of[c.Key()], true, nil
	}
}

func (s *seats) change(c adapters.Call, claim *seat, do func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if claim.done || s.of[c.Key()] != claim {
		return errors.New("not your seat")
	}
	do()
	return nil
}

func (s *seats) prune(_ context.Context, before time.Time) (removed int, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, seat := range s.of {
		if seat.done && seat.doneAt.Before(before) {
			delete(s.of, key)
			removed++
		}
	}
	return removed, nil
}

// purging is a Prune that also removes some claims.
func (s *seats) purging(removes func(claim *seat, before time.Time) bool) func(context.Context, time.Time) (int, error) {
	return func(_ context.Context, before time.Time) (int, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		had := len(s.of)
		maps.DeleteFunc(s.of, func(_ string, old *seat) bool {
			return old.done && old.doneAt.Before(before) || !old.done && removes(old, before)
		})
		return had - len(s.of), nil
	}
}

type seatFunctions = adapters.ByClaim[*seat]

// seatsWith returns a harness for the smallest store, after an edit.
func seatsWith(edit func(*seats, *seatFunctions)) adapters.Harness {
	return adapters.InMemory(func() adapters.Store {
		s := &seats{of: map[string]*seat{}}
		f := seatFunctions{Begin: s.take, Forever: true, Complete: func(_ context.Context, c adapters.Call, claim *seat) error {
			return s.change(c, claim, func() { claim.done, claim.doneAt = true, c.Now() })
		}}
		edit(s, &f)
		return f
	})
}

func withEverything(s *seats, f *seatFunctions) {
	f.Forever, f.Prune, f.Done = false, s.prune, func(refused *seat) bool { return refused.done }
	f.ReleaseAfter = func(_ context.Context, c adapters.Call, claim *seat, delay time.Duration) error {
		return s.change(c, claim, func() { claim.ends = c.Now().Add(delay) })
	}
	f.Extend = func(_ context.Context, c adapters.Call, claim *seat) error {
		return s.change(c, claim, func() { claim.ends = c.Now().Add(c.Lease()) })
	}
}

func exploreFunctions(t *testing.T, h adapters.Harness) checker.Report {
	t.Helper()
	r, err := scenarios.Explore(t.Context(), h, scenarios.Plans(300), scenarios.Seed(1))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestOwnFunctionsAreJudged(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of many stores")
	errHeld := errors.New("held")
	refusing := func(begin func(context.Context, adapters.Call) (*seat, bool, error), isHeld func(*seat) bool) func(context.Context, adapters.Call) (*seat, bool, error) {
		return func(ctx context.Context, c adapters.Call) (*seat, bool, error) {
			claim, granted, err := begin(ctx, c)
			if !granted && isHeld(claim) {
				err = errHeld
			}
			return claim, granted, err
		}
	}
	for name, c := range map[string]struct {
		edit func(*seats, *seatFunctions)
		want model.InvariantID // empty: a pass
		says string
	}{
		"two functions":  {edit: func(*seats, *seatFunctions) {}},
		"every function": {edit: withEverything},
		"a fixed lease":  {edit: func(s *seats, f *seatFunctions) { withEverything(s, f); f.Lease = 7 * time.Minute }},
		"a release at once": {edit: func(s *seats, f *seatFunctions) {
			f.Release = func(_ context.Context, c adapters.Call, claim *seat) error {
				return s.change(c, claim, func() { delete(s.of, c.Key()) })
			}
		}},
		"a lease that includes its end": {edit: func(s *seats, f *seatFunctions) { f.Begin = s.takeAfter(time.Time.After) }},
		"milliseconds": {edit: func(s *seats, f *seatFunctions) {
			f.Begin = s.takeAfter(func(now, end time.Time) bool { return now.UnixMilli() >= end.UnixMilli() })
		}},
		"seconds": {says: "set Contract.Precision to time.Second", want: model.NoEarlySteal, edit: func(s *seats, f *seatFunctions) {
			f.Begin = s.takeAfter(func(now, end time.Time) bool { return now.Unix() >= end.Unix() })
		}},
		"stated seconds": {edit: func(s *seats, f *seatFunctions) {
			f.Begin, f.Contract.Precision = s.takeAfter(func(now, end time.Time) bool { return now.Unix() > end.Unix() }), time.Second
		}},
		"a prune that includes its cut-off, and does not count": {edit: func(s *seats, f *seatFunctions) {
			f.Forever, f.Prune = false, func(ctx context.Context, before time.Time) (int, error) {
				_, err := s.prune(ctx, before.Add(1))
				return 0, err
			}
		}},
		"a prune of young records that does not count": {want: model.RememberedInWindow, edit: func(s *seats, f *seatFunctions) {
			f.Forever, f.Prune = false, func(ctx context.Context, before time.Time) (int, error) {
				_, err := s.prune(ctx, before.Add(time.Minute))
				return 0, err
			}
		}},
		"a prune of abandoned claims": {edit: func(s *seats, f *seatFunctions) {
			f.Forever, f.Prune = false, s.purging(func(claim *seat, before time.Time) bool { return claim.ends.Before(before) })
		}},
		"a prune of all claims": {want: model.PruneOnlyOldDone, edit: func(s *seats, f *seatFunctions) {
			f.Forever, f.Prune = false, s.purging(func(*seat, time.Time) bool { return true })
		}},
		"a release that does nothing": {want: model.TakeoverAfterExpiry, edit: func(s *seats, f *seatFunctions) {
			f.Release = func(_ context.Context, c adapters.Call, claim *seat) error { return s.change(c, claim, func() {}) }
		}},
		"a release that removes DONE": {want: model.DoneStaysDone, says: "Release must leave a DONE record alone", edit: func(s *seats, f *seatFunctions) {
			f.Release = func(_ context.Context, c adapters.Call, claim *seat) error {
				s.mu.Lock()
				defer s.mu.Unlock()
				if s.of[c.Key()] == claim {
					delete(s.of, c.Key())
				}
				return nil
			}
		}},
		"an error for a held message": {edit: func(s *seats, f *seatFunctions) {
			f.ErrBusy, f.Begin = errHeld, refusing(s.take, func(refused *seat) bool { return !refused.done })
		}},
		"a held message is called DONE": {want: model.TypedAnswers, edit: func(s *seats, f *seatFunctions) {
			f.ErrBusy, f.Begin = errHeld, refusing(s.take, func(*seat) bool { return false })
		}},
		"a completion ignores its claim": {want: model.StaleClaimRefused, edit: func(s *seats, f *seatFunctions) {
			f.Complete = func(_ context.Context, c adapters.Call, _ *seat) error {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.of[c.Key()] = &seat{done: true}
				return nil
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := exploreFunctions(t, seatsWith(c.edit))
			if c.want == "" && r.Verdict != checker.Pass || c.want != "" && (len(r.Reasons) == 0 || r.Reasons[0].Invariant != c.want) || !strings.Contains(r.Explain(), c.says) {
				t.Errorf("%s, want the violation %q:\n%s", r.Verdict, c.want, r.Explain())
			}
		})
	}
}

func TestSelfCheckOfOwnFunctions(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of many stores")
	scenarios.SelfCheck(t, seatsWith(withEverything))
}

func TestInboxInMemoryIsJudged(t *testing.T) {
	for repeats, want := range map[bool]checker.Verdict{false: checker.Pass, true: checker.Violated} {
		var open atomic.Int64
		r := exploreFunctions(t, adapters.InMemory(func() adapters.Store {
			var seen sync.Map
			open.Add(1)
			return adapters.Inbox{Forever: true, Close: func() { open.Add(-1) }, Once: func(ctx context.Context, c adapters.Call) (bool, error) {
				_, duplicate := seen.LoadOrStore(c.Key(), true)
				if duplicate && !repeats {
					return false, nil
				}
				_ = c.Apply(ctx) // the mark comes first, so this inbox is right only for a handler that cannot fail
				return !duplicate, nil
			}}
		}))
		if r.Verdict != want || open.Load() != 0 {
			t.Errorf("%s with %d open inboxes, want %s and none:\n%s", r.Verdict, open.Load(), want, r.Explain())
		}
	}
}

func TestClaimWithoutEndGetsNoPass(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of many stores")
	r := exploreFunctions(t, adapters.InMemory(func() adapters.Store {
		var seen sync.Map
		return adapters.ByKey{Forever: true, Contract: model.Contract{NoLease: true},
			Begin: func(_ context.Context, c adapters.Call) (bool, error) {
				_, duplicate := seen.LoadOrStore(c.Key(), true)
				return !duplicate, nil
			},
			Complete: func(_ context.Context, c adapters.Call) error { seen.Store(c.Key(), true); return nil },
		}
	}))
	if r.Verdict != checker.Violated || !strings.Contains(r.Explain(), "no worker can take over") {
		t.Errorf("%s, want a violation for a stuck message:\n%s", r.Verdict, r.Explain())
	}
}

func TestInboxMayTurnRivalAway(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of many stores")
	for stayLocked, want := range map[bool]checker.Verdict{false: checker.Pass, true: checker.Violated} {
		r := exploreFunctions(t, adapters.InMemory(func() adapters.Store {
			var locks, seen sync.Map
			return adapters.Inbox{Forever: true, Once: func(ctx context.Context, c adapters.Call) (bool, error) {
				if _, held := locks.LoadOrStore(c.Key(), true); held {
					return false, errors.New("already in progress")
				}
				_, duplicate := seen.LoadOrStore(c.Key(), true)
				if runtime.Gosched(); !duplicate || !stayLocked {
					defer locks.Delete(c.Key())
				}
				if duplicate {
					return false, nil
				}
				err := c.Apply(ctx)
				if err != nil {
					seen.Delete(c.Key())
				}
				return err == nil, err
			}}
		}))
		if r.Verdict != want {
			t.Errorf("%s, want %s:\n%s", r.Verdict, want, r.Explain())
		}
	}
}

// byClocks is a store whose claims and DONE records end by the given clocks.
func byClocks(lease, ttl func(adapters.Call) time.Time) adapters.Harness {
	return adapters.InMemory(func() adapters.Store {
		claimed, done := map[string]time.Time{}, map[string]time.Time{}
		return adapters.ByKey{TTL: time.Hour,
			Begin: func(_ context.Context, c adapters.Call) (bool, error) {
				if lease(c).Before(claimed[c.Key()]) || ttl(c).Before(done[c.Key()]) {
					return false, nil
				}
				claimed[c.Key()] = lease(c).Add(c.Lease())
				return true, nil
			},
			Complete: func(_ context.Context, c adapters.Call) error {
				done[c.Key()] = ttl(c).Add(time.Hour)
				return nil
			},
		}
	})
}

func TestPlansSkipAheadOnlyIfEverythingGoesByNow(t *testing.T) {
	passed, own := adapters.Call.Now, func(adapters.Call) time.Time { return time.Now() }
	var clocks []model.Clock
	for _, h := range []adapters.Harness{byClocks(passed, passed), byClocks(passed, own), byClocks(own, passed), byClocks(own, own)} {
		clocks = append(clocks, h.Contract.Clock)
	}
	if want := []model.Clock{model.CallerClock, model.ServerClock, model.ServerClock, model.ServerClock}; !slices.Equal(clocks, want) {
		t.Errorf("the clocks are %v, want %v", clocks, want)
	}
}

func TestTTLThatNoPlanAwaitsMakesPassPartial(t *testing.T) {
	h := seatsWith(func(_ *seats, f *seatFunctions) { f.Forever, f.TTL = false, time.Hour }) // it never ends
	r, err := scenarios.Explore(t.Context(), h, scenarios.Only(scenarios.Stepped), scenarios.Plans(1))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(r.Shortfalls, func(s checker.Shortfall) bool { return strings.Contains(s.What, "a TTL of at most 10s") }) {
		t.Errorf("%s lacks the shortfall of the TTL: %+v", r.Verdict, r.Shortfalls)
	}
}

func TestBadFunctionsNameTheField(t *testing.T) {
	begins := func(do func(adapters.Call) error) func(*seats, *seatFunctions) {
		return func(_ *seats, f *seatFunctions) {
			f.Begin = func(_ context.Context, c adapters.Call) (*seat, bool, error) { return new(seat), true, do(c) }
		}
	}
	one := &seats{of: map[string]*seat{}}
	for want, edit := range map[string]func(*seats, *seatFunctions){
		"ByClaim.Begin is not set":                     func(_ *seats, f *seatFunctions) { f.Begin = nil },
		"ByClaim.Complete is not set":                  func(_ *seats, f *seatFunctions) { f.Complete = nil },
		"ByClaim.Prune, TTL and Forever are all unset": func(_ *seats, f *seatFunctions) { f.Forever = false },
		"ByClaim.Forever is set beside":                func(_ *seats, f *seatFunctions) { f.TTL = time.Hour },
		"ByClaim.Lease is negative":                    func(_ *seats, f *seatFunctions) { f.Lease = -1 },
		"set CompleteByKey instead":                    func(_ *seats, f *seatFunctions) { f.Contract.CompletesByKey = "why not" },
		"opens the store panicked: no disk":            func(*seats, *seatFunctions) { scenarios.Must(0, errors.New("no disk")) },
		"share their records":                          func(s *seats, _ *seatFunctions) { s.of = one.of },
		"failed for a new message: no table":           begins(func(adapters.Call) error { return errors.New("no table") }),
		"panicked in its first calls: oops":            begins(func(adapters.Call) error { panic("oops") }),
		"must pass Call.Key":                           begins(func(c adapters.Call) error { c.ID(); return nil }),
		"set ByClaim.Lease":                            begins(func(c adapters.Call) error { c.Key(); return nil }),
		"ByClaim.Lease is 1m0s, but plans have to wait in real time, because the store does not use Call.Now": func(s *seats, f *seatFunctions) {
			begins(func(c adapters.Call) error { c.Key(); return nil })(s, f)
			f.Lease = time.Minute
		},
		"a DONE message was still refused when Call.Now was four TTLs later": func(_ *seats, f *seatFunctions) {
			f.Forever, f.TTL, f.Lease = false, time.Hour, time.Minute
		},
		"set ErrBusy": func(s *seats, f *seatFunctions) {
			f.Begin = func(ctx context.Context, c adapters.Call) (*seat, bool, error) {
				if claim, granted, _ := s.take(ctx, c); granted {
					return claim, true, nil
				}
				return nil, false, errors.New("taken")
			}
		},
	} {
		if _, err := scenarios.Explore(t.Context(), seatsWith(edit), scenarios.Plans(1)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

// A sweep by one worker's clock removes the records of all. So no plan may let the clocks disagree.
func TestSweepByNowIsNoViolation(t *testing.T) {
	const ttl = time.Hour
	h := adapters.InMemory(func() adapters.Store {
		var mu sync.Mutex
		ends := map[string]time.Time{}
		return adapters.Inbox{TTL: ttl, Once: func(ctx context.Context, c adapters.Call) (bool, error) {
			mu.Lock()
			defer mu.Unlock()
			maps.DeleteFunc(ends, func(_ string, end time.Time) bool { return c.Now().After(end) })
			if _, done := ends[c.Key()]; done {
				return false, nil
			}
			if err := c.Apply(ctx); err != nil {
				return false, err
			}
			ends[c.Key()] = c.Now().Add(ttl)
			return true, nil
		}}
	})
	r, err := scenarios.Explore(t.Context(), h, scenarios.Only(scenarios.Chaos), scenarios.Classes("clock"), scenarios.Plans(500), scenarios.Seed(1))
	if err != nil || r.Verdict != checker.Pass {
		t.Errorf("%v\n%s", err, r.Explain())
	}
}

func TestLeaseAsLongAsWindowMakesPassPartial(t *testing.T) {
	for lease, want := range map[time.Duration]bool{time.Hour: false, model.DefaultWindow: true} {
		r, err := scenarios.Explore(t.Context(), seatsWith(func(_ *seats, f *seatFunctions) { f.Lease = lease }), scenarios.Only(scenarios.Stepped), scenarios.Plans(1))
		if got := slices.ContainsFunc(r.Shortfalls, func(s checker.Shortfall) bool { return strings.Contains(s.What, "the lease is as long") }); err != nil || got != want {
			t.Errorf("lease %v: %v, %+v", lease, err, r.Shortfalls)
		}
	}
}

// A plan's clock may stand still between a release and the next claim. A real one moves, but maybe not by a second.
func TestTimeMayBeTheToken(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of many stores")
	for unit, want := range map[time.Duration]checker.Verdict{time.Microsecond: checker.Pass, time.Second: checker.Violated} {
		r := exploreFunctions(t, adapters.InMemory(func() adapters.Store {
			s, since := &seats{of: map[string]*seat{}}, sync.Map{}
			ifOwner := func(c adapters.Call, token time.Time, do func(*seat)) error {
				s.mu.Lock()
				defer s.mu.Unlock()
				held := s.of[c.Key()]
				if owner, _ := since.Load(held); held == nil || held.done || owner != token {
					return errors.New("not your seat")
				}
				do(held)
				return nil
			}
			return adapters.ByClaim[time.Time]{Prune: s.prune,
				Begin: func(ctx context.Context, c adapters.Call) (time.Time, bool, error) {
					claim, granted, err := s.take(ctx, c)
					since.Store(claim, c.Now().UTC().Truncate(unit))
					return c.Now().UTC().Truncate(unit), granted, err
				},
				Complete: func(_ context.Context, c adapters.Call, token time.Time) error {
					return ifOwner(c, token, func(held *seat) { held.done, held.doneAt = true, c.Now() })
				},
				Release: func(_ context.Context, c adapters.Call, token time.Time) error {
					return ifOwner(c, token, func(*seat) { delete(s.of, c.Key()) })
				},
			}
		}))
		if r.Verdict != want {
			t.Errorf("tokens in units of %v: %s, want %s:\n%s", unit, r.Verdict, want, r.Explain())
		}
	}
}
