package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Judge compares a result with the clean ones. The due messages must have had their effect, and the others may. It returns events
// with Message, What and Detail, and reports whether the result is right.
func (o *Oracle) Judge(ctx context.Context, found Result, n int, due []int, at Timeline) (events []model.DeliveryEvent, right bool, err error) {
	found = o.withoutDrift(o.mask.apply(found), at)
	start, err := o.after(ctx, n, nil)
	if err != nil {
		return nil, false, err
	}
	start = o.withoutDrift(start, at)
	var closest Result
	var closestSet string
	parts, explained := o.parts(found), map[string][]bool{} // by set of messages, for each part
	for order := range o.orders(n, due) {
		set := fmt.Sprint(slices.Sorted(slices.Values(order)))
		if explained[set] == nil {
			explained[set] = make([]bool, len(parts))
		}
		for _, timed := range o.momentsIn(order, at) {
			expected, err := o.after(ctx, n, timed)
			if err != nil {
				return nil, false, err
			}
			if expected == nil {
				continue
			}
			expected = o.withoutDrift(expected, at)
			if closest == nil || len(differences(found, expected, at.Aged)) < len(differences(found, closest, at.Aged)) {
				closest, closestSet = expected, set
			}
			for i, part := range o.parts(expected) {
				explained[set][i] = explained[set][i] || differences(parts[i], part, at.Aged) == nil
			}
			if slices.Contains(explained[set], false) {
				continue
			}
			if len(timed) > len(order) { // an effect may have expired without a trace
				due = nil
			}
			events, right = matching(found, start, order, due)
			return events, right, nil
		}
	}
	if closest == nil { // the code refuses all clean deliveries that fit
		closest = start
	}
	open := slices.Index(append(explained[closestSet], false), false) % len(parts)
	e := o.finding(found, closest, start, differences(parts[open], o.parts(closest)[open], at.Aged), at.Aged)
	isHalf := e.What == model.ResultBeyond && o.isHalf(found, n, e.Message)
	if len(due) > 0 && !slices.Contains(due, e.Message) && !isHalf {
		e.Message = due[0]
	}
	for _, k := range due { // one message carries the finding
		events = append(events, model.DeliveryEvent{Message: k, What: model.ResultMatches})
	}
	if isHalf {
		e.What, e.Detail = model.ResultShort, found.describeOwn(start, e.Message)
		events = append(events, model.DeliveryEvent{Message: e.Message, What: model.ResultHalf})
	}
	return append(events, e), false, nil
}

// momentsIn returns the moments that a timeline allows, or all if it allows none.
func (o *Oracle) momentsIn(order []int, at Timeline) [][]int {
	if allowed := slices.DeleteFunc(o.moments(order), func(timed []int) bool { return !o.allows(timed, at) }); len(allowed) > 0 {
		return allowed
	}
	return o.moments(order)
}

// finding tells the first of these tables. If a surplus is accepted, it prefers any table that is short.
func (o *Oracle) finding(found, expected, start Result, tables []int, aged time.Duration) model.DeliveryEvent {
	all := differences(found, expected, aged)
	first := append(tables, all...)[0]
	for _, i := range all {
		if e := found[i].deviation(expected[i], start[i], aged); o.MayRepeat && e.What == model.ResultShort {
			return e
		}
	}
	return found[first].deviation(expected[first], start[first], aged)
}

// deviation says whether a table has too much or too little.
func (t table) deviation(expected, start table, aged time.Duration) model.DeliveryEvent {
	e := model.DeliveryEvent{Message: max(t.message, 1), What: model.ResultShort, Detail: fmt.Sprintf("%s: expected %s, found %s", t.watch, expected.describe(t), t.describe(expected))}
	isBeyond := slices.Compare(t.distance(start), expected.distance(start)) > 0
	if c, by := t.shift(expected, aged); t.equal(expected) {
		direction := map[bool]string{true: "later", false: "earlier"}[by > 0]
		e.Detail, isBeyond = fmt.Sprintf("%s lies %s %s than after clean deliveries", t.column(c), Short(by.Abs().Round(10*time.Minute)), direction), by > 0
	}
	if isBeyond {
		e.What = model.ResultBeyond
	}
	return e
}

// describeOwn shows what a message has changed.
func (r Result) describeOwn(start Result, message int) (text string) {
	for _, i := range differences(r, start, 0) {
		if t := r[i]; t.message == message || t.message == 0 {
			return fmt.Sprintf("%s has %s", t.watch, t.describe(start[i]))
		}
	}
	return ""
}

// differences returns the tables of a found result that do not fit those of a clean one.
func differences(found, clean Result, aged time.Duration) (tables []int) {
	for i := range found {
		if !found[i].fits(clean[i], aged) {
			tables = append(tables, i)
		}
	}
	return tables
}

// matching is for a result that equals a clean one. A message that left no trace is lost all the same: code that takes it for
// another message does so in the clean deliveries, too.
func matching(found, start Result, order, due []int) (events []model.DeliveryEvent, right bool) {
	right = true
	changes := differences(found, start, 0)
	for _, k := range order {
		e := model.DeliveryEvent{Message: k, What: model.ResultMatches}
		own := slices.IndexFunc(found, func(t table) bool { return t.message == k && t.Columns != nil })
		changed := slices.ContainsFunc(changes, func(i int) bool { return found[i].message == k })
		if own >= 0 && !changed && slices.Contains(due, k) && len(changes) > 0 {
			e.What, e.Detail, right = model.ResultShort, fmt.Sprintf("%s: expected a change, found %s", found[own].watch, found[own].describe(start[own])), false
		}
		events = append(events, e)
	}
	return events, right
}
