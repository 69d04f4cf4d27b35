package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Summary is the text of a passed test: how much happened, what was checked, and what was not. It fits one screen.
func Summary(r *checker.Report) string {
	if r.OfHandler() {
		return handlerSummary(r)
	}
	var b screen
	c := &r.Counts
	fmt.Fprintf(&b, "%s: %s, %d plans (%d distinct), %d operations; seed %d\n", r.Store, verdictOf(r), c.Plans, c.Distinct, c.Operations, r.Seed)
	b.shortfalls(r)
	if runs, again := strings.CutPrefix(r.Replay, "0 of "); again {
		b.line("the plan passed %s of %s times", runs, runs)
	}
	b.line("%d claims, %d takeovers, %d stale calls, %d unseen replies, %d faults", c.Claims, c.Takeovers, c.Stale, c.Unseen, c.Faults)
	b.line("facts: %s; capabilities: %s; missing: %s", target.OrNone(r.Facts), target.OrNone(r.Capabilities), target.OrNone(r.Missing))
	b.evidence(r)
	if tried := slices.DeleteFunc(slices.Clone(r.Matrix), func(c checker.MatrixCell) bool { return c.NotTried != "" }); len(tried) > 0 {
		b.line("guarantee matrix (messages by fault class and kind of effect; \"exactly once\" takes %d):", checker.EnoughMessages)
		for line := range strings.Lines(tried.String()) {
			b.WriteString("  " + line)
		}
	}
	b.notChecked(r)
	if len(r.Files) == 0 {
		b.line("EFFECTONCE_OUT=folder writes a page with the rest")
	}
	return b.String()
}

func verdictOf(r *checker.Report) string {
	if r.Completeness == "" {
		return string(r.Verdict)
	}
	return fmt.Sprintf("%s, %s", r.Verdict, r.Completeness)
}

type screen struct{ strings.Builder }

func (b *screen) line(format string, args ...any) { fmt.Fprintf(b, "  "+format+"\n", args...) }

// shownShortfalls keeps the summary of a small run on one screen.
const shownShortfalls = 3

func (b *screen) shortfalls(r *checker.Report) {
	for _, s := range r.Shortfalls[:min(len(r.Shortfalls), shownShortfalls)] {
		b.line("partial: %s", s.What)
	}
	if more := len(r.Shortfalls) - shownShortfalls; more > 0 {
		b.line("partial: %d more, which report.json lists", more)
	}
	if slices.ContainsFunc(r.Shortfalls, func(s checker.Shortfall) bool { return s.Tier != "" }) && r.Shard == "" {
		b.line("scenarios.Complete() or EFFECTONCE_COMPLETE=1 takes the time for all tiers and classes that the test has chosen")
	}
}

func (b *screen) evidence(r *checker.Report) {
	if kept := slices.DeleteFunc(slices.Clone(r.HandWritten), func(name string) bool { return !strings.HasPrefix(name, "testdata") }); len(kept) > 0 {
		b.line("kept plans that passed: %d", len(kept))
	}
	if r.Search != nil {
		b.line("pair search: %s", r.Search)
	}
	if r.Lockstep != nil {
		b.line("lockstep: %s", r.Lockstep)
	}
	for _, observed := range r.Observed {
		b.line("%s", observed)
	}
	if c := r.Coverage; c != nil {
		b.line("fault coverage: %d of %d places (operation, state, request or reply, fault)", c.Covered, c.Places)
	}
	var hits []string
	for _, name := range slices.Sorted(maps.Keys(r.Toxics)) {
		hits = append(hits, fmt.Sprint(name, " ", r.Toxics[name]))
	}
	if hits != nil {
		b.line("hit in flight: %s", strings.Join(hits, ", "))
	}
	if len(r.Bounds) > 0 {
		rarest := slices.MinFunc(r.Bounds, func(a, b checker.Bound) int { return cmp.Compare(a.Plans, b.Plans) })
		b.line("rarest of %d situations: %q in %d plans, so violations below %.1f %% (95 %% confidence)", len(r.Bounds), rarest.What, rarest.Plans, 100*rarest.Below)
	}
	if r.Counts.LateRedeliveries > 0 {
		b.line("a redelivery after the window repeats the effect: %d of %d", r.Counts.LateRepeated, r.Counts.LateRedeliveries)
	}
	if r.Reached[run.UnknownProtocol] > 0 {
		b.line("the proxy does not know the server's protocol: it takes a pause for the end of a request, and a handshake for a request")
	}
}

// notChecked writes one line for each reason.
func (b *screen) notChecked(r *checker.Report) {
	var reasons []string
	names := map[string][]string{}
	add := func(name, why string) {
		if names[why] == nil {
			reasons = append(reasons, why)
		}
		if !slices.Contains(names[why], name) {
			names[why] = append(names[why], name)
		}
	}
	for _, u := range r.Unchecked {
		if u.Of > 0 {
			u.Why += fmt.Sprintf("; violated %d times of %d", u.Broken, u.Of)
		}
		add(string(u.Invariant), u.Why)
	}
	for _, c := range r.Matrix {
		// A class that ran with another kind of effect has its row in the matrix.
		if !slices.ContainsFunc(r.Matrix, func(d checker.MatrixCell) bool { return d.FaultClass == c.FaultClass && d.NotTried == "" }) {
			add(c.FaultClass, c.NotTried)
		}
	}
	for _, why := range reasons {
		b.line("not checked: %s (%s)", strings.Join(names[why], ", "), why)
	}
	for _, gap := range r.Gaps {
		b.line("not checked: %s", gap)
	}
}
