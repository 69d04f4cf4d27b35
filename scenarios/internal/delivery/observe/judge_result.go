package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// Judge compares a result with the clean ones. The due messages must have had their effect, and the others may. It returns events
// with Message, What and Detail, and reports whether the result is right.
func (o *Oracle) Judge(ctx context.Context, found Result, n int, due []int, at Timeline) (events []deliverylog.Event, right bool, err error) {
	found = o.withoutDrift(o.mask.apply(found), at)
	start, err := o.cleanResult(ctx, n, nil)
	if err != nil {
		return nil, false, err
	}
	start = o.withoutDrift(start, at)
	var closest Result
	var closestSet string
	parts := o.parts(found)
	// Each part may follow another order of the same messages. explained says, by set of messages, which parts match an order.
	explained := map[string][]bool{}
	for order := range o.orders(n, due) {
		set := fmt.Sprint(slices.Sorted(slices.Values(order)))
		if explained[set] == nil {
			explained[set] = make([]bool, len(parts))
		}
		for _, timed := range o.allowedPauses(order, at) {
			expected, err := o.cleanResult(ctx, n, timed)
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
				if !explained[set][i] {
					explained[set][i] = differences(parts[i], part, at.Aged) == nil
				}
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
	unexplained := max(0, slices.Index(explained[closestSet], false))
	wrongTables := differences(parts[unexplained], o.parts(closest)[unexplained], at.Aged)
	finding := o.finding(found, closest, start, wrongTables, at.Aged)
	isHalf := false
	if finding.What == deliverylog.ResultBeyond {
		isHalf, err = o.isPartOfClean(ctx, found, start, n, finding.Message, at)
	}
	return blame(finding, found, start, due, isHalf), false, err
}

// isPartOfClean reports whether a message has had a part of its effects, and no watch exceeds the whole clean result. The part need
// not be a prefix, because code may go on to its second effect after the first one has failed.
func (o *Oracle) isPartOfClean(ctx context.Context, found, start Result, n, message int, at Timeline) (bool, error) {
	if o.isHalf(found, n, message) {
		return true, nil
	}
	var all []int
	for k := range n {
		all = append(all, k+1)
	}
	whole, err := o.cleanResult(ctx, n, all)
	if whole == nil || err != nil {
		return false, err
	}
	whole = o.withoutDrift(whole, at)
	hasBegun, isShort := false, false
	for i, t := range found {
		isWhole := !slices.Contains(differences(found, whole, at.Aged), i)
		if !isWhole && t.deviation(whole[i], start[i], at.Aged).What == deliverylog.ResultBeyond {
			return false, nil
		}
		if t.belongsTo(message, n) {
			hasBegun = hasBegun || !t.equal(start[i])
			isShort = isShort || !isWhole
		}
	}
	return hasBegun && isShort, nil
}

// blame returns the events for a wrong result. One message carries the finding e.
func blame(e deliverylog.Event, found, start Result, due []int, isHalf bool) (events []deliverylog.Event) {
	if len(due) > 0 && !slices.Contains(due, e.Message) && !isHalf {
		e.Message = due[0]
	}
	for _, k := range due {
		events = append(events, deliverylog.Event{Message: k, What: deliverylog.ResultMatches})
	}
	if isHalf {
		e.What, e.Detail = deliverylog.ResultShort, found.describeOwn(start, e.Message)
		events = append(events, deliverylog.Event{Message: e.Message, What: deliverylog.ResultHalf})
	}
	return append(events, e)
}

// allowedPauses returns the moments that a timeline allows, or all if it allows none.
func (o *Oracle) allowedPauses(order []int, at Timeline) [][]int {
	allowed := slices.DeleteFunc(o.withPauses(order), func(timed []int) bool { return !o.allows(timed, at) })
	if len(allowed) > 0 {
		return allowed
	}
	return o.withPauses(order)
}

// finding describes the first of the given tables, or else the first table that differs. If the test accepts a surplus, it
// prefers any table that is short.
func (o *Oracle) finding(found, expected, start Result, tables []int, aged time.Duration) deliverylog.Event {
	differing := differences(found, expected, aged)
	first := append(tables, differing...)[0]
	for _, i := range differing {
		if e := found[i].deviation(expected[i], start[i], aged); o.MayRepeat && e.What == deliverylog.ResultShort {
			return e
		}
	}
	return found[first].deviation(expected[first], start[first], aged)
}

// deviation says whether a table has too much or too little.
func (t table) deviation(expected, start table, aged time.Duration) deliverylog.Event {
	e := deliverylog.Event{Message: max(t.message, 1), What: deliverylog.ResultShort}
	e.Detail = fmt.Sprintf("%s: expected %s, found %s", t.watch, expected.describe(t), t.describe(expected))
	isBeyond := slices.Compare(t.distance(start), expected.distance(start)) > 0
	if t.equal(expected) { // only a masked time differs
		c, by := t.shift(expected, aged)
		isBeyond = by > 0
		direction := "earlier"
		if isBeyond {
			direction = "later"
		}
		e.Detail = fmt.Sprintf("%s lies %s %s than after clean deliveries", t.column(c), Short(by.Abs().Round(10*time.Minute)), direction)
	}
	if isBeyond {
		e.What = deliverylog.ResultBeyond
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

// matching returns the events for a result that equals a clean one. A due message that left no trace is lost all the same,
// because code that takes it for another message does so in the clean deliveries, too.
func matching(found, start Result, order, due []int) (events []deliverylog.Event, right bool) {
	right = true
	changes := differences(found, start, 0)
	for _, k := range order {
		e := deliverylog.Event{Message: k, What: deliverylog.ResultMatches}
		own := slices.IndexFunc(found, func(t table) bool { return t.message == k && t.Columns != nil })
		changed := slices.ContainsFunc(changes, func(i int) bool { return found[i].message == k })
		leftNoTrace := own >= 0 && !changed
		if leftNoTrace && slices.Contains(due, k) && len(changes) > 0 {
			e.What = deliverylog.ResultShort
			e.Detail = fmt.Sprintf("%s: expected a change, found %s", found[own].watch, found[own].describe(start[own]))
			right = false
		}
		events = append(events, e)
	}
	return events, right
}
