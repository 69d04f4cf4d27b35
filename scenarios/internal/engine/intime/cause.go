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
	// CodeIsSlow says that several tries were late although the machine had a processor for them.
	CodeIsSlow
	// BusyMachine says that an idle machine might play the plan in time.
	BusyMachine
)

type lateTry struct {
	Try
	hadProcessor bool // the machine was idle before and after it
}

func causeOf(tries []lateTry) Result {
	ranThrough := func(t lateTry) bool { return !t.WaitedInCode }
	if !slices.ContainsFunc(tries, ranThrough) || standsAtSameSteps(tries) {
		return CodeWaits
	}
	withProcessor := 0
	for _, t := range tries {
		if t.hadProcessor {
			withProcessor++
		}
	}
	if withProcessor > len(tries)/3 { // a changing load can hide from a few looks
		return CodeIsSlow
	}
	return BusyMachine
}

// standsAtSameSteps lets no single try decide. If a load begins or ends within a try, that try has some fast steps. Beside those,
// the remaining steps would look like a wait of the code.
func standsAtSameSteps(tries []lateTry) bool {
	if len(tries) < 2 {
		return false
	}
	for i := range tries {
		others := slices.Concat(tries[:i], tries[i+1:])
		if !shareLongSteps(others) {
			return false
		}
	}
	return true
}

// shareLongSteps compares the fastest time of each step. Load delays all steps, or other ones in each try. A wait of the code is
// always at the same step, is far longer than a usual step, and takes much of the run.
func shareLongSteps(tries []lateTry) bool {
	fastest := slices.Clone(tries[0].Steps)
	fastestRun := sum(fastest)
	for _, t := range tries[1:] {
		fastest = fastest[:min(len(fastest), len(t.Steps))]
		for i := range fastest {
			fastest[i] = min(fastest[i], t.Steps[i])
		}
		fastestRun = min(fastestRun, sum(t.Steps))
	}
	if len(fastest) == 0 {
		return false
	}
	slices.Sort(fastest)
	usual := fastest[(len(fastest)-1)/2]
	waits := slices.DeleteFunc(fastest, func(step time.Duration) bool { return step <= 4*usual })
	return sum(waits) > fastestRun/3
}

func sum(times []time.Duration) (total time.Duration) {
	for _, t := range times {
		total += t
	}
	return total
}
