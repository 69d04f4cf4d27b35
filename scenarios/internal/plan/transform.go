package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Epoch is where a plan's time begins if callers pass the time. It is far from the machine's own time, so that a store
// that reads the machine's clock instead is found.
var Epoch = time.Date(2031, time.March, 30, 0, 0, 0, 0, time.UTC)

// FarFuture is later than any instant of a plan. It stays below the year 2038, where 32 bits of seconds end.
const FarFuture = 30 * 365 * 24 * time.Hour

// With returns the plan with other steps.
func With(p *Plan, steps []Step) *Plan {
	return &Plan{Tier: p.Tier, Zones: p.Zones, Keys: p.Keys, Steps: steps, Chaos: p.Chaos}
}

// JoinPruningBefore makes one plan of several that ran one after the other in one namespace. Between two plans it resets the
// clocks, and prunes if the next plan needs a clean-up.
func JoinPruningBefore(plans []*Plan, needsCleanUp func(next *Plan) bool) *Plan {
	all := &Plan{Tier: Stepped}
	for i, p := range plans {
		keys := len(all.Keys)
		all.Keys = append(all.Keys, p.Keys...)
		for len(all.Zones) < len(p.Zones) {
			all.Zones = append(all.Zones, p.Zones[len(all.Zones)])
		}
		for _, s := range p.Steps {
			if s.Key > 0 {
				s.Key += keys
			}
			all.Steps = append(all.Steps, s)
		}
		if i+1 == len(plans) {
			break
		}
		all.Steps = append(all.Steps, p.resetClocks()...)
		if needsCleanUp(plans[i+1]) {
			all.Steps = append(all.Steps, Step{Worker: 1, Verb: model.Prune, By: FarFuture})
		}
	}
	return all
}

// resetClocks undoes the plan's clock and skew steps.
func (p *Plan) resetClocks() []Step {
	now, skews := time.Duration(0), make([]time.Duration, len(p.Zones))
	for _, s := range p.Steps {
		switch s.Verb {
		case ClockStep:
			now += s.By
		case SkewStep:
			skews[s.Worker-1] = s.By
		}
	}
	var steps []Step
	if now != 0 {
		steps = append(steps, Step{Verb: ClockStep, By: -now})
	}
	for w, skew := range skews {
		if skew != 0 {
			steps = append(steps, Step{Worker: w + 1, Verb: SkewStep})
		}
	}
	return steps
}

// JoinClockSteps adds adjacent clock steps together and drops those at the end. Where real time has to pass, each
// clock step makes every run of the plan wait.
func JoinClockSteps(steps []Step) []Step {
	var joined []Step
	for _, s := range steps {
		if last := len(joined) - 1; s.Verb == ClockStep && last >= 0 && joined[last].Verb == ClockStep {
			joined[last].By += s.By
			continue
		}
		joined = append(joined, s)
	}
	if last := len(joined) - 1; last >= 0 && joined[last].Verb == ClockStep {
		joined = joined[:last]
	}
	return joined
}

// WithoutUnusedKeysAndWorkers renumbers keys and workers so that the steps use each of them; nil: they do already.
func WithoutUnusedKeysAndWorkers(p *Plan) *Plan {
	workers, keys := map[int]int{}, map[int]int{}
	q := &Plan{Tier: p.Tier, Steps: slices.Clone(p.Steps), Chaos: p.Chaos}
	for i := range q.Steps {
		s := &q.Steps[i]
		if s.Worker > 0 {
			if workers[s.Worker] == 0 {
				q.Zones = append(q.Zones, p.Zones[s.Worker-1])
				workers[s.Worker] = len(q.Zones)
			}
			s.Worker = workers[s.Worker]
		}
		if s.Key > 0 {
			if keys[s.Key] == 0 {
				q.Keys = append(q.Keys, p.Keys[s.Key-1])
				keys[s.Key] = len(q.Keys)
			}
			s.Key = keys[s.Key]
		}
	}
	return unlessEqual(p, q)
}

// OnlyKeys returns the plan with some of its messages, by number, and without the steps for the others. In the chaos tier
// the others are not published.
func OnlyKeys(p *Plan, keep func(key int) bool) *Plan {
	q := &Plan{Tier: p.Tier, Zones: p.Zones}
	if p.Chaos != nil {
		settings := *p.Chaos
		settings.EffectModes = nil
		q.Chaos = &settings
	}
	numbers := make([]int, len(p.Keys)+1)
	for k := range p.Keys {
		if !keep(k + 1) {
			continue
		}
		q.Keys = append(q.Keys, p.Keys[k])
		numbers[k+1] = len(q.Keys)
		if p.Chaos != nil {
			q.Chaos.EffectModes = append(q.Chaos.EffectModes, p.Chaos.EffectModes[k])
		}
	}
	for _, s := range p.Steps {
		if s.Key > 0 && numbers[s.Key] == 0 {
			continue
		}
		s.Key = numbers[s.Key]
		q.Steps = append(q.Steps, s)
	}
	return q
}

// WithoutLastWorker returns the plan with one worker fewer; nil: a step needs it, or there is only one.
func WithoutLastWorker(p *Plan) *Plan {
	last := len(p.Zones)
	if last < 2 || slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Worker == last }) {
		return nil
	}
	return &Plan{Tier: p.Tier, Zones: p.Zones[:last-1], Keys: p.Keys, Steps: p.Steps, Chaos: p.Chaos}
}

// WithoutZones puts all workers into UTC; nil: they are there already.
func WithoutZones(p *Plan) *Plan {
	return unlessEqual(p, &Plan{Tier: p.Tier, Zones: make([]int, len(p.Zones)), Keys: p.Keys, Steps: p.Steps, Chaos: p.Chaos})
}

// WithSimpleKeys names the messages m1, m2 and so on; nil: that is how they are named.
func WithSimpleKeys(p *Plan) *Plan {
	q := &Plan{Tier: p.Tier, Zones: p.Zones, Steps: p.Steps, Chaos: p.Chaos}
	for k := range p.Keys {
		q.Keys = append(q.Keys, simpleKey(k))
	}
	return unlessEqual(p, q)
}

// WithShorterKeys cuts so many bytes out of the middle of each consumer and id that is longer than least afterwards; nil:
// there is none, or two keys would become equal.
func WithShorterKeys(p *Plan, cut, least int) *Plan {
	q := &Plan{Tier: p.Tier, Zones: p.Zones, Steps: p.Steps, Chaos: p.Chaos}
	shorter := func(s string) string {
		if len(s)-cut < least {
			return s
		}
		middle := (len(s) - cut) / 2
		return s[:middle] + s[middle+cut:]
	}
	for _, k := range p.Keys {
		k = model.Key{Consumer: shorter(k.Consumer), ID: shorter(k.ID)}
		if slices.Contains(q.Keys, k) {
			return nil
		}
		q.Keys = append(q.Keys, k)
	}
	return unlessEqual(p, q)
}

// HasSimpleKeys reports whether the messages are named as WithSimpleKeys names them.
func HasSimpleKeys(p *Plan) bool {
	for k := range p.Keys {
		if p.Keys[k] != simpleKey(k) {
			return false
		}
	}
	return true
}

func simpleKey(k int) model.Key { return model.Key{Consumer: "orders", ID: fmt.Sprintf("m%d", k+1)} }

func unlessEqual(p, q *Plan) *Plan {
	if p.Print() == q.Print() {
		return nil
	}
	return q
}

// BreaksServer reports whether the plan does something to the server, so that no other plan can run there at the same time.
func (p *Plan) BreaksServer() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Verb == ServerCrashStep || s.Fault.OfServer() })
}
