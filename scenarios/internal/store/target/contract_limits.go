package target

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/effectonce/effectonce/model"
)

const (
	// usualLease is the lease of a consumer that chooses none.
	usualLease = 30 * time.Second
	// maxClockError is well below it. With a larger one, two owners of a message at once would count as a pass.
	maxClockError = usualLease / 10
	// maxWindow bounds the dedup window, because a plan lives through many windows, and instants end in 2262.
	maxWindow = 10 * 365 * 24 * time.Hour
	// minRedelivery is below every real one. A shorter one lacks its unit: Redelivery: 30 means 30 nanoseconds.
	minRedelivery = time.Millisecond
	// maxShortWhile bounds a plan's shortest wait in real time. A plan waits several times.
	maxShortWhile = 5 * time.Second
)

// validateLimits returns an error if the contract excuses so much that a broken store would pass. model.Contract.Validate
// cannot do this, because the contract of an old history has to stay readable.
func (t Target) validateLimits() error {
	c := t.Contract.WithDefaults()
	unsharp, spare := c.Precision+c.ClockError, c.Window-c.Redelivery
	switch {
	case c.Redelivery < minRedelivery:
		return fmt.Errorf("Contract.Redelivery is %v, which no broker is as fast as; is its unit missing, as in 30*time.Minute?", c.Redelivery)
	case c.Clock == model.CallerClock && c.ClockError > c.Precision:
		return fmt.Errorf("Contract.ClockError is %v, but the store is judged by the time that its callers pass, which has no error; leave it out, or set Clock to ServerClock", c.ClockError)
	case c.ClockError > maxClockError:
		return fmt.Errorf("Contract.ClockError is %v, more than %v: with a lease of %v, two owners of one message at once would count as a pass", c.ClockError, maxClockError, usualLease)
	case 2*unsharp >= spare:
		return fmt.Errorf("Contract.Precision and ClockError are %v together, but must be below %v, half of the time between Redelivery (%v) and Window (%v): otherwise a message that is forgotten too early, and has two effects, would count as a pass. Give the store under test a longer Window or TTL",
			unsharp, spare/2, c.Redelivery, c.Window)
	case 0 < c.Cap && c.Cap < LeastCap:
		return fmt.Errorf("Cap is %d, but the messages of one plan need room: give the store under test a cap of at least %d", c.Cap, LeastCap)
	case c.Window > maxWindow:
		return fmt.Errorf("Contract.Window is %v, more than the %v that a plan can live through several times; test the store with a shorter one", c.Window, maxWindow)
	}
	for i, w := range c.Waivers {
		if !strings.ContainsFunc(w.Reason, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) {
			return fmt.Errorf("Contract.Waivers[%d] (%s) has no reason", i, w.Invariant)
		}
	}
	if len(t.Data) > 0 && t.Data[0].Age != nil {
		return nil // only an opened store tells whether plans age its data
	}
	return t.ValidateWaits()
}

// ValidateWaits returns an error if plans would wait for too long.
func (t Target) ValidateWaits() error {
	if c := t.Contract.WithDefaults(); t.RealTime() && shortWhile(c) > maxShortWhile {
		return fmt.Errorf("Contract.MinLease is %v and Precision %v, but plans wait in real time until leases end, and can wait for %v at most: set Advance, or test the store with shorter leases",
			c.MinLease, c.Precision, maxShortWhile)
	}
	return nil
}

// WaivedInvariants counts the invariants that the store's calls can be checked for, and how many of them are waived.
func (t Target) WaivedInvariants(found *Capabilities) (waived, all int) {
	offered := t.Operations(found)
	for _, i := range model.Invariants() {
		if !slices.ContainsFunc(i.Kinds, func(k model.Kind) bool { return slices.Contains(offered, k) }) {
			continue
		}
		all++
		if slices.ContainsFunc(t.Contract.Waivers, func(w model.Waiver) bool { return w.Invariant == i.ID }) {
			waived++
		}
	}
	return waived, all
}

// LeastCap has room for each random plan.
const LeastCap = 100

// WithinCap returns how many of so many messages a namespace may hold. It leaves room for warm-ups. Only a flood goes beyond it.
func WithinCap(c model.Contract, messages int) int {
	if c.Cap == 0 {
		return messages
	}
	return min(messages, c.Cap-c.Cap/4)
}
