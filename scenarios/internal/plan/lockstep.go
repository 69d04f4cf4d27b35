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
// can run many. origins has the original step for each new one.
func (p *Plan) Spread(n int) (_ *Plan, origins []int) {
	q := With(p, make([]Step, 0, n*len(p.Steps)))
	if q.Keys = p.Keys; n > 1 {
		q.Keys = nil
		for k := range n {
			q.Keys = append(q.Keys, model.Key{Consumer: p.Keys[0].Consumer, ID: fmt.Sprintf("%s%03d", p.Keys[0].ID, k)})
		}
	}
	add := func(origin, key int) *Step {
		s := p.Steps[origin]
		if s.hasKey() {
			s.Key = key
		}
		q.Steps, origins = append(q.Steps, s), append(origins, origin)
		return &q.Steps[len(q.Steps)-1]
	}
	from, apart := 0, time.Duration(0)
	if p.PrunesOldRecord() {
		from = slices.IndexFunc(p.Steps, isLockstep)
		apart = timeOf(p.Steps[:from])
		for i := range n * from {
			add(i%from, i/from+1)
		}
	}
	for from < len(p.Steps) {
		together := 1 // steps that each message gets before the next message does
		if p.Steps[from].Lockstep {
			together = len(p.Race())
		}
		for k := 1; k == 1 || k <= n && (p.Steps[from].hasKey() || p.Steps[from].Lockstep); k++ {
			for i := range together {
				if s := add(from+i, k); s.Lockstep && s.Verb == model.Prune {
					s.By -= time.Duration(n-k) * apart
				}
			}
		}
		from += together
	}
	return q, origins
}
