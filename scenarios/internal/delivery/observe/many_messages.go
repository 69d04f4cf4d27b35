package observe

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// A loop's plan has too many messages to try each order. But they are all alike, so two orders differ only in the names.

var messageNames = regexp.MustCompile(`<m\d+>`)

// nameless forgets which message each table and each value belongs to.
func (r Result) nameless() Result {
	r = r.mapped(func(_ column, value string) string { return messageNames.ReplaceAllString(value, "<id>") })
	slices.SortStableFunc(r, func(a, b table) int {
		return cmp.Or(
			cmp.Compare(a.watch, b.watch),
			slices.CompareFunc(a.Values, b.Values, slices.Compare),
			slices.CompareFunc(a.latest, b.latest, time.Time.Compare),
		)
	})
	return r
}

// IsPerMessage reports whether the result for a message depends on that message alone, as a count of its orders does. A balance
// does not.
func (o *Oracle) IsPerMessage(ctx context.Context) (bool, error) {
	var results []Result
	for _, order := range [][]int{nil, {1}, {1, 2}} {
		r, err := o.cleanResult(ctx, 2, order)
		if err != nil || slices.ContainsFunc(r, func(t table) bool { return t.message == 0 }) {
			return false, err
		}
		results = append(results, r)
	}
	tablesOf := func(k int, r Result) Result {
		return slices.DeleteFunc(r.nameless(), func(t table) bool { return t.message != k })
	}
	afterNone := results[0]
	afterFirst := results[1]
	afterBoth := results[2]
	firstSparesSecond := tablesOf(2, afterFirst).Equal(tablesOf(2, afterNone))
	secondSparesFirst := tablesOf(1, afterBoth).Equal(tablesOf(1, afterFirst))
	areAlike := tablesOf(2, afterBoth).Equal(tablesOf(1, afterFirst))
	return firstSparesSecond && secondSparesFirst && areAlike, nil
}

// HasTotal reports whether a query is about all messages.
func (o *Oracle) HasTotal() bool {
	return slices.ContainsFunc(o.known[fmt.Sprint(1, []int(nil))], func(t table) bool { return t.message == 0 })
}

// JudgeTotal compares a result for n messages with those after clean deliveries of least to most of them, whichever and in whatever
// order. The event has What and Detail.
func (o *Oracle) JudgeTotal(ctx context.Context, found Result, n, least, most int, at Timeline) (deliverylog.Event, error) {
	alike := func(r Result) (parts Result) {
		for _, part := range o.parts(o.withoutDrift(r, at)) {
			parts = append(parts, part.nameless()...)
		}
		return parts
	}
	clean := func(count int) (Result, error) {
		var order []int
		for k := range count {
			order = append(order, k+1)
		}
		r, err := o.cleanResult(ctx, n, order)
		return alike(r), err
	}
	found = alike(o.mask.apply(found))
	start, err := clean(0)
	if err != nil {
		return deliverylog.Event{}, err
	}
	var e deliverylog.Event
	for count := least; count <= most; count++ {
		expected, err := clean(count)
		if err != nil || differences(found, expected, at.Aged) == nil {
			return deliverylog.Event{What: deliverylog.ResultMatches}, err
		}
		if count == least || e.What == deliverylog.ResultBeyond {
			i := differences(found, expected, at.Aged)[0]
			e = found[i].deviation(expected[i], start[i], at.Aged)
		}
	}
	return e, nil
}

// Nameless replaces every id in a text by the same name, so that the effects of different messages can be compared.
func (ms *Messages) Nameless(text string) string {
	return messageNames.ReplaceAllString(ms.Anonymous(text), "<id>")
}
