package intime

import (
	"slices"
	"time"
)

// Result says that a plan has run in time, or why no try of it has.
type Result int

const (
	// InTime says that the last try counts.
	InTime Result = iota
	// CodeWaits says that each try stood still at the same step, as a Begin that blocks does. No machine would change that.
	CodeWaits
	// CodeIsSlow says that a try was late although the machine had a processor for it.
	CodeIsSlow
	// BusyMachine says that an idle machine might play the plan in time.
	BusyMachine
)

type lateTry struct {
	steps        []time.Duration
	hadProcessor bool // the machine was idle before and after it
}

func causeOf(tries []lateTry) Result {
	switch {
	case standsAtOneStep(tries):
		return CodeWaits
	case slices.ContainsFunc(tries, func(t lateTry) bool { return t.hadProcessor }):
		return CodeIsSlow
	}
	return BusyMachine
}

// standsAtOneStep compares the fastest time of each step. Load delays all steps, or other ones in each try. A wait of the code is
// always at the same step, is far longer than a usual step, and takes much of the run.
func standsAtOneStep(tries []lateTry) bool {
	fastest := slices.Clone(tries[0].steps)
	fastestRun := sum(fastest)
	for _, t := range tries[1:] {
		fastest = fastest[:min(len(fastest), len(t.steps))]
		for i := range fastest {
			fastest[i] = min(fastest[i], t.steps[i])
		}
		fastestRun = min(fastestRun, sum(t.steps))
	}
	if len(fastest) == 0 {
		return false
	}
	slices.Sort(fastest)
	usual := fastest[(len(fastest)-1)/2]
	longest := fastest[len(fastest)-1]
	return longest > 8*usual && longest > fastestRun/4
}

func sum(times []time.Duration) (total time.Duration) {
	for _, t := range times {
		total += t
	}
	return total
}
