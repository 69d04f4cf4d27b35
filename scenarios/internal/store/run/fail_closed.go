package run

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// A store that fails closed says "busy" if its server fails. The message then comes again, as it does after an error, so no test
// has to accept that. The model allows "busy" in a call that has met a fault. But it expects an answered call to be over.

// SaysBusy reports whether a claim was refused with the state PROCESSING alone. Further fields could only come from the server, and
// each other refusal may make the caller acknowledge the message.
func SaysBusy(o *history.Operation) bool {
	bare := history.Answer{Outcome: model.OK, State: model.Processing}
	return o.Kind.Claims() && o.Return != 0 && o.Answer == bare
}

// keepBusyCallOpen records "busy" as an unknown outcome if a request of the call may still take effect, or hold a lock.
func (x *Execution) keepBusyCallOpen(c *call, took time.Duration) {
	o := &c.ops[0]
	if !SaysBusy(o) || c.server == nil {
		return
	}
	met := x.exposureOf(c, took)
	isStillBroken := c.fired.fired && !c.fired.over
	if !met.timeout && !met.outage && !isStillBroken {
		return
	}
	o.Answer = history.Answer{Outcome: model.Unknown, Refusal: history.Failed, Error: `"busy", which may hide an error of the server`}
	if met.requestMayBeDelayed {
		o.Answer.Refusal = history.TimedOut
	}
}
