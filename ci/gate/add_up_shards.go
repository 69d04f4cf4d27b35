package main

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
)

// merge adds up all shards of one test. The sum equals the report of one run with all their plans, because each shard draws other
// plans, and only the first one plays those that are the same in every run.
func merge(shards []input) input {
	all := input{path: shards[0].path, report: shards[0].report, shards: len(shards)}
	all.isOutdated = slices.ContainsFunc(shards, func(in input) bool { return in.isOutdated })
	r := &all.report
	r.Shard, r.Reached, r.Matrix, r.Unchecked, r.Gaps, r.Bounds = "", map[string]int{}, nil, nil, nil, nil
	r.Counts, r.Effects, r.HandWritten, r.MissedSituations = checker.Counts{}, checker.Effects{}, nil, nil
	r.Seconds, r.Toxics, r.Observed, r.RandomPlans = 0, nil, nil, map[string]int{}
	r.NotReached, r.RuledOut, r.Doubts, r.Withdrawn = nil, nil, nil, nil
	r.Accepted = nil
	r.Stated = nil
	r.Facts = nil
	r.Table = nil
	distinct := map[uint64]bool{}
	for i := range shards {
		one := &shards[i].report
		for _, h := range one.PlanHashes {
			distinct[h] = true
		}
		if n := len(one.PlanHashes); n > 0 && n < one.Counts.Distinct {
			r.Gaps = append(r.Gaps, fmt.Sprintf("shard %s: only %d of its %d distinct plans are in %s, and count as distinct", one.Shard, n, one.Counts.Distinct, hashesFile))
		}
		r.Counts.Add(one.Counts)
		r.Effects.Add(one.Effects)
		r.Seconds += one.Seconds
		for name, n := range one.Reached {
			r.Reached[name] += n
		}
		for tier, n := range one.RandomPlans {
			r.RandomPlans[tier] += n
		}
		for name, n := range one.Toxics {
			if r.Toxics == nil {
				r.Toxics = map[string]int{}
			}
			r.Toxics[name] += n
		}
		r.HandWritten = wording.AppendNew(r.HandWritten, one.HandWritten...)
		r.NotReached = wording.AppendNew(r.NotReached, one.NotReached...)
		r.RuledOut = wording.AppendNew(r.RuledOut, one.RuledOut...)
		r.Doubts = wording.AppendNew(r.Doubts, one.Doubts...)
		r.KeepEvidence(&checker.Report{Withdrawn: one.Withdrawn})
		r.Gaps = wording.AppendNew(r.Gaps, one.Gaps...)
		r.Observed = wording.AppendNew(r.Observed, one.Observed...)
		r.HasUnstatedCap = r.HasUnstatedCap || one.HasUnstatedCap
		addAccepted(r, one.Accepted)
		r.Stated = wording.AppendNew(r.Stated, one.Stated...)
		r.Facts = wording.AppendNew(r.Facts, one.Facts...)
		r.Table = r.Table.Add(one.Table...)
		addUnchecked(r, one.Unchecked)
		addMatrix(r, one.Matrix)
	}
	r.Counts.Distinct, r.PlanHashes = len(distinct), nil
	r.Coverage = addCoverage(shards)
	addSearches(r, shards)
	addSituations(r, shards)
	all.failed = addVerdicts(r, shards)
	r.Assess()
	return all
}

// addSituations lists the situations that no shard reached, and how rare a violation is in the others.
func addSituations(r *checker.Report, shards []input) {
	for i := range shards {
		for _, name := range shards[i].report.MissedSituations {
			if r.Reached[name] == 0 {
				r.MissedSituations = wording.AppendNew(r.MissedSituations, name)
			}
		}
		for _, b := range shards[i].report.Bounds {
			if !slices.ContainsFunc(r.Bounds, func(known checker.Bound) bool { return known.What == b.What }) {
				r.Bounds = append(r.Bounds, checker.BoundOf(b.What, min(r.Reached[b.What], r.Counts.Distinct)))
			}
		}
	}
}

// addVerdicts takes the worst verdict, and returns the shards that the summary has to explain. A shard that only missed
// situations does not count if others reached them.
func addVerdicts(r *checker.Report, shards []input) (failed []input) {
	r.Verdict, r.Limit, r.OnlyMissed = checker.Pass, "", false
	for i := range shards {
		one := &shards[i].report
		if one.Verdict == checker.Pass || one.OnlyMissed && len(r.MissedSituations) == 0 {
			continue
		}
		if known := outcomeOf(r.Verdict); worse(known, outcomeOf(one.Verdict)) != known {
			r.Verdict, r.Limit = one.Verdict, fmt.Sprintf("shard %s: %s", one.Shard, one.Limit)
		}
		if !one.OnlyMissed { // the sum says what all shards missed
			failed = append(failed, shards[i])
		}
	}
	return failed
}

// addAccepted prefers a shard in which the risk came true, because the effect count must then name that exception.
func addAccepted(r *checker.Report, more []checker.AcceptedRisk) {
	for _, risk := range more {
		at := slices.IndexFunc(r.Accepted, func(known checker.AcceptedRisk) bool { return known.Risk == risk.Risk })
		switch {
		case at < 0:
			r.Accepted = append(r.Accepted, risk)
		case r.Accepted[at].Steps == "" && risk.Steps != "":
			r.Accepted[at] = risk
		}
	}
}

func addUnchecked(r *checker.Report, more []checker.UncheckedInvariant) {
	for _, u := range more {
		at := slices.IndexFunc(r.Unchecked, func(known checker.UncheckedInvariant) bool {
			return known.Invariant == u.Invariant && known.Why == u.Why
		})
		if at < 0 {
			r.Unchecked = append(r.Unchecked, u)
			continue
		}
		r.Unchecked[at].Broken += u.Broken
		r.Unchecked[at].Of += u.Of
	}
}

// addMatrix adds cell by cell. A combination was tried if one shard tried it.
func addMatrix(r *checker.Report, more checker.Matrix) {
	for _, c := range more {
		at := slices.IndexFunc(r.Matrix, func(known checker.MatrixCell) bool {
			return known.EffectMode == c.EffectMode && known.FaultClass == c.FaultClass
		})
		if at < 0 {
			r.Matrix = append(r.Matrix, c)
			continue
		}
		known := &r.Matrix[at]
		if c.NotTried == "" || known.Plans == 0 && known.NotTried != "" {
			known.NotTried = c.NotTried
		}
		known.Add(c)
	}
}

// addCoverage adds the places that any shard has hit to those of the shard that knows most places. That is the first one: it
// plays the hand-written plans, which find out how many requests a call has.
func addCoverage(shards []input) *checker.Coverage {
	var most *checker.Coverage
	hit := map[checker.FaultPlace]bool{}
	for i := range shards {
		c := shards[i].report.Coverage
		if c == nil {
			continue
		}
		for _, place := range c.Hit {
			hit[place] = true
		}
		if most == nil || c.Places > most.Places {
			most = c
		}
	}
	if most == nil {
		return nil
	}
	all := &checker.Coverage{Places: most.Places, Covered: most.Covered, Rows: slices.Clone(most.Rows)}
	for _, place := range most.Missing {
		if !hit[place] {
			all.Missing = append(all.Missing, place)
			continue
		}
		all.Covered++
		for i := range all.Rows {
			if row := &all.Rows[i]; row.Operation == place.Operation && row.State == place.State {
				row.Covered++
			}
		}
	}
	return all
}
