package observe

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// This file is for tests with several events about one entity, such as an order that is created, paid and shipped. To
// [Oracle.Clean], message 1 of 1 stands for all of the events in their listed order.

// Events is what a test declares about such events.
type Events struct {
	Orders   [][]int             // in which they may come, the listed one first
	Expected map[string][]string // rows, by watch

	results []Result // of the orders, masked
	varies  []string // the watches that depend on the order, and that the test expects nothing of
}

// cellSeparator separates the columns of an expected row.
const cellSeparator = ", "

// learnOrders widens the mask by what only other orders generate, such as the time of a late event.
func (o *Oracle) learnOrders(ctx context.Context, listed Result) error {
	e := o.Events
	raw := []Result{listed}
	for _, order := range e.Orders[1:] {
		var runs [3]Result
		for i := range runs {
			var err error
			if runs[i], err = o.Clean(ctx, len(order), order, 0); err != nil {
				return err
			}
			if slices.ContainsFunc(raw, func(r Result) bool { return o.mask.apply(r).Equal(o.mask.apply(runs[0])) }) {
				break
			}
		}
		if runs[2] == nil {
			continue // an earlier order had the same result
		}
		if wider, err := learnMask(runs, o.mask); err == nil { // otherwise the scenes show the difference
			o.mask = wider
		}
		raw = append(raw, runs[0])
	}
	e.results, e.varies = nil, nil
	for _, r := range raw {
		e.results = append(e.results, o.mask.apply(r))
	}
	for i, t := range e.results[0] {
		if _, isGiven := e.Expected[t.watch]; !isGiven && slices.ContainsFunc(e.results, func(r Result) bool { return !r[i].equal(t) }) {
			e.varies = append(e.varies, t.watch)
		}
	}
	return nil
}

// checkExpected refuses rows that no result can have.
func (e *Events) checkExpected(r Result) error {
	for _, watch := range slices.Sorted(maps.Keys(e.Expected)) {
		at := slices.IndexFunc(r, func(t table) bool { return t.watch == watch })
		if at < 0 {
			return fmt.Errorf("the option Expect names %q, but the test has no such watch", watch)
		}
		for _, row := range e.expectedFor(r[at]).Values {
			if columns := r[at].Columns; len(row) < len(columns) {
				return fmt.Errorf("the option Expect has the row %q for the watch %s, which has the columns %q; separate them with %q", strings.Join(row, cellSeparator), watch, columns, cellSeparator)
			}
		}
	}
	return nil
}

func (e *Events) expectedFor(like table) table {
	t := table{watch: like.watch, message: like.message}
	t.Columns = like.Columns
	for _, row := range e.Expected[like.watch] {
		t.Values = append(t.Values, strings.SplitN(row, cellSeparator, max(len(like.Columns), 1)))
	}
	slices.SortFunc(t.Values, slices.Compare)
	return t
}

func (e *Events) expects(watch string) bool {
	if e == nil {
		return false
	}
	_, isGiven := e.Expected[watch]
	return isGiven
}

// JudgeEvents compares a result after all events with the expected one, or else with the clean ones. Where those differ, each column may
// follow another order. The event has What and Detail.
func (o *Oracle) JudgeEvents(found Result, at Timeline) deliverylog.Event {
	e := o.Events
	finding := deliverylog.Event{What: deliverylog.ResultMatches}
	start := o.known[fmt.Sprint(1, []int(nil))]
	for i, t := range o.withoutDrift(o.mask.apply(found), at) {
		expected := e.results[0][i]
		if e.expects(t.watch) {
			expected = e.expectedFor(expected)
		}
		isMixed := e.isMixOfOrders(t, i)
		isLeftOut := t.Columns == nil && expected.Columns != nil && slices.Contains(o.drift.watches, t.watch)
		if isLeftOut || isMixed || t.fits(expected, at.Aged) {
			continue
		}
		if finding.What == deliverylog.ResultShort {
			continue // the first loss stays the finding
		}
		finding = t.deviation(expected, start[i], at.Aged)
		// Only the rows and the numbers are compared, because a longer word is no second effect.
		hasMore := slices.Compare(t.distance(start[i])[:2], expected.distance(start[i])[:2]) > 0
		if !hasMore && !t.equal(expected) {
			finding.What = deliverylog.ResultShort
		}
	}
	return finding
}

// isMixOfOrders reports whether the i-th table of a result depends on the order, and each column is as after some order.
func (e *Events) isMixOfOrders(t table, i int) bool {
	if !slices.Contains(e.varies, t.watch) {
		return false
	}
	for c := range t.Columns {
		hasSameColumn := func(r Result) bool { return slices.Equal(r[i].values(c), t.values(c)) }
		if !slices.ContainsFunc(e.results, hasSameColumn) {
			return false
		}
	}
	return true
}

func (e *Events) doubts() []checker.Note {
	if e == nil || e.varies == nil {
		return nil
	}
	doubt := fmt.Sprintf("the results of %q depend on the order of the events. Say with Expect which one is right, or with InOrder that the events cannot overtake each other", e.varies)
	return []checker.Note{note.New(note.OrderMatters, doubt)}
}
