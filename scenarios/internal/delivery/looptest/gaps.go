package looptest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// gaps collects what the plans of a test could not show.
type gaps struct {
	mu       sync.Mutex
	texts    []string
	happened map[string]bool   // by the name of each fault that a plan had
	whyNot   map[string]string // by the same names
}

func newGaps() *gaps {
	return &gaps{happened: map[string]bool{}, whyNot: map[string]string{}}
}

func (f *fault) name() string {
	if f.Point == plan.AfterCommit {
		return fmt.Sprintf("%s %s", f.Fault, f.Point)
	}
	return string(f.Fault)
}

func (g *gaps) add(texts ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.texts = appendNew(g.texts, texts...)
}

func appendNew(all []string, texts ...string) []string {
	for _, text := range texts {
		if !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all
}

func (g *gaps) cannotTry(f *fault, why string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.whyNot[f.name()] = why
}

// note reports whether a fault of a finished plan has happened.
func (g *gaps) note(f *fault) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	happened := f.fired && (f.hit == nil || f.hit())
	g.happened[f.name()] = g.happened[f.name()] || happened
	return happened
}

type gap struct {
	is   bool
	text string
}

func thatHold(all []gap) (texts []string) {
	for _, g := range all {
		if g.is {
			texts = append(texts, g.text)
		}
	}
	return texts
}

// complete adds to a report what the test has assumed, and what it has not checked. All plans have ended.
func (s *suite) complete(r *checker.Report) {
	g, c := s.gaps, s.config
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.MayRepeat {
		r.Facts = append(r.Facts, checker.RepeatsAccepted)
	}
	if s.watch != nil {
		r.Facts, r.Observed = append(r.Facts, checker.ResultsWatched), append(r.Observed, s.watch.oracle.Claim())
	}
	r.Observed = append(r.Observed, s.measured...)
	if !s.holdsBack {
		r.Observed = append(r.Observed, fmt.Sprintf("recovery time %v: a loop that leaves a message waiting for longer is stuck (option RecoversWithin)", s.recovery()))
	}
	demands := thatHold([]gap{
		{s.Upstream != "" && s.requests == 0, "faults of the database, because the kit saw no request that belongs to a message"},
		{s.watch != nil && c.KeepsOrder, "the order of watched effects; InOrder sees only those through Apply, ApplyTx and the provider"},
		{s.watchesTotal() && c.MayRepeat, "a lost effect beside a repeated one, because they cancel out in the watched total; watch each message with $1"},
		{observe.Has(s.Harness, adapters.CleansUp) && !s.ages, "the cleanup job, because the data cannot be aged"},
		{c.RedeliveryWindow > 0 && !s.ages, "the RedeliveryWindow, because the data cannot be aged"},
	})
	for _, demand := range demands {
		r.Gaps, r.Doubts = append(r.Gaps, demand), append(r.Doubts, "the kit could not check "+demand)
	}
	r.Gaps = append(r.Gaps, thatHold([]gap{
		{!c.ResendsEvents && !c.MayRepeat, "an event that comes again under a new id (option ResendsEvents)"},
		{!c.RecoversPanics, "a panic in the handler (option RecoversPanics)"},
		{!c.Loop.SkipsPoison, "a message that fails for ever (option SkipsPoison)"},
		{!c.Loop.SkipsUndecodable, "a message that cannot be decoded (option SkipsUndecodable)"},
		{!c.Loop.StopsCleanly && c.MayRepeat, "that an orderly stop repeats nothing (option StopsCleanly)"},
		{s.skips, "the effect of a message that failed more than once, because the loop skips such a message and keeps no dead letter"},
		{g.happened[string(plan.Poisoned)] && !s.asides.Load() && !s.skips, "a dead letter: the loop put no message aside, although one failed again and again; " +
			"if it should, does the place for dead letters exist, and are the retries short in the test?"},
		{s.holdsBack, fmt.Sprintf("a loop that stops, because this one holds messages back for %v even when nothing fails (option RecoversWithin)", s.recovery())},
		{s.Upstream != "" && s.Server.Kill == nil, "a crash of the database, because the kit does not control its server"},
		{s.watch != nil && s.watch.isBlind, "faults at exactly the message that a plan names, because the loop sends no id to its database"},
		{c.RedeliveryWindow == 0 && s.ages && !c.MayRepeat, "that a message is remembered for as long as the broker repeats it (option RedeliveryWindow)"},
		{s.oneAtATime, "plans side by side, because the loop keeps offsets that do not tell the plans' topics apart; if they lack the topic's name and it reads several topics, it loses messages"},
	})...)
	for _, name := range slices.Sorted(maps.Keys(g.happened)) {
		if !g.happened[name] {
			r.Gaps = append(r.Gaps, name+": "+cmp.Or(g.whyNot[name], "the loop never came to that point"))
		}
	}
	r.Gaps = appendNew(r.Gaps, g.texts...)
}
