package adapters_test

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

// setAndDelete is SET NX, SET and DEL in memory.
type setAndDelete struct {
	facts model.Contract
	lease time.Duration // 0: a minute

	countsFromClaim, keepsLease, foldsCase bool
}

func (d setAndDelete) harness() adapters.Harness {
	const ttl = time.Hour
	return adapters.InMemory(func() adapters.Store {
		var mu sync.Mutex
		ends, claimed := map[string]time.Time{}, map[string]time.Time{}
		lock := func(c adapters.Call) (key string) {
			mu.Lock()
			if d.foldsCase {
				return strings.ToLower(c.Key())
			}
			return c.Key()
		}
		return adapters.ByKey{TTL: ttl, Lease: max(d.lease, time.Minute), Contract: d.facts,
			Begin: func(_ context.Context, c adapters.Call) (bool, error) {
				key := lock(c)
				defer mu.Unlock()
				if c.Now().Before(ends[key]) {
					return false, nil
				}
				ends[key], claimed[key] = c.Now().Add(c.Lease()), c.Now()
				return true, nil
			},
			Complete: func(_ context.Context, c adapters.Call) error {
				key := lock(c)
				defer mu.Unlock()
				switch {
				case d.keepsLease:
					ends[key] = c.Now().Add(c.Lease())
				case d.countsFromClaim && ends[key].Equal(claimed[key].Add(c.Lease())) && c.Now().Before(ends[key]):
					ends[key] = claimed[key].Add(ttl)
				default:
					ends[key] = c.Now().Add(ttl)
				}
				return nil
			},
			Release: func(_ context.Context, c adapters.Call) error {
				key := lock(c)
				defer mu.Unlock()
				delete(ends, key)
				return nil
			},
		}
	})
}

// withoutLease is a store whose claims never end.
func withoutLease(s *seats, f *seatFunctions) {
	f.Contract.NoLease = true
	f.Begin = s.takeAfter(func(_, _ time.Time) bool { return false })
	f.Done = func(refused *seat) bool { return refused.done }
}

// ignoresLateCompletion returns nil to a stale owner, as an UPDATE does whose count is not read.
func ignoresLateCompletion(_ *seats, f *seatFunctions) {
	complete := f.Complete
	f.Complete = func(ctx context.Context, c adapters.Call, claim *seat) error {
		_ = complete(ctx, c, claim)
		return nil
	}
}

func exploreAccepting(t *testing.T, h adapters.Harness, risks ...model.Risk) checker.Report {
	t.Helper()
	opts := []scenarios.Option{scenarios.Without(scenarios.Concurrent), scenarios.Plans(300), scenarios.Seed(1), scenarios.Budget(2 * time.Minute)}
	for _, risk := range risks {
		opts = append(opts, scenarios.Accept(risk, "a <b>reason</b>"))
	}
	return scenarios.Must(scenarios.Explore(t.Context(), h, opts...))
}

// listed names each finding by its lines, or else by its invariant.
func listed(r checker.Report) (names []string) {
	name := regexp.MustCompile(`(?:\(scenarios\.|\{)(\w+)`)
	for _, f := range r.Findings {
		if f.Lines == nil {
			names = append(names, string(f.Invariant))
		}
		for _, line := range f.Lines {
			names = append(names, name.FindStringSubmatch(line)[1])
		}
	}
	return names
}

func TestOneRunListsBugsAndLimits(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	const byKey, nothingElse = "LateWorker ReleaseAfterComplete", "Apart from that, the run found nothing"
	for name, c := range map[string]struct {
		harness    adapters.Harness
		want, rest string
	}{
		"a release by key":        {setAndDelete{}.harness(), byKey, nothingElse},
		"a window from the claim": {setAndDelete{countsFromClaim: true}.harness(), byKey + " WindowFromClaim", nothingElse},
		"a lease of one window":   {setAndDelete{lease: time.Hour}.harness(), byKey, "scenarios.CrashBlocksMessage"},
		"no lease":                {seatsWith(withoutLease), "CrashBlocksMessage", nothingElse},
		"an idle late completion": {seatsWith(ignoresLateCompletion), "LateWorker", nothingElse},
		"a bug behind the limits": {setAndDelete{keepsLease: true}.harness(), "RememberedInWindow " + byKey, "the message comes again later"},
		"a choice on no list":     {setAndDelete{foldsCase: true}.harness(), "KeysIndependent " + byKey, "follows an unusual key"},
		"a bug behind that choice": {
			setAndDelete{foldsCase: true, keepsLease: true}.harness(), "KeysIndependent RememberedInWindow " + byKey, "the message comes again later",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := exploreAccepting(t, c.harness)
			if r.Verdict == checker.Pass || strings.Join(listed(r), " ") != c.want || !strings.Contains(r.AfterFindings, c.rest) {
				t.Errorf("got %v, want %s, and then %q:\n%s", listed(r), c.want, c.rest, r.Explain())
			}
			if len(r.Accepted) > 0 {
				t.Errorf("the report says that the test accepts %v", r.Accepted)
			}
		})
	}
}

func TestStatedLimitsPass(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	byKey := []model.Risk{model.LateWorker, model.ReleaseAfterComplete}
	for name, c := range map[string]struct {
		harness adapters.Harness
		needed  []model.Risk
	}{
		"a release by key":        {setAndDelete{}.harness(), byKey},
		"a window from the claim": {setAndDelete{countsFromClaim: true, facts: model.Contract{WindowFromClaim: true}}.harness(), byKey},
		"a lease of one window":   {setAndDelete{lease: time.Hour}.harness(), model.Risks()},
		"no lease":                {seatsWith(withoutLease), []model.Risk{model.CrashBlocksMessage}},
		"an idle late completion": {seatsWith(ignoresLateCompletion), []model.Risk{model.LateWorker}},
		"no limit":                {seatsWith(withEverything), nil},
	} {
		t.Run(name, func(t *testing.T) {
			r := exploreAccepting(t, c.harness, model.Risks()...)
			if r.Verdict != checker.Pass || r.Scope.LateOwnersOpen || r.Scope.LeaseFillsWindow || len(r.Accepted) != len(model.Risks()) {
				t.Fatalf("%s\n%v\n%v", r.Explain(), r.Shortfalls, r.Accepted)
			}
			for _, a := range r.Accepted {
				if strings.Contains(a.Seen, "the line can go") == slices.Contains(c.needed, a.Risk) {
					t.Errorf("the store needs %v, but the pass says %s", c.needed, a)
				}
			}
			html := string(scenarios.Must(page.HTML(&r)))
			if !strings.Contains(html, "a &lt;b&gt;reason") || strings.Contains(html, `<pre class="steps">`) != slices.Contains(c.needed, model.LateWorker) {
				t.Error("the page lacks the reason as text, or the steps")
			}
		})
	}
}

func TestRisksHideNoBug(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	deleteAny := func(s *seats, c adapters.Call) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.of, c.Key())
		return nil
	}
	for name, edit := range map[string]func(*seats, *seatFunctions){
		"a release ignores its claim": func(s *seats, f *seatFunctions) {
			f.Release = func(_ context.Context, c adapters.Call, _ *seat) error { return deleteAny(s, c) }
		},
		"a completion ignores its claim": func(s *seats, f *seatFunctions) {
			f.Complete = func(_ context.Context, c adapters.Call, _ *seat) error {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.of[c.Key()].done = true
				return nil
			}
		},
		"a completion in time changes nothing": func(_ *seats, f *seatFunctions) {
			f.Complete = func(context.Context, adapters.Call, *seat) error { return nil }
		},
		"a stale Extend succeeds": func(s *seats, f *seatFunctions) {
			f.Extend = func(_ context.Context, c adapters.Call, claim *seat) error {
				_ = s.change(c, claim, func() { claim.ends = c.Now().Add(c.Lease()) })
				return nil
			}
		},
		"a release by key repeats a committed effect": func(s *seats, f *seatFunctions) {
			f.ReleaseByKey = func(_ context.Context, c adapters.Call) error { return deleteAny(s, c) }
			f.Complete = func(ctx context.Context, c adapters.Call, claim *seat) (err error) {
				stale := s.change(c, claim, func() {
					err = c.Apply(ctx)
					claim.done = err == nil
				})
				return errors.Join(stale, err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, risks := range [][]model.Risk{nil, model.Risks()} {
				r := exploreAccepting(t, seatsWith(edit), risks...)
				if r.Verdict != checker.Violated || len(r.Findings) > 0 && r.Findings[0].Lines != nil {
					t.Fatalf("with %v, want a violation that nothing explains:\n%s", risks, r.Explain())
				}
				if stored := scenarios.Must(checker.JudgeText(r.History)); stored.Verdict != checker.Violated {
					t.Errorf("the stored history gets the verdict %s", stored.Verdict)
				}
			}
		})
	}
}

func TestEachRiskExcusesOnlyItself(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	for accepted, other := range map[model.Risk]string{model.LateWorker: "ReleaseAfterComplete", model.ReleaseAfterComplete: "LateWorker"} {
		if r := exploreAccepting(t, setAndDelete{}.harness(), accepted); !slices.Equal(listed(r), []string{other}) {
			t.Errorf("with %s, want a finding for %s:\n%s", accepted, other, r.Explain())
		}
	}
}

func TestAcceptRefusesBadInput(t *testing.T) {
	late := scenarios.Accept(scenarios.LateWorker, "handlers time out")
	for want, opts := range map[string][]scenarios.Option{
		"without a reason": {scenarios.Accept(scenarios.LateWorker, " ")},
		"is no risk":       {scenarios.Accept("Race", "it is rare")},
		"twice":            {late, late},
	} {
		if _, err := scenarios.Explore(t.Context(), setAndDelete{}.harness(), opts...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestRightChoicesAreNotAccused(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	refusing := func(isBad func(adapters.Call) bool) func(*seats, *seatFunctions) {
		return func(s *seats, f *seatFunctions) {
			f.Begin = func(ctx context.Context, c adapters.Call) (*seat, bool, error) {
				if isBad(c) {
					return nil, false, errors.New("bad key")
				}
				return s.take(ctx, c)
			}
		}
	}
	plain := regexp.MustCompile(`^[\w:-]+$`)
	for name, edit := range map[string]func(*seats, *seatFunctions){
		"a reserved separator": refusing(func(c adapters.Call) bool { return strings.Contains(c.Key(), "->") }),
		"only plain keys":      refusing(func(c adapters.Call) bool { return !plain.MatchString(c.Key()) }),
		"no short ids":         refusing(func(c adapters.Call) bool { return len(c.ID()) < 16 }),
		"no very short ids":    refusing(func(c adapters.Call) bool { return len(c.ID()) < 4 }),
		"a sweep in each Begin": func(s *seats, f *seatFunctions) {
			held := map[*seat]bool{}
			f.Begin = func(ctx context.Context, c adapters.Call) (*seat, bool, error) {
				claim, granted, err := s.take(ctx, c)
				s.mu.Lock()
				defer s.mu.Unlock()
				held[claim] = true
				for old := range held {
					if old.done || !c.Now().Before(old.ends) {
						old.ends = time.Time{}
						delete(held, old)
					}
				}
				return claim, granted, err
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if r := exploreAccepting(t, seatsWith(edit)); r.Verdict != checker.Pass {
				t.Error(r.Explain())
			}
		})
	}
}
