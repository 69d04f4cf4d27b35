package postgres_test

import (
	"testing"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

func TestRoundTrips(t *testing.T) {
	f := newFixture(t)
	s, proxy := f.behindProxy(t)
	must(t, s.Warm(f.ctx))
	var r model.Record
	for _, c := range []struct {
		name  string
		trips int
		call  func() error
	}{
		{"begin", 1, func() (err error) { r, _, err = s.Begin(f.ctx, "c", "m", at(0), lease); return err }},
		{"begin, refused", 1, func() error { _, _, err := s.Begin(f.ctx, "c", "m", at(0), lease); return err }},
		{"begin as", 1, func() error { _, _, err := s.BeginAs(f.ctx, "c", "m2", "n", at(0), lease); return err }},
		{"complete", 1, func() error { return s.Complete(f.ctx, "c", "m2", at(0)) }},
		{"commit effect", 3, func() error { return s.CommitEffect(f.ctx, "c", "m", r, at(0), model.Effect{ID: "e"}) }},
		{"complete claim", 1, func() error { return s.CompleteClaim(f.ctx, "c", "m", r, at(0)) }},
		{"begin", 1, func() (err error) { r, _, err = s.Begin(f.ctx, "c", "m3", at(0), lease); return err }},
		{"extend", 1, func() error { _, err := s.Extend(f.ctx, "c", "m3", r, at(0), lease); return err }},
		{"release", 1, func() error { return s.Release(f.ctx, "c", "m3", r, at(0), at(0), "why") }},
		{"begin", 1, func() (err error) { r, _, err = s.Begin(f.ctx, "c", "m3", at(0), lease); return err }},
		{"bury", 1, func() error { return s.Bury(f.ctx, "c", "m3", r, at(0), "why") }},
		{"replay", 1, func() error { return s.Replay(f.ctx, "c", "m3", at(0)) }},
		{"begin", 1, func() (err error) { r, _, err = s.Begin(f.ctx, "c", "m3", at(0), lease); return err }},
		{"complete result", 1, func() error { return s.CompleteResult(f.ctx, "c", "m3", r, at(0), []byte("0")) }},
		{"lookup", 1, func() error { _, _, err := s.Lookup(f.ctx, "c", "m"); return err }},
		{"prune", 1, func() error { _, err := s.Prune(f.ctx, at(lease)); return err }},
	} {
		trips, parsed := proxy.trips(), proxy.count('P')
		must(t, c.call())
		if got := proxy.trips() - trips; got != c.trips || proxy.count('P') != parsed {
			t.Errorf("%s took %d round trips and parsed %d statements; want %d and 0", c.name, got, proxy.count('P')-parsed, c.trips)
		}
	}
}

func TestInboxRoundTrips(t *testing.T) {
	f := newInboxFixture(t, postgres.Options{})
	inbox, proxy := f.inboxBehindProxy(t)
	apply := func() error { _, err := inbox.ApplyOnce(f.ctx, "c", "m", at(0), model.Effect{ID: "e"}); return err }
	for _, c := range []struct {
		name  string
		trips int
		call  func() error
	}{
		{"apply", 3, apply},
		{"apply, a duplicate", 2, apply},
		{"lookup", 1, func() error { _, _, err := inbox.Lookup(f.ctx, "c", "m"); return err }},
		{"prune", 1, func() error { _, err := inbox.Prune(f.ctx, at(0)); return err }},
	} {
		trips, parsed := proxy.trips(), proxy.count('P')
		must(t, c.call())
		if got := proxy.trips() - trips; got != c.trips || proxy.count('P') != parsed {
			t.Errorf("%s took %d round trips and parsed %d statements; want %d and 0", c.name, got, proxy.count('P')-parsed, c.trips)
		}
	}
}

func TestPrepareOnFirstUseParsesOnlyWhatCallsNeed(t *testing.T) {
	f := newFixture(t)
	parsedBy := func(onFirstUse bool) (firstCall, secondCall int) {
		proxy := newProxy(t, testDSN(t))
		options := postgres.OpenOptions{Options: postgres.Options{Schema: f.namespace}, Addr: proxy.addr(), PrepareOnFirstUse: onFirstUse}
		s, err := postgres.Open(f.ctx, testDSN(t), options)
		must(t, err)
		defer s.Close()
		_, _, err = s.Lookup(f.ctx, "c", "m")
		must(t, err)
		firstCall = proxy.count('P')
		_, _, err = s.Lookup(f.ctx, "c", "m")
		must(t, err)
		return firstCall, proxy.count('P') - firstCall
	}
	all, _ := parsedBy(false)
	if first, second := parsedBy(true); first > all/4 || second != 0 {
		t.Errorf("the first call parsed %d statements, and the second one %d; by default a connection parses %d", first, second, all)
	}
}
