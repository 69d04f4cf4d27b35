package observe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// This file is for results that depend on time, as those of an expiring seed or an expiring effect do.

// Pause stands in an order for the time by which the data is aged there.
const Pause = 0

// ErrRefused says that a clean delivery failed.
var ErrRefused = errors.New("set-up error")

// Timeline says when the messages of a plan can have had their effects, in the plan's time. Without drift only Aged counts.
type Timeline struct {
	Begun, Done []time.Duration // the first delivery and the first acknowledgement, by message
	Now, Aged   time.Duration
	Idle        time.Duration // the part of Aged that is known to lie before all effects
}

// drift is how the clean results change as time passes.
type drift struct {
	Span                 // after which they do; zero: they stay
	watches     []string // that change
	ofSeeds     bool     // the pause shows if it comes before the delivery, and not if it comes after it
	changesOnce bool     // only one of these shows, with one value before that time and another one after it
}

func (d drift) earliest() time.Duration { return d.Least * 9 / 10 }
func (d drift) pause() time.Duration    { return d.Most * 21 / 20 }

// LearnDrift delivers a message before and after a pause. Call it only if the data can be aged.
func (o *Oracle) LearnDrift(ctx context.Context) error {
	plain, err := o.cleanResult(ctx, 1, []int{1})
	if err != nil {
		return err
	}
	tried := map[time.Duration]Result{}
	around := func(pause time.Duration) (both Result, err error) {
		for _, order := range [][]int{{Pause, 1}, {1, Pause}} {
			r, err := o.Clean(ctx, 1, order, pause)
			if errors.Is(err, ErrRefused) { // then no plan has such a result
				r, err = plain, nil
			}
			if err != nil {
				return nil, err
			}
			both = append(both, o.mask.apply(r)...)
		}
		tried[pause] = both
		return both, nil
	}
	var d drift
	d.Span, err = Measure(func(pause time.Duration) (bool, error) {
		both, err := around(pause)
		for i, t := range both {
			if !t.equal(plain[i%len(plain)]) && !slices.Contains(d.watches, t.watch) {
				d.watches = append(d.watches, t.watch)
			}
		}
		return !both.Equal(slices.Concat(plain, plain)), err
	})
	if d.Most > 0 && err == nil {
		last := tried[LongestWindow*21/20]
		d.ofSeeds = last[len(plain):].Equal(plain)
		ofEffects := last[:len(plain)].Equal(plain)
		hasOneCause := d.ofSeeds || ofEffects
		d.changesOnce = !o.JudgesTotal && tried[d.pause()].Equal(last) && hasOneCause
		o.drift = d
	}
	return err
}

// Drifts reports whether time changes a clean result.
func (o *Oracle) Drifts() bool { return o.drift.Most > 0 }

// Drift says which watches the kit cannot judge on old data; empty: there are none.
func (o *Oracle) Drift() string {
	if d := o.drift; d.Most > 0 && !d.changesOnce {
		return fmt.Sprintf("the results of %q keep changing as time passes, from %s on; watch something that stays, such as a count of rows", d.watches, Short(d.Most))
	}
	return ""
}

// withoutDrift leaves out the tables that nobody can predict at the end of this timeline.
func (o *Oracle) withoutDrift(r Result, at Timeline) Result {
	return r.without(func(t table) bool {
		return !o.drift.changesOnce && at.Now >= o.drift.earliest() && slices.Contains(o.drift.watches, t.watch)
	})
}

// withPauses returns an order, and the same with each pause that may change its result.
func (o *Oracle) withPauses(order []int) [][]int {
	variants := [][]int{order}
	if !o.drift.changesOnce {
		return variants
	}
	for at := 0; at <= len(order); at++ {
		paused := slices.Insert(slices.Clone(order), at, Pause)
		variants = append(variants, paused)
		if at < len(order) {
			variants = append(variants, append(slices.Clone(paused), Pause))
		}
	}
	return variants
}

// allows reports whether the messages can have had their effects before and after the pauses of an order.
func (o *Oracle) allows(order []int, at Timeline) bool {
	d := o.drift
	if slices.Contains(order, Pause) && at.Now < d.earliest() {
		return false
	}
	next := at.Now // when the following message begins; it may renew a total
	for i, k := range slices.Backward(order) {
		if k == Pause || !d.changesOnce {
			continue
		}
		begun, done := at.Begun[k-1], at.Done[k-1]
		followsPause := slices.Contains(order[:i], Pause)
		precedesPause := slices.Contains(order[i:], Pause)
		var isPossible bool
		switch {
		case d.ofSeeds && followsPause: // the seed had expired when the message came
			isPossible = done >= d.earliest()
		case d.ofSeeds: // the seed was still there
			isPossible = begun <= d.pause()
		case precedesPause: // the effect has expired since
			isPossible = at.Now-at.Idle >= d.earliest()
		default: // the effect has lasted until the next message
			isPossible = next-done <= d.pause()
		}
		if !isPossible {
			return false
		}
		next = begun
	}
	return true
}
