package checker

import "slices"

// leastDrawnPlans is the least number of distinct drawn plans of a handler, a loop or a relay.
const leastDrawnPlans = 20

// leastWorkOfScenes is the table for handlers, loops and relays.
//
// The search must reach two preemptions from each start state. It must also reach one preemption with one fault, for a new
// message and for a finished one. For two workers with the same message, it must reach that bound after a failed effect and
// after a crash before the effect, too.
func leastWorkOfScenes(r *Report) [][]Shortfall {
	var races []Shortfall
	isHandlerOnServer := r.Scenario == "handler" && !r.Scope.InProcess
	if isHandlerOnServer || r.Scope.HasSchedules {
		races = r.searched("the search", SearchBound{Preemptions: 1, Faults: 1})
		if races == nil {
			races = r.searched("the search", SearchBound{Preemptions: 2})
		}
	}
	return [][]Shortfall{r.leftNoDoubt(), r.playedScenes(), races, r.ranRandomPlans("concurrent", leastDrawnPlans)}
}

func (r *Report) leftNoDoubt() (shortfalls []Shortfall) {
	for _, doubt := range r.Doubts {
		shortfalls = append(shortfalls, Shortfall{What: doubt})
	}
	return shortfalls
}

// playedScenes requires that each scene ran. A scene that missed its situation counts, because the report already has a doubt if
// its fault had to fire.
func (r *Report) playedScenes() []Shortfall {
	open := slices.DeleteFunc(slices.Clone(r.Scope.HandWritten), func(title string) bool {
		return slices.Contains(r.HandWritten, title) || slices.Contains(r.NotReached, title)
	})
	if len(open) == 0 {
		return nil
	}
	return r.shortfallOf(WorkMissing, "%d of %d cases did not run, such as %q", len(open), len(r.Scope.HandWritten), open[0])
}
