package observe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

// This file checks that ageing moves the times which a delivery writes.

// Unmoved is a column with a time that ageing leaves as it is.
type Unmoved struct {
	ageing.Column
	IsFromMessage bool
}

func (u Unmoved) String() string {
	switch {
	case u.IsFromMessage:
		return fmt.Sprintf("%s, whose time comes from the message", u.Column)
	case u.Table == "":
		return "the times in " + u.Name
	}
	return fmt.Sprintf("%s, which is a text or in a key", u.Column)
}

// columns holds the values of some tables.
type columns map[ageing.Column][]string

// clockGap lets a column with whole seconds tell the clock from the message.
const clockGap = 2 * time.Second

// Rehearse notes which times a delivery stores. If the delivery of [Data.Survey] stores one of them again, it comes from the message,
// wherever the test has put it. reset brings the data back to its start.
func (d *Data) Rehearse(ctx context.Context, ms *Messages, deliver, reset func() error) error {
	tables, written, err := d.writtenBy(ctx, deliver)
	if err != nil {
		return err
	}
	maps.Copy(written, d.valuesOfKeys(ctx))
	if len(written.times()) > 0 {
		time.Sleep(clockGap)
	}
	if err := reset(); err != nil {
		return err
	}
	start, err := d.readColumns(ctx, tables)
	if err != nil {
		return err
	}
	maps.Copy(start, d.valuesOfKeys(ctx))
	old := start.times()
	ms.stored = slices.DeleteFunc(written.times(), func(at time.Time) bool {
		_, isOld := slices.BinarySearchFunc(old, at, time.Time.Compare)
		return isOld || at.Equal(at.Truncate(15*time.Minute)) // the clock's date or hour, in any zone
	})
	for _, m := range ms.All {
		ms.stored = append(ms.stored, timesIn(string(m.Body))...)
	}
	return nil
}

// valuesOfKeys returns what ageing looks at in Redis.
func (d *Data) valuesOfKeys(ctx context.Context) columns {
	found := columns{}
	d.rules.Sees = func(place ageing.Column, value string) { found[place] = append(found[place], value) }
	_ = d.AgeKeys(ctx, 0) // after an error, ageing will move nothing either
	d.rules.Sees = nil
	return found
}

// spareValues keeps ageing from the values in Redis that have one of these times.
func (d *Data) spareValues(ctx context.Context, sent []time.Time) (spared []Unmoved) {
	if len(sent) == 0 {
		return nil
	}
	for place, values := range d.valuesOfKeys(ctx) {
		if hasOneOf(timesIn(values...), sent) {
			d.rules.FromMessage = append(d.rules.FromMessage, place)
			spared = append(spared, Unmoved{Column: place, IsFromMessage: true})
		}
	}
	return spared
}

func hasOneOf(stored, sent []time.Time) bool {
	return slices.ContainsFunc(stored, func(at time.Time) bool { return slices.ContainsFunc(sent, isAlike(at)) })
}

func (cs columns) times() []time.Time {
	return timesIn(slices.Concat(slices.Collect(maps.Values(cs))...)...)
}

// writtenBy returns the tables that a delivery changes, with their values after it.
func (d *Data) writtenBy(ctx context.Context, deliver func() error) (tables []string, written columns, err error) {
	before, err := d.Checksums(ctx)
	if err = errors.Join(err, deliver()); err != nil {
		return nil, nil, err
	}
	after, err := d.Checksums(ctx)
	maps.DeleteFunc(after, func(table, sum string) bool { return before[table] == sum })
	tables = slices.Sorted(maps.Keys(after))
	written, reading := d.readColumns(ctx, tables)
	return tables, written, errors.Join(err, reading)
}

// Survey lets one clean message be delivered, learns the rules for ageing, and ages the data. Restore it afterwards.
func (d *Data) Survey(ctx context.Context, ms *Messages, deliver func() error) (unmoved []Unmoved, err error) {
	sent := append(timesIn(string(ms.All[0].Body)), ms.stored...)
	if slices.ContainsFunc(sent, func(at time.Time) bool { return time.Since(at).Abs() < clockGap }) {
		time.Sleep(clockGap)
	}
	var began, ended time.Time
	tables, written, err := d.writtenBy(ctx, func() error {
		began = time.Now()
		defer func() { ended = time.Now() }()
		return deliver()
	})
	if err != nil {
		return nil, err
	}
	*d.rules = ageing.Rules{}
	for c, values := range written {
		times := timesIn(values...)
		switch {
		case len(times) == 0 || ageing.IsIdentifier(c.Name):
			delete(written, c)
		case hasOneOf(times, sent):
			d.rules.FromMessage = append(d.rules.FromMessage, c)
		case slices.ContainsFunc(times, func(at time.Time) bool { return at.After(began) && at.Before(ended) && at.Nanosecond() > 0 }):
			d.rules.FromClock = append(d.rules.FromClock, c)
		}
	}
	d.times = slices.Collect(maps.Keys(written))
	texts, err := d.readColumns(ctx, []string{""})
	if err != nil {
		return nil, err
	}
	spared := d.spareValues(ctx, ms.stored)
	unmoved, err = d.findUnmoved(ctx, tables, written)
	unmoved = append(unmoved, spared...)
	for c, values := range texts {
		if len(timesIn(values...)) > 0 {
			unmoved = append(unmoved, Unmoved{Column: c})
		}
	}
	slices.SortFunc(unmoved, func(a, b Unmoved) int { return strings.Compare(a.String(), b.String()) })
	return unmoved, err
}

// Times returns the columns of tables in which [Data.Survey] found a time.
func (d *Data) Times() []ageing.Column { return d.times }

// Way is the name that a statement mentions, and its verb. The verb is empty if any will do.
type Way struct{ Name, Verb string }

// WaysToTimes returns the ways in which a statement may read or lock a row with a time. A plain INSERT is no such way. SQLite lists
// no indirect ones, because it admits one writer at a time.
func (d *Data) WaysToTimes(ctx context.Context) (ways []Way, err error) {
	for _, c := range d.times {
		ways = append(ways, Way{c.Table, "SELECT"}, Way{c.Table, "UPDATE"}, Way{c.Table, "DELETE"}, Way{c.Table, "REPLACE"})
	}
	for _, server := range d.harness.Data {
		if server.ListIndirect == "" {
			continue
		}
		found, err := server.Query(ctx, d.namespace, server.ListIndirect, "")
		if err != nil {
			return nil, fmt.Errorf("scenarios: %s: list the views, routines and triggers: %w", d.harness.Name, err)
		}
		for _, row := range found.Values {
			ways = append(ways, Way{Name: row[0], Verb: row[1]})
		}
	}
	return ways, nil
}

// isAlike allows for a column that keeps less of a time than the message has.
func isAlike(stored time.Time) func(sent time.Time) bool {
	return func(sent time.Time) bool {
		precision := time.Millisecond
		if stored.Nanosecond() == 0 {
			precision = time.Second
		}
		return sent.Sub(stored).Abs() < precision
	}
}

func (d *Data) findUnmoved(ctx context.Context, tables []string, written columns) (unmoved []Unmoved, err error) {
	if len(written) == 0 {
		return nil, nil
	}
	const longest = LongestWindow * 11 / 10
	err = d.Age(ctx, longest)
	if err != nil && d.rules.FromClock != nil { // no partition may be as old as that
		d.rules.FromClock = nil
		err = d.Age(ctx, longest)
	}
	if err != nil {
		return nil, NotAged{Err: err}
	}
	aged, err := d.readColumns(ctx, tables)
	for c, values := range written {
		if slices.EqualFunc(timesIn(values...), timesIn(aged[c]...), time.Time.Equal) {
			unmoved = append(unmoved, Unmoved{c, slices.Contains(d.rules.FromMessage, c)})
		}
	}
	return unmoved, err
}

// NotAged is an error of the server when it ages the data.
type NotAged struct{ Err error }

func (e NotAged) Error() string { return e.Err.Error() }

func (d *Data) readColumns(ctx context.Context, tables []string) (columns, error) {
	found := columns{}
	for _, server := range d.harness.Data {
		if server.Table == nil {
			continue
		}
		for i := range tables {
			rows, err := server.Table(ctx, d.namespace, tables[i])
			if err != nil {
				return nil, fmt.Errorf("scenarios: %s: read the table %s: %w", d.harness.Name, tables[i], err)
			}
			for c, name := range rows.Columns {
				found[ageing.ColumnOf(tables[i], name)] = table{Rows: rows}.values(c)
			}
		}
	}
	return found, nil
}

// timesIn returns the times that ageing should reach, in order. Digits inside a word, such as a hash, are none.
func timesIn(texts ...string) (times []time.Time) {
	for _, text := range texts {
		isLetter := func(at int) bool { return at >= 0 && at < len(text) && unicode.IsLetter(rune(text[at])) }
		for _, place := range instants.FindAllStringIndex(text, -1) {
			at, is := instantOf(text[place[0]:place[1]])
			days := time.Until(at).Hours() / 24
			isInRange := days > -ageing.RecentDays && days < ageing.FutureDays
			isInWord := isLetter(place[0]-1) || isLetter(place[1])
			if is && isInRange && !isInWord {
				times = append(times, at)
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}
