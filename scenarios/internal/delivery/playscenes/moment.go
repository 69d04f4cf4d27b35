package playscenes

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// Moment is an event that a log has to show.
type Moment struct {
	Message, Delivery int // from 1; 0: any
	OneOf             []deliverylog.Step
	// The time since the previous moment is at least After, and less than Within. Zero is no limit.
	After, Within time.Duration
}

// Any is a moment of the plan.
func Any(oneOf ...deliverylog.Step) Moment { return Moment{OneOf: oneOf} }

// Of is a moment of one message.
func Of(message int, oneOf ...deliverylog.Step) Moment {
	return Moment{Message: message, OneOf: oneOf}
}

// In is a moment of one delivery of the first message.
func In(delivery int, oneOf ...deliverylog.Step) Moment {
	return Moment{Message: 1, Delivery: delivery, OneOf: oneOf}
}

// Times repeats a moment.
func (m Moment) Times(n int) []Moment { return slices.Repeat([]Moment{m}, n) }

// Later demands that at least so much time has passed since the previous moment.
func (m Moment) Later(by time.Duration) Moment {
	m.After = by
	return m
}

// Sooner demands that less time has passed since the previous moment.
func (m Moment) Sooner(than time.Duration) Moment {
	m.Within = than
	return m
}

// Showing names the situation that a scene is for. The scene counts only if its log has these moments in this order.
func (s Scene) Showing(moments ...Moment) Scene {
	s.Situation = moments
	return s
}

// IsShownBy reports whether a log has the scene's situation.
func (s Scene) IsShownBy(l *deliverylog.Log) bool {
	rest, last := l.Events, time.Duration(0)
	for _, m := range s.Situation {
		at := slices.IndexFunc(rest, func(e deliverylog.Event) bool { return m.matches(e, e.At-last) })
		if at < 0 {
			return false
		}
		rest, last = rest[at+1:], rest[at].At
	}
	return true
}

// matches reports whether an event is this moment. elapsed is the time since the previous moment.
func (m Moment) matches(e deliverylog.Event, elapsed time.Duration) bool {
	switch {
	case elapsed < m.After, m.Within != 0 && elapsed >= m.Within:
		return false
	case m.Message != 0 && e.Message != m.Message, m.Delivery != 0 && e.Delivery != m.Delivery:
		return false
	}
	return slices.Contains(m.OneOf, e.What) && e.Detail != deliverylog.EndOfTest
}
