package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// HasLockstep reports whether two calls of the plan race in lockstep.
func (p *Plan) HasLockstep() bool {
	return p.Tier == Concurrent && slices.ContainsFunc(p.Steps, isLockstep)
}

func isLockstep(s Step) bool { return s.Lockstep }

// Race returns the adjacent steps in lockstep: one call, and then the calls of the other worker.
func (p *Plan) Race() []Step {
	from := slices.IndexFunc(p.Steps, isLockstep)
	if from < 0 {
		return nil
	}
	to := from
	for to < len(p.Steps) && p.Steps[to].Lockstep {
		to++
	}
	return p.Steps[from:to]
}

func (p *Plan) checkLockstep() error {
	race := p.Race()
	if race == nil {
		return nil
	}
	isRight := p.Tier == Concurrent && len(p.Keys) == 1 && len(race) > 1 && race[0].Worker+race[1].Worker == 3
	for i, s := range race {
		isRight = isRight && s.IsCall() && s.Batch == 0 && (i == 0 || s.Worker == race[1].Worker)
	}
	rest := p.Steps[slices.IndexFunc(p.Steps, isLockstep)+len(race):]
	if !isRight || slices.ContainsFunc(rest, isLockstep) {
		return fmt.Errorf("pace=lockstep is for a call of w1 or w2 and the adjacent calls of the other one, in a plan of the tier %s with one key", Concurrent)
	}
	return nil
}

// PrunesOldRecord reports whether a Prune races after time has passed. It would remove the records of all messages at once, so each
// message needs a time of its own.
func (p *Plan) PrunesOldRecord() bool {
	prunes := slices.ContainsFunc(p.Race(), func(s Step) bool { return s.Verb == model.Prune })
	return prunes && timeOf(p.Steps[:slices.IndexFunc(p.Steps, isLockstep)]) > 0
}

func timeOf(steps []Step) (all time.Duration) {
	for _, s := range steps {
		if s.Verb == ClockStep {
			all += s.By
		}
	}
	return all
}

// Spread returns a plan in lockstep for n messages, because one race proves little, and two goroutines that have found each other
// can run many. The plans differ only in the calls of the rival, and the messages take them in turn. origins has the step of a
// message's own plan for each new one.
func Spread(plans []*Plan, n int) (_ *Plan, origins []int) {
	p := plans[0]
	q := With(p, make([]Step, 0, n*len(p.Steps)))
	if q.Keys = p.Keys; n > 1 {
		q.Keys = nil
		for k := range n {
			q.Keys = append(q.Keys, model.Key{Consumer: p.Keys[0].Consumer, ID: fmt.Sprintf("%s%03d", p.Keys[0].ID, k)})
		}
	}
	planOf := func(key int) *Plan { return plans[(key-1)%len(plans)] }
	add := func(origin, key int) *Step {
		s := planOf(key).Steps[origin]
		if s.hasKey() {
			s.Key = key
		}
		q.Steps, origins = append(q.Steps, s), append(origins, origin)
		return &q.Steps[len(q.Steps)-1]
	}
	addForAll := func(step Step, origin func(key int) int) {
		for key := 1; key == 1 || key <= n && step.hasKey(); key++ {
			add(origin(key), key)
		}
	}
	from, apart := slices.IndexFunc(p.Steps, isLockstep), time.Duration(0)
	if p.PrunesOldRecord() {
		apart = timeOf(p.Steps[:from])
		for i := range n * from {
			add(i%from, i/from+1)
		}
	} else {
		for i, step := range p.Steps[:from] {
			addForAll(step, func(int) int { return i })
		}
	}
	for key := 1; key <= n; key++ {
		for i := range planOf(key).Race() {
			if s := add(from+i, key); s.Verb == model.Prune {
				s.By -= time.Duration(n-key) * apart
			}
		}
	}
	for i, step := range p.Steps[from+len(p.Race()):] {
		addForAll(step, func(key int) int { return from + len(planOf(key).Race()) + i })
	}
	return q, origins
}
