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

// comparison is what got worse since an earlier run of the same tests.
type comparison struct {
	with  string // the folder of the earlier run
	worse []string
	err   error // the earlier run cannot be read
}

// compare compares the reports that passed with those in a folder. A failed run stops early, so its counts say nothing.
func compare(dir string, now []input, skipped skips) *comparison {
	c := &comparison{with: dir}
	before := map[sameTest]*checker.Report{}
	earlier := mergeShards(readReports([]string{dir}))
	for i := range earlier {
		in := &earlier[i]
		if in.err != nil {
			c.err = cmp.Or(c.err, fmt.Errorf("%s: %w", in.path, in.err))
		} else if in.report.Verdict == checker.Pass {
			before[testOf(&in.report)] = &in.report // folders are read in the order of time, so the last run counts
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
			if r.Verdict == checker.Pass {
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
	return c
}

func (c *comparison) add(of sameTest, old, now *checker.Report) {
	say := func(format string, args ...any) {
		c.worse = append(c.worse, of.String()+": "+fmt.Sprintf(format, args...))
	}
	renamed := renamedSituations()
	for name, n := range old.Reached {
		if n > 0 && now.Reached[name]+now.Reached[renamed[name]] == 0 {
			say("no plan reached %q; %d did before", name, n)
		}
	}
	if before, after := covered(old.Coverage), covered(now.Coverage); after < before {
		say("faults hit %.1f %% of the places instead of %.1f %%%s", 100*after, 100*before, newlyMissed(old.Coverage, now.Coverage))
	}
	for _, u := range now.Unchecked {
		if !slices.ContainsFunc(old.Unchecked, func(known checker.UncheckedInvariant) bool { return known.Invariant == u.Invariant }) {
			say("%s is no longer checked: %s", u.Invariant, u.Why)
		}
	}
	for _, a := range now.Accepted {
		if !slices.ContainsFunc(old.Accepted, func(known checker.AcceptedRisk) bool { return known.Risk == a.Risk }) {
			say("accepts the new risk %s", a)
		}
	}
	sameWork := (old.Scope == nil) == (now.Scope == nil) // an older release had no lockstep, which takes time but counts no plans
	if before, after := speed(old), speed(now); sameWork && after < slower*before {
		say("%.1f plans a second instead of %.1f", after, before)
	}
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

// markdown writes the section of the summary.
func (c *comparison) markdown(b *strings.Builder) {
	switch {
	case c.err != nil:
		section(b, "No comparison with the baseline", codeLines([]string{c.err.Error()}))
	case len(c.worse) == 0:
		fmt.Fprintf(b, "\nNothing got worse since the baseline %s.\n", inlineCode(c.with))
	default:
		section(b, "Worse than the baseline", codeLines(c.worse))
	}
}
