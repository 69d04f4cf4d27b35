package rig

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// This file measures the lease and the dedup window by ageing the data. A probe counts only if its log shows its situation.

// The probes of an entry.
type (
	// ClaimProbe crashes a worker before its effect, lets time pass, and reports whether another worker handles the message.
	ClaimProbe func(after time.Duration) (ends bool, l *deliverylog.Log, err error)
	// WindowProbe delivers a message, lets time pass, and delivers it again.
	WindowProbe func(after time.Duration) (*playscenes.Outcome, error)
)

// Profile has the times that are measured. A second rig for the same code begins with a copy.
type Profile struct {
	lease, window *observe.Span // nil: not measured
	shortLease    time.Duration // a claim has ended by then, so the kit did not measure it
}

// HasMeasuredLease reports whether ageing has ended a claim.
func (r *Rig) HasMeasuredLease() bool { return r.Profile.lease != nil || r.Profile.shortLease > 0 }

// Unmeasured says why a time is unknown. Other errors of a measurement are those of its probe.
type Unmeasured string

func (u Unmeasured) Error() string { return string(u) }

// probeTries is how often a probe may miss its situation, as it does if a busy machine makes a delivery fail.
const probeTries = 3

// Ends reports whether a crashed worker's claim ends within this time. With [Unmeasured] it returns what the last probe saw.
func (probe ClaimProbe) Ends(after time.Duration) (ends bool, err error) {
	situation := playscenes.Scene{}.Showing(playscenes.Any(deliverylog.WorkerCrashed), playscenes.Any(deliverylog.TimePasses).Later(after))
	for range probeTries {
		var l *deliverylog.Log
		if ends, l, err = probe(after); err != nil || situation.IsShownBy(l) {
			return ends, err
		}
	}
	return ends, Unmeasured("the kit could not crash a worker before its effect, and let time pass after that")
}

// MeasureLease measures the lease. It first tries whether claims end within short, and returns zero if so, which saves most
// probes. A short of zero skips that try.
func (r *Rig) MeasureLease(probe ClaimProbe, short time.Duration) (observe.Span, error) {
	r.meter.Enter("measuring the lease")
	if short > 0 {
		isShort, err := probe.Ends(short)
		switch {
		case err != nil:
			return observe.Span{}, err
		case isShort:
			r.Profile.shortLease = short
			r.Measured("lease: " + observe.Span{Most: short}.String())
			return observe.Span{}, nil
		}
	}
	if known := r.Profile.lease; known != nil { // this probe may crash its worker at another place
		if ends, err := probe.Ends(known.Most * 11 / 10); ends || err != nil {
			return *known, err
		}
	}
	found, err := observe.Measure(probe.Ends)
	switch {
	case err != nil:
		return observe.Span{}, err
	case found.Most == 0:
		return found, Unmeasured("ageing the data does not end the claim of a crashed worker: it has no end, or the kit cannot find its time")
	default:
		r.Profile.lease = &found
		r.Measured("lease: " + found.String())
		return found, nil
	}
}

// Forgets reports whether a message has its effect again after this time.
func (probe WindowProbe) Forgets(after time.Duration) (bool, error) {
	for range probeTries {
		o, err := probe(after)
		switch {
		case err != nil:
			return false, err
		case o.Missed: // try again
		case !o.Violated():
			return o.Report.Counts.Unavoidable > 0 || o.Forgot, nil
		case o.Report.Reasons[0].Invariant == model.AtMostOneEffect:
			return true, nil
		case o.IsProof() && o.Log.Has(deliverylog.OfKind): // a forgotten event undoes newer ones
			return true, nil
		default: // it has waited for long
			return false, Unmeasured(fmt.Sprintf("a message was %s on data that was %s older", o.Report.Reasons[0].Wrong, observe.Short(after)))
		}
	}
	return false, Unmeasured("the kit could not repeat a message on aged data")
}

// MeasureWindow measures with a probe, and then checks the result with a message that comes shortly before an earlier one is
// forgotten. later returns the probe for a message that comes so long after another.
func (r *Rig) MeasureWindow(probe WindowProbe, later func(time.Duration) WindowProbe) (observe.Span, error) {
	if known := r.Profile.window; known != nil {
		return *known, nil
	}
	r.meter.Enter("measuring the dedup window")
	found, err := r.measureWindow(probe, later)
	if err == nil {
		r.Profile.window = &found
	}
	return found, err
}

func (r *Rig) measureWindow(probe WindowProbe, later func(time.Duration) WindowProbe) (observe.Span, error) {
	found, err := observe.Measure(probe.Forgets)
	if err != nil || found.Least < time.Minute || cmp.Or(r.Unmoved(), r.Drift()) != "" {
		return found, err
	}
	forgets, err := later(found.Least * 9 / 10).Forgets(found.Least / 2)
	switch {
	case forgets:
		doubt := fmt.Sprintf("a first message was remembered for %s, but a later one for less than half of that. "+
			"Do the records share one expiry, such as the TTL of a set? Then a message can be forgotten at once", found)
		r.Undecided(note.SharedExpiry, doubt)
		found.Least = 0
	case err != nil && !errors.As(err, new(Unmeasured)):
		return found, err
	}
	return found, nil
}

// TellWindow adds the result of measuring [WindowProbe.Forgets] to the summary. It returns an error that is not [Unmeasured].
func (r *Rig) TellWindow(found observe.Span, err error) error {
	// A message that is remembered on aged data may then be forgotten after a real wait.
	if why := cmp.Or(r.Unmoved(), r.Drift()); err == nil && why != "" && found.Most == 0 {
		err = Unmeasured(why)
	} else if err == nil && why != "" {
		found.Least = 0
		r.NotChecked("that the dedup window is not shorter than measured, because " + why)
	}
	r.NotCheckedIf(err == nil, "a limit on the number of remembered messages, because few came between a message and its duplicate")
	_, isUnknown := errors.AsType[Unmeasured](err)
	switch {
	case isUnknown:
		r.NotChecked(fmt.Sprintf("the length of the dedup window (%v)", err))
	case err != nil:
		return err
	case found.Most > 0:
		r.Measured("dedup window: " + found.String())
		r.askAboutWindow(found)
	default:
		r.Measured("dedup window: more than 30 days")
		r.NotCheckedIf(!observe.Has(r.Harness, adapters.CleansUp), "a cleanup job that deletes dedup records; give it to the database with Cleanup")
	}
	return nil
}

// askAboutWindow asks whether a short dedup window is meant. It may be a mistake in the unit.
func (r *Rig) askAboutWindow(found observe.Span) {
	if cmp.Or(found.Least, found.Most) >= config.UsualRedelivery || r.Config.RedeliveryWindow > 0 {
		return
	}
	covered := config.LongestRedeliveryWithin(cmp.Or(found.Least, found.Most/2))
	r.Undecided(note.ShortWindow, fmt.Sprintf("a message is remembered for only %s, and a broker can repeat it later. Is the unit right? "+
		"If no duplicate comes that late, add scenarios.RedeliveryWindow(%s)", found, covered))
}
