package main

import (
	"cmp"
	"slices"

	"github.com/effectonce/effectonce/checker"
)

const unevenSearch = "some shards completed a wider bound; the count of schedules leaves them out"

// addSearches adds up the searches of the shards. Each shard enumerates only its own part of a bound, so the sum has the bound
// of the shard that got least far.
func addSearches(r *checker.Report, shards []input) {
	if !slices.ContainsFunc(shards, func(in input) bool { return in.report.Search != nil }) {
		return
	}
	var searches []*checker.Search
	for i := range shards {
		searches = append(searches, cmp.Or(shards[i].report.Search, &checker.Search{}))
	}
	narrowest := slices.MinFunc(searches, func(a, b *checker.Search) int { return compareBounds(a.Completed, b.Completed) })
	sum := *narrowest
	sum.Completed = addSchedules(narrowest.Completed, searches)
	sum.Unfinished = addSchedules(narrowest.Unfinished, searches)
	sum.Faultless = addSchedules(narrowest.Faultless, searches)
	if slices.ContainsFunc(searches, func(s *checker.Search) bool { return s.Faultless == nil }) {
		sum.Faultless = nil
	}
	sum.Main = addMainSchedules(narrowest.Main, searches)
	r.Search = &sum

	gotFurther := func(s *checker.Search) bool { return compareBounds(s.Completed, narrowest.Completed) != 0 }
	if slices.ContainsFunc(searches, gotFurther) {
		r.Observed = append(r.Observed, unevenSearch)
	}
}

// addSchedules counts the schedules that the searches report for one bound.
func addSchedules(bound *checker.SearchBound, searches []*checker.Search) *checker.SearchBound {
	if bound == nil {
		return nil
	}
	sum := &checker.SearchBound{Preemptions: bound.Preemptions, Faults: bound.Faults}
	for _, s := range searches {
		for _, b := range []*checker.SearchBound{s.Completed, s.Faultless, s.Unfinished} {
			if compareBounds(b, bound) == 0 {
				sum.Schedules += b.Schedules
				sum.Skipped += b.Skipped
				break
			}
		}
	}
	return sum
}

// addMainSchedules counts the schedules from the main start states. It returns nil if a search has completed no such bound.
func addMainSchedules(bound *checker.SearchBound, searches []*checker.Search) *checker.SearchBound {
	if slices.ContainsFunc(searches, func(s *checker.Search) bool { return s.Main == nil }) {
		return nil
	}
	sum := &checker.SearchBound{Preemptions: bound.Preemptions, Faults: bound.Faults}
	for _, s := range searches {
		sum.Schedules += s.Main.Schedules
		sum.Skipped += s.Main.Skipped
	}
	return sum
}

// compareBounds orders nil before every bound.
func compareBounds(a, b *checker.SearchBound) int {
	limits := func(b *checker.SearchBound) []int {
		if b == nil {
			return nil
		}
		return []int{b.Faults, b.Preemptions}
	}
	return slices.Compare(limits(a), limits(b))
}
