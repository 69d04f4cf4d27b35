package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

// slower is the share of the earlier speed below which a test counts as slower. CI machines differ by a quarter from day to day.
const slower = 0.7

// certainHits is how many plans the gate has to expect in a situation before it misses it. Chance then spares all of them in about one
// of a million runs.
const certainHits = 14

// comparison is what got worse since an earlier run of the same tests.
type comparison struct {
	with    string // the folder of the earlier run
	worse   []string
	leftOut []string // what cannot be compared
	err     error    // the earlier run cannot be read
}

// compare compares the reports that passed with those in a folder. A failed run stops early, so its counts say nothing.
// But its test must not vanish.
func compare(dir string, now []input, skipped skips) *comparison {
	c := &comparison{with: dir}
	before := map[sameTest]*checker.Report{}
	earlier := mergeShards(readReports([]string{dir}))
	for i := range earlier {
		in := &earlier[i]
		if in.err != nil {
			c.err = cmp.Or(c.err, fmt.Errorf("%s: %w", in.path, in.err))
		} else if in.report.Verdict == checker.Pass || before[testOf(&in.report)] == nil {
			before[testOf(&in.report)] = &in.report // folders are read in the order of time, so the last pass counts
		}
	}
	for i := range now {
		if now[i].isOutdated {
			continue
		}
		r := &now[i].report
		of := testOf(r)
		if before[of] == nil {
			of.importPath = "" // older reports name no package
		}
		if old := before[of]; old != nil && now[i].err == nil {
			if old.Verdict == checker.Pass && r.Verdict == checker.Pass {
				c.add(testOf(r), old, r)
			}
			delete(before, of)
		}
	}
	for of := range before {
		problem := "has no report now"
		if skipped.cover(of) {
			problem = "was skipped now"
		}
		c.worse = append(c.worse, fmt.Sprintf("%s: %s", of, problem))
	}
	slices.Sort(c.worse)
	slices.Sort(c.leftOut)
	return c
}

func (c *comparison) add(of sameTest, old, now *checker.Report) {
	worse := newRisks(old, now)
	// Another kit plays other plans, and may know more invariants. An old report names no kit, but only later ones have a scope.
	isSameKit := old.Kit == now.Kit && (old.Scope == nil) == (now.Scope == nil)
	if isSameKit {
		worse = append(worse, lessChecked(old, now)...)
	}
	switch before, after := speed(old), speed(now); {
	case !isSameKit:
		c.leftOut = append(c.leftOut, of.String()+": situations, coverage, invariants and speed, because another version of the kit ran")
	case old.Conditions != now.Conditions:
		c.leftOut = append(c.leftOut, fmt.Sprintf("%s: speed, because it ran with %s, and now with %s", of, old.Conditions, now.Conditions))
	case after < slower*before:
		worse = append(worse, fmt.Sprintf("%.1f plans a second instead of %.1f", after, before))
	}
	for _, what := range worse {
		c.worse = append(c.worse, of.String()+": "+what)
	}
}

func newRisks(old, now *checker.Report) (worse []string) {
	for _, a := range now.Accepted {
		if !slices.ContainsFunc(old.Accepted, func(known checker.AcceptedRisk) bool { return known.Risk == a.Risk }) {
			worse = append(worse, fmt.Sprintf("accepts the new risk %s", a))
		}
	}
	var unlisted []checker.ServiceFact // earlier releases had these lines, and left them out of their reports
	if old.Kit != now.Kit && old.Stated == nil {
		unlisted = []checker.ServiceFact{checker.OneInstance, checker.IDs, checker.AcceptsKey, checker.RedeliveryWindow, checker.OnlyFirstChanges}
	}
	for _, fact := range now.Stated {
		if !slices.Contains(old.Stated, fact) && !slices.Contains(unlisted, fact.Name) {
			worse = append(worse, "states the new line "+fact.Line)
		}
	}
	return worse
}

func lessChecked(old, now *checker.Report) (worse []string) {
	renamed := renamedSituations()
	for name, n := range old.Reached {
		if now.Reached[name]+now.Reached[renamed[name]] == 0 && isBeyondChance(n, old, now) {
			worse = append(worse, fmt.Sprintf("no plan reached %q; %d did before", name, n))
		}
	}
	if before, after := covered(old.Coverage), covered(now.Coverage); after < before {
		missed := newlyMissed(old.Coverage, now.Coverage)
		worse = append(worse, fmt.Sprintf("faults hit %.1f %% of the places instead of %.1f %%%s", 100*after, 100*before, missed))
	}
	for _, u := range now.Unchecked {
		if !slices.ContainsFunc(old.Unchecked, func(known checker.UncheckedInvariant) bool { return known.Invariant == u.Invariant }) {
			worse = append(worse, fmt.Sprintf("%s is no longer checked: %s", u.Invariant, u.Why))
		}
	}
	return worse
}

// isBeyondChance reports whether today's plans would certainly reach a situation that so many of the earlier ones have reached.
func isBeyondChance(reached int, old, now *checker.Report) bool {
	expected := float64(reached)
	if now.Counts.Plans < old.Counts.Plans {
		expected *= float64(now.Counts.Plans) / float64(old.Counts.Plans)
	}
	return expected >= certainHits
}

// speed is how many plans ran in a second, on each machine.
func speed(r *checker.Report) float64 {
	if r.Seconds == 0 {
		return 0
	}
	return float64(r.Counts.Plans) / r.Seconds
}

func covered(c *checker.Coverage) float64 {
	if c == nil || c.Places == 0 {
		return 0
	}
	return float64(c.Covered) / float64(c.Places)
}

// newlyMissed lists the places that no fault hits any more.
func newlyMissed(old, now *checker.Coverage) string {
	if now == nil {
		return ""
	}
	var places []string
	for _, p := range now.Missing {
		if !slices.Contains(old.Missing, p) {
			places = append(places, fmt.Sprintf("%s on %s, %s", p.Operation, cmp.Or(string(p.State), "absent"), p.Fault))
		}
	}
	if len(places) == 0 {
		return ""
	}
	return "; not " + strings.Join(places, "; not ")
}

// outcome is for a gate that has to fail if something got worse. That proves no violation.
func (c *comparison) outcome() outcome {
	switch {
	case c.err != nil:
		return unusable
	case len(c.worse) > 0:
		return inconclusive
	}
	return pass
}

func (c *comparison) addTo(s *summary) {
	switch {
	case c.err != nil:
		s.section("No comparison with the baseline", codeLines([]string{c.err.Error()}))
	case len(c.worse) == 0:
		fmt.Fprintf(&s.overview, "\nNothing got worse since the baseline %s.\n", inlineCode(c.with))
	default:
		s.section("Worse than the baseline", codeLines(c.worse))
	}
	if len(c.leftOut) > 0 {
		s.section("Not compared with the baseline", codeLines(c.leftOut))
	}
}
