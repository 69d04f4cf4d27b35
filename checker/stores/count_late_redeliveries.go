package stores

import (
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// lateRedeliveries counts the redeliveries of one message after its dedup window. The store may have forgotten the
// message by then, so a repeated effect is no violation.
type lateRedeliveries struct {
	handled model.Instant // when the message became DONE
	done    bool
}

func (l *lateRedeliveries) add(e *spec.Event, after model.State, window time.Duration, out *Judgement) {
	now := e.Now
	if now == model.NoInstant {
		now = e.CalledAt
	}
	if l.done && isDelivery(e) && now.Sub(l.handled) > window {
		out.Counts.LateRedeliveries++
		if handledAgain(e) {
			out.Counts.LateRepeated++
			l.done = false
		}
	}
	if !l.done && after == model.Done {
		l.done, l.handled = true, now
	}
}

// isDelivery reports whether a worker made the call because the broker delivered a message, and got an answer.
func isDelivery(e *spec.Event) bool {
	return e.Known() && (e.Kind.Claims() || e.Kind == model.ApplyOnce || e.Kind == model.Deliver)
}

// handledAgain reports whether the effect of a message came again, or will come now that a worker has claimed it.
func handledAgain(e *spec.Event) bool {
	switch {
	case e.Kind == model.Deliver && e.Rows < 0:
		return e.Answer.DeliveryResult == model.ResultApplied
	case e.Kind == model.Deliver:
		return e.Rows > 0
	}
	return e.Answer.Yes
}
