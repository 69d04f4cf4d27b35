package handwritten

import (
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
)

// Queue is a list of cases that grows. A case that passed may add a follow-up case.
type Queue struct {
	mu     sync.Mutex
	cases  []Case
	passed map[int]bool
	spent  time.Duration // by the plans that passed
	steps  int           // of these plans
}

// NewQueue returns a queue of cases.
func NewQueue(cases []Case) *Queue { return &Queue{cases: cases, passed: map[int]bool{}} }

// Case returns false if no case has that number yet.
func (q *Queue) Case(number int) (c Case, exists bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if number >= len(q.cases) {
		return Case{}, false
	}
	return q.cases[number], true
}

// firstFollowUp is above the number of every other hand-written plan.
const firstFollowUp = 1000

// Pass notes that a plan passed, how its calls used their connections, and how long it took.
func (q *Queue) Pass(number int, calls plan.Traffic, took time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.passed[number] = true
	c := q.cases[number]
	q.spent, q.steps = q.spent+took, q.steps+len(c.Plan.Steps)
	if c.FollowUp == nil {
		return
	}
	if next := c.FollowUp(calls); next != nil {
		generate.InsertPlanNumber(next.Plan, firstFollowUp+len(q.cases))
		q.cases = append(q.cases, *next)
	}
}

// Needed estimates how long all plans take. One of them may take longer than all others together.
func (q *Queue) Needed(sandboxes int, callTime time.Duration) time.Duration {
	step, all, longest := callTime, 0, 0
	if q.steps > 0 {
		step = max(step, q.spent/time.Duration(q.steps))
	}
	for _, c := range q.cases {
		all, longest = all+len(c.Plan.Steps), max(longest, len(c.Plan.Steps))
	}
	return step * time.Duration(max(all/sandboxes, longest))
}

// Names lists the names under which every plan passed, and the others, in order.
func (q *Queue) Names() (passed, open []string) {
	isOpen := map[string]bool{}
	for i, c := range q.cases {
		isOpen[c.Name] = isOpen[c.Name] || !q.passed[i]
	}
	for _, c := range q.cases {
		if list := &passed; !slices.Contains(slices.Concat(passed, open), c.Name) {
			if isOpen[c.Name] {
				list = &open
			}
			*list = append(*list, c.Name)
		}
	}
	return passed, open
}

// Places lists the faults that the cases try. See [Case].
func (q *Queue) Places() []checker.FaultPlace {
	var all []checker.FaultPlace
	for _, c := range q.cases {
		all = append(all, c.Places...)
	}
	return all
}

// Gaps lists what the cases leave out, sorted.
func (q *Queue) Gaps() []string {
	var all []string
	for _, c := range q.cases {
		if c.Gap != "" {
			all = append(all, c.Gap)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
