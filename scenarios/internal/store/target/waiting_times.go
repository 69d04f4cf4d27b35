package target

import (
	"time"

	"github.com/effectonce/effectonce/model"
)

// callSlack is how long a call may take on a busy machine.
const callSlack = 30 * time.Millisecond

// ShortWhile is the usual length of a clock step: one second. If plans wait in real time, it is only a few times the
// contract's clock error.
func (p Profile) ShortWhile() time.Duration {
	if !p.RealTime {
		return time.Second
	}
	return shortWhile(p.Contract)
}

// shortWhile is long enough to tell before from after by the server's clock.
func shortWhile(c model.Contract) time.Duration {
	return max(3*max(c.ClockError, callSlack), c.MinLease, c.Precision)
}

// ClockMargin is the distance that a call must keep from the end of a lease, so that it is certainly before or after it.
// It is zero if callers pass the time.
func (p Profile) ClockMargin() time.Duration {
	if !p.ServerClock {
		return 0
	}
	return p.Contract.ClockError + p.Contract.Precision + callSlack
}

// MaxWait bounds how long one plan waits in real time.
func (p Profile) MaxWait() time.Duration { return 8 * p.ShortWhile() }
