package playscenes

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// FaultTally counts how often each fault happened, so that a report can say what was never tried.
type FaultTally struct {
	mu        sync.Mutex
	untried   map[plan.Fault]bool // nothing can break in such a way
	reached   map[string]int      // how often a fault happened
	unreached map[string]int      // how often it was armed, and nothing came by
}

// NewFaultTally returns an empty tally.
func NewFaultTally() *FaultTally {
	return &FaultTally{untried: map[plan.Fault]bool{}, reached: map[string]int{}, unreached: map[string]int{}}
}

// CannotTry notes that nothing can break in such a way.
func (t *FaultTally) CannotTry(f plan.Fault) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.untried[f] = true
}

// Note notes whether a fault of a plan happened.
func (t *FaultTally) Note(name string, happened bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if happened {
		t.reached[name]++
	} else {
		t.unreached[name]++
	}
}

// Happened reports whether a fault has ever happened.
func (t *FaultTally) Happened(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reached[name] > 0
}

// Gaps says which faults never happened.
func (t *FaultTally) Gaps() (all []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range slices.Sorted(maps.Keys(t.untried)) {
		all = append(all, fmt.Sprintf("%s: this broker cannot be broken in such a way", f))
	}
	for _, name := range slices.Sorted(maps.Keys(t.unreached)) {
		if t.reached[name] == 0 {
			all = append(all, fmt.Sprintf("%s: armed in %d plans, but the loop never came to that point", name, t.unreached[name]))
		}
	}
	return all
}
