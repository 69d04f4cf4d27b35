package handlertest

import (
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
)

// Each worker has its own address of the provider, so that the kit knows who calls. But a worker may read the address of
// another one, and call that. This file then guesses the caller.

// callerOf returns who has sent a request to this consumer's address.
func (c *consumer) callerOf(r *observe.Request) *consumer {
	x := c.execution.Load()
	if x == nil || !r.Relayed {
		return c
	}
	if c.IsDead() && c.MayStillCall() {
		return c
	}
	lacksAddress := func(other *consumer) bool { return other != c && !other.HasReadAddressOf(c.Instance) }
	if crashed := slices.DeleteFunc(x.crashedBetweenStops(), lacksAddress); len(crashed) > 0 {
		return crashed[0] // a live caller can try again, but an effect of a dead one would count against it
	}
	callers := slices.DeleteFunc(x.atWork(), lacksAddress)
	if len(callers) == 0 {
		return c
	}
	if slices.Contains(callers, c) && !x.suite.habits.sharesAddresses.Load() {
		return c
	}
	x.suite.habits.sharesAddresses.Store(true)
	return callers[0]
}

// crashedBetweenStops returns the dead consumers whose job may have a call on its way.
func (x *execution) crashedBetweenStops() []*consumer {
	crashed := x.consumersOf(x.jobs.CrashedBetweenStops())
	return slices.DeleteFunc(crashed, func(c *consumer) bool { return c.wasRefused.Load() })
}

// atWork returns the consumers that can call the provider now. First comes the one whose job has moved last.
func (x *execution) atWork() []*consumer {
	callers := x.consumersOf(x.jobs.AtWork())
	for _, d := range slices.Backward(x.running()) {
		if _, isFree := d.progress(); isFree {
			callers = append(callers, d.consumer)
		}
	}
	return callers
}

// logRefusal notes the first call of a dead consumer. A live one may have made it, with an address that the kit has
// not seen it read.
func (c *consumer) logRefusal(r *observe.Request) {
	x := c.execution.Load()
	if x == nil || !r.Relayed || c.wasRefused.Swap(true) {
		return
	}
	for _, d := range x.begunDeliveries() {
		if d.consumer == c {
			x.log(d, d.parts[0], deliverylog.CallRefused, r.Line)
			return
		}
	}
}
