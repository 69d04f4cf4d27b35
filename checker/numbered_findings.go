package checker

import (
	"cmp"
	"slices"
	"strings"
)

// NumberedFinding is a finding with the number that the terminal, the page and the gate give it. Findings with the same fix share
// a number. Unlike in [Report.Findings], the report's own failure has its Evidence, too.
type NumberedFinding struct {
	Finding
	Number int
	// IsOwn marks the report's own failure, which Report.RunAgain repeats.
	IsOwn bool
}

// NumberedFindings returns the findings in the order of the table's rows, which puts the commonest causes first. Unconfirmed ones
// come last. A report without findings has one, for its own result.
func (r *Report) NumberedFindings() (numbered []NumberedFinding) {
	all := []NumberedFinding{{IsOwn: true}}
	for i, f := range r.Findings {
		if i == 0 {
			all[0].Finding = f
		} else {
			all = append(all, NumberedFinding{Finding: f})
		}
		for _, row := range f.FurtherRows {
			all = append(all, NumberedFinding{Finding: f.in(row)})
		}
	}
	if len(r.Reasons) > 0 {
		all[0].Evidence = &Evidence{Reasons: r.Reasons, History: r.History}
	}
	byRow := func(a, b NumberedFinding) int { return cmp.Compare(r.placeOf(a.Finding), r.placeOf(b.Finding)) }
	slices.SortStableFunc(all, byRow)
	groups := groupByFix(all)
	slices.SortStableFunc(groups, func(a, b []NumberedFinding) int { return byRow(slices.MinFunc(a, byRow), slices.MinFunc(b, byRow)) })
	for i, group := range groups {
		for _, f := range group {
			f.Number = i + 1
			numbered = append(numbered, f)
		}
	}
	return numbered
}

func (r *Report) placeOf(f Finding) int {
	place := slices.IndexFunc(r.Table, f.isOfRow)
	if place < 0 {
		place = len(r.Table)
	}
	if f.Result == RowPartial {
		return place + len(r.Table) + 1
	}
	return place
}

func (f Finding) isOfRow(row Row) bool {
	return row.When == f.When && row.Result == f.Result && row.Accepted.Risk == ""
}

// groupByFix never hides a fix. One line can have two bugs, so a line alone makes no group. The first finding of a group has the fix.
func groupByFix(all []NumberedFinding) (groups [][]NumberedFinding) {
	isGeneral := func(f NumberedFinding) bool { return f.hasGeneralFix() }
	general := slices.DeleteFunc(slices.Clone(all), func(f NumberedFinding) bool { return !isGeneral(f) })
	for _, f := range slices.Concat(slices.DeleteFunc(slices.Clone(all), isGeneral), general) {
		at := slices.IndexFunc(groups, func(group []NumberedFinding) bool { return f.addsNoFixTo(group[0].Finding) })
		switch {
		case at < 0:
			groups = append(groups, []NumberedFinding{f})
		case f.IsOwn && f.hasFixOf(groups[at][0].Finding): // the reader gets the steps that the command repeats
			groups[at] = slices.Insert(groups[at], 0, f)
		default:
			groups[at] = append(groups[at], f)
		}
	}
	return groups
}

// reason returns the first one. It is zero if the finding is no violation, or comes from an earlier release.
func (f Finding) reason() Reason {
	if f.Evidence == nil || len(f.Evidence.Reasons) == 0 {
		return Reason{}
	}
	return f.Evidence.Reasons[0]
}

func (f Finding) hasGeneralFix() bool {
	return f.FixIsGeneral || f.Fix == "" && f.reason().AdviceIsGeneral
}

func (f Finding) hasFixOf(other Finding) bool {
	advice := f.reason().Advice
	isSame := f.Fix+advice != "" && f.Fix == other.Fix && advice == other.reason().Advice
	return isSame && (!f.hasGeneralFix() || f.reason().Source == other.reason().Source)
}

func (f Finding) addsNoFixTo(other Finding) bool {
	isAsCertain := (f.Result == RowPartial) == (other.Result == RowPartial)
	if f.Invariant != other.Invariant || !isAsCertain {
		return false
	}
	hasSameLine := f.reason().Source != "" && f.reason().Source == other.reason().Source
	return f.hasFixOf(other) || (f.hasGeneralFix() && hasSameLine)
}

// Title names the harm and its cause, as in "LOST when a worker crashes". It is empty in the report of an earlier release.
func (f NumberedFinding) Title() string {
	switch {
	case f.When == "":
		return ""
	case f.Result == RowPartial:
		return strings.TrimSpace("not confirmed: "+f.reason().Wrong) + " when " + f.When
	}
	return f.Result + " when " + f.When
}
