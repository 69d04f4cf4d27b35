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
// It is zero if callers pass the time, and the store is judged to the instant.
func (p Profile) ClockMargin() time.Duration {
	c := p.Contract
	switch {
	case p.AgesLeases:
		return WholeSeconds(c.ClockError + c.Precision + callSlack)
	case p.ServerClock:
		return c.ClockError + c.Precision + callSlack
	case c.ClockError > 0:
		return c.ClockError + c.Precision
	}
	return 0
}

// MaxWait bounds how long one plan waits in real time.
func (p Profile) MaxWait() time.Duration { return 8 * p.ShortWhile() }

// LongestStatedTTL is the longest TTL whose end a run awaits in real time. One hand-written plan waits for the TTL that the user
// has stated.
const LongestStatedTTL = 10 * time.Second

// LongestWindow is the longest dedup window whose end a plan awaits in real time.
func (p Profile) LongestWindow() time.Duration {
	if p.Ages {
		return p.Contract.Window
	}
	if p.NeedsClaim && p.Contract.Retention == model.ByItself {
		return max(p.MaxWait(), LongestStatedTTL)
	}
	return p.MaxWait()
}

// WindowIsTooLong reports whether no plan sees the end of the dedup window.
func (p Profile) WindowIsTooLong() bool { return p.RealTime && p.Contract.Window > p.LongestWindow() }

// WholeSeconds rounds up.
func WholeSeconds(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }

// InRealTimeInstead is the advice if ageing leaves a doubt.
const InRealTimeInstead = "With a lease of at most 5s and a TTL of at most 10s, the store is tested in real time"
