package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// The limits of a printed plan. They are far above what the kit prints. Beyond them a plan from outside could run for ever,
// or at instants that do not fit into 64 bits of nanoseconds.
const (
	maxTime    = 2 * FarFuture
	maxWorkers = 100
	maxCount   = 1_000_000 // a nonce, or the number of a request, delivery or batch
	maxRounds  = 1000      // without messages

	// maxLines is several times the plan of the largest experiment. A plan in memory takes thirty times the size of its text.
	maxLines = 1_000_000

	// A replay of so many steps takes about a minute. An experiment is a plan of the chaos tier, and has only the limit of lines.
	maxStoreSteps    = 20_000
	maxDeliverySteps = 2000

	maxPartitions = 100
	// After its rounds, a chaos plan moves the time to the end of a lease or an ack-timeout, again and again.
	maxChaosLease = 100 * 24 * time.Hour
)

// check refuses a step that cannot run.
func (s *Step) check(tier Tier) error {
	if s.Lease < 0 || s.Lease > maxTime || s.By < -maxTime || s.By > maxTime {
		return fmt.Errorf("a lease must be between 0 and %v, and no time may be further away", maxTime)
	}
	counts := []int{s.Batch, s.Delivery, s.Nonce, s.Request, s.Commands, s.Statement, s.Held, s.FailedEffect}
	if slices.Min(counts) < 0 || slices.Max(counts) > maxCount {
		return fmt.Errorf("a number is not between 0 and %d", maxCount)
	}
	if min(s.Round, s.Rounds) < 0 || max(s.Round, s.Rounds) > maxRounds {
		return fmt.Errorf("round or rounds is not between 0 and %d", maxRounds)
	}
	if s.Partition < 0 || s.Partition >= maxPartitions {
		return fmt.Errorf("a partition is not between 0 and %d", maxPartitions-1)
	}
	switch {
	case tier != Loop && (s.Verb == PublishStep || s.Fault.ofLoop()):
		return fmt.Errorf("only a plan of the tier %s can have %q", Loop, cmp.Or(string(s.Fault), string(s.Verb)))
	case tier == Loop && s.Verb != PublishStep && s.Verb != DeliveryFaultStep && s.Verb != ClockStep:
		return fmt.Errorf("a plan for a consume loop cannot have the step %q", s.Verb)
	case s.Verb == FloodStep && (tier != Stepped || s.Messages < 1 || s.Messages > 2*maxCount):
		return fmt.Errorf("a flood needs the tier %s, and 1 to %d messages", Stepped, 2*maxCount)
	case s.TimedOut && !s.hasTimeout():
		return fmt.Errorf("deadline=passed needs context=cancelled, or a fault that ends the context, loses a request or a reply, or is an error of the server")
	case s.Batch > 0 && s.Verb != model.Deliver:
		return fmt.Errorf("only deliveries can have a batch")
	case s.Verb == model.External && s.Guard == "":
		return fmt.Errorf("an external effect needs a guard")
	case tier == Concurrent && (s.Verb == model.External || s.Held > 0):
		return fmt.Errorf("external effects and held requests need a plan that runs one operation at a time")
	case (s.Fault == ClockSkewed || s.Fault == ClockFrozen) && s.Worker == 0:
		return fmt.Errorf("the fault %s needs a worker", s.Fault)
	}
	return s.checkRelay(tier)
}

func (t Tier) maxSteps() int {
	switch t {
	case Chaos:
		return maxLines
	case Handler, Loop, Relay:
		return maxDeliverySteps
	}
	return maxStoreSteps
}

// check refuses a plan whose steps are possible one by one, but not together.
func (p *Plan) check() error {
	now := time.Duration(0)
	for i := range p.Steps {
		if s := &p.Steps[i]; s.Verb == ClockStep || s.Fault == ClockJumped {
			now += s.By
		}
		if now < -maxTime || now > maxTime {
			return fmt.Errorf("the clock moves by more than %v", maxTime)
		}
	}
	if most := p.Tier.maxSteps(); len(p.Steps) > most {
		return fmt.Errorf("%d steps, at most %d are possible in the tier %s", len(p.Steps), most, p.Tier)
	}
	if len(p.Zones) > maxWorkers {
		return fmt.Errorf("%d workers, at most %d are possible", len(p.Zones), maxWorkers)
	}
	if err := p.checkLockstep(); err != nil || p.Tier != Chaos {
		return err
	}
	c := p.Chaos
	if c == nil || len(c.EffectModes) != len(p.Keys) {
		return fmt.Errorf("a plan of the chaos tier needs a chaos line, and an effect line for each of its %d messages", len(p.Keys))
	}
	if most := maxRounds + 10*(len(p.Keys)+len(p.Steps)); c.Rounds > most {
		return fmt.Errorf("%d rounds, at most %d are possible with so few messages and faults", c.Rounds, most)
	}
	if c.Tick > maxTime/time.Duration(max(c.Rounds, 1)) || max(c.Lease, c.AckTimeout) > maxChaosLease {
		return fmt.Errorf("a lease or an ack-timeout is longer than %v, or all rounds together than %v", maxChaosLease, maxTime)
	}
	return nil
}
