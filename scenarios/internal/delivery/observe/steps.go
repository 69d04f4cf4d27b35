package observe

import (
	"slices"
	"strings"
)

// This file uses the results between the requests of one clean delivery.

// group is the columns that one transaction writes. Two messages may pass two groups in different orders.
type group []column

// LearnSteps gets the results of one message: before its delivery, whenever no transaction was open, and at its end.
func (o *Oracle) LearnSteps(steps []Result) {
	o.LearnGroups(steps)
	o.intermediateResults = nil
	for _, step := range steps {
		half := o.mask.apply(step)
		if !half.Equal(o.mask.apply(steps[0])) && !half.Equal(o.mask.apply(steps[len(steps)-1])) {
			o.intermediateResults = append(o.intermediateResults, half.nameless())
		}
	}
}

// LearnGroups is the part of [Oracle.LearnSteps] that also takes the steps of jobs. It replaces the groups so far.
func (o *Oracle) LearnGroups(steps []Result) {
	o.groups = nil
	for n := 1; n < len(steps); n++ {
		var written group
		for i, t := range steps[n] {
			for c := range t.Columns {
				if !slices.Equal(t.values(c), steps[n-1][i].values(c)) {
					written = append(written, t.column(c))
				}
			}
		}
		o.join(written)
	}
	var later group // by a job
	for _, t := range steps[0] {
		for c := range t.Columns {
			if !slices.ContainsFunc(o.groups, func(g group) bool { return g.reads(t.watch) }) {
				later = append(later, t.column(c))
			}
		}
	}
	o.join(later)
}

// join adds a group, with all that share a column with it.
func (o *Oracle) join(added group) {
	if len(added) == 0 {
		return
	}
	o.groups = slices.DeleteFunc(o.groups, func(g group) bool {
		shares := slices.ContainsFunc(g, func(c column) bool { return slices.Contains(added, c) })
		if shares {
			added = slices.Concat(g, added)
		}
		return shares
	})
	o.groups = append(o.groups, added)
}

func (g group) reads(watch string) bool {
	return slices.ContainsFunc(g, func(c column) bool { return c.watch == watch })
}

// parts splits a result by group. Each part has all tables, without the values that other groups write.
func (o *Oracle) parts(r Result) []Result {
	if len(o.groups) < 2 {
		return []Result{r}
	}
	var parts []Result
	for _, g := range o.groups {
		isForeign := func(c column) bool {
			return !slices.Contains(g, c) && slices.ContainsFunc(o.groups, func(other group) bool { return slices.Contains(other, c) })
		}
		ownTables := r.without(func(t table) bool { return !g.reads(t.watch) })
		part := ownTables.mapped(func(c column, value string) string {
			if isForeign(c) {
				return ""
			}
			return value
		})
		parts = append(parts, part)
	}
	return parts
}

// orderedApart names the groups; empty: there is only one.
func (o *Oracle) orderedApart() string {
	var names []string
	for _, g := range o.groups {
		var own []string
		for _, c := range g {
			own = append(own, c.String())
		}
		slices.Sort(own)
		names = append(names, strings.Join(slices.Compact(own), " and "))
	}
	if len(names) < 2 {
		return ""
	}
	return strings.Join(names, ", ")
}

// IsHalf reports whether the result for one message is as between two requests of a clean delivery.
func (o *Oracle) IsHalf(found Result) bool { return o.isHalf(o.mask.apply(found), 1, 1) }

// isHalf reports whether the tables of a message are as a clean delivery has them between two of its requests.
func (o *Oracle) isHalf(found Result, n, message int) bool {
	own := slices.DeleteFunc(slices.Clone(found), func(t table) bool { return !t.belongsTo(message, n) })
	return slices.ContainsFunc(o.intermediateResults, own.nameless().Equal)
}

// belongsTo reports whether only this one of n messages changes the table.
func (t table) belongsTo(message, n int) bool {
	isTotalOfOne := t.message == 0 && n <= 1
	return t.message == message || isTotalOfOne
}
