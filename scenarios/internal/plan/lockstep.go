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

func (p *Plan) checkLockstep() error {
	at := slices.IndexFunc(p.Steps, isLockstep)
	if at < 0 {
		return nil
	}
	race := p.Steps[at:min(at+2, len(p.Steps))]
	isRacer := func(worker int) bool {
		return slices.ContainsFunc(race, func(s Step) bool { return s.Lockstep && s.IsCall() && s.Worker == worker && s.Batch == 0 })
	}
	if p.Tier != Concurrent || len(p.Keys) != 1 || !isRacer(1) || !isRacer(2) || slices.ContainsFunc(p.Steps[at+2:], isLockstep) {
		return fmt.Errorf("pace=lockstep is for two adjacent calls of w1 and w2, in a plan of the tier %s with one key", Concurrent)
	}
	return nil
}

// PrunesOldRecord reports whether a Prune races after time has passed. It would remove the records of all messages at once, so each
// message needs a time of its own.
func (p *Plan) PrunesOldRecord() bool {
	at := slices.IndexFunc(p.Steps, isLockstep)
	return (p.Steps[at].Verb == model.Prune || p.Steps[at+1].Verb == model.Prune) && timeOf(p.Steps[:at]) > 0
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
	for i := from; i < len(p.Steps); i++ {
		for k := 1; k == 1 || k <= n && (p.Steps[i].hasKey() || p.Steps[i].Lockstep); k++ {
			if s := add(i, k); s.Lockstep && s.Verb == model.Prune {
				s.By -= time.Duration(n-k) * apart
			}
		}
	}
	return q, origins
}
