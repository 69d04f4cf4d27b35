package checker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// Table says for each cause what became of the effect. The terminal, the page and the gate all show it.
type Table []Row

// Row is one line of a [Table]. A cause with several harms has a row for each.
type Row struct {
	// When names the causes, as in "a worker crashes".
	When string `json:"when"`
	// Result is one of the constants below, or the word of a verdict, such as LOST.
	Result string `json:"result"`
	// Places counts the requests and effects that the cause has met without harm. It is zero if the test does not count them.
	Places int `json:"places,omitempty"`
	// Why explains a result that is partial, or a cause that was not tried. Beside "once", it says what that result rests on.
	Why string `json:"why,omitempty"`
	// Faults names the kinds of fault that did no harm, if the cause has several.
	Faults []string `json:"faults,omitempty"`
	// Repeats counts the effects that happened again although the code was right. A repeat after several causes is in no row.
	Repeats int `json:"repeats,omitempty"`
	// Again completes "may repeat …". It is for a store that commits no effect, because no such store can prevent that repeat.
	Again string `json:"again,omitempty"`
	// Source is the line to look at; see [Reason].
	Source string `json:"source,omitempty"`
	// Accepted is the risk or the cell that excuses the harm. It is zero if the harm fails the test, or keeps its pass partial.
	Accepted model.Acceptance `json:"accepted,omitzero"`
	// Cell is the harm with its causes, whichever risk excuses it. Only a row that is accepted or has repeats has one, if
	// [model.Harm.After] can name it.
	Cell model.Risk `json:"cell,omitempty"`
	_    struct{}
}

// The results of a [Row] without a harm.
const (
	RowOnce        = "once"          // all scenes of the cause ran, and their faults fired
	RowAtLeastOnce = "at least once" // the same, in a test that allows repeats
	RowPartial     = "partial"
	RowNotTried    = "not tried"
)

// HasHarm reports whether the result is the word of a verdict.
func (r Row) HasHarm() bool {
	return !slices.Contains([]string{RowOnce, RowAtLeastOnce, RowPartial, RowNotTried}, r.Result)
}

// MayRepeat reports whether the code is right, and the effect can still happen again.
func (r Row) MayRepeat() bool { return r.Result == RowOnce && (r.Repeats > 0 || r.Again != "") }

// ShownResult is the result for a reader, who would take "once" for a promise.
func (r Row) ShownResult() string {
	switch {
	case r.MayRepeat():
		return "may repeat"
	case r.Result == RowPartial: // that word belongs to the whole pass
		return "partly tried"
	}
	return r.Result
}

// whenRepeated says when a handler's unavoidable repeats happen.
func (r Row) whenRepeated() string {
	_, causes := r.Cell.Cell()
	if slices.Contains(causes, model.ExpiredLease) {
		return "in its successor"
	}
	return "if that comes between effect and record"
}

// Remark is what a row says beside its result.
func (r Row) Remark() string {
	var parts []string
	if r.MayRepeat() {
		parts = append(parts, cmp.Or(r.Again, r.whenRepeated()))
	}
	if r.Places > 0 && r.Result != RowPartial {
		parts = append(parts, "tried at "+wording.Counted(r.Places, "step"))
	}
	if harm, _ := r.Accepted.Risk.Cell(); harm != "" {
		parts = append(parts, fmt.Sprintf("accepted: %q", r.Accepted.Reason))
	} else if r.Accepted.Risk != "" {
		parts = append(parts, fmt.Sprintf("accepted as %s: %q", r.Accepted.Risk, r.Accepted.Reason))
	}
	parts = append(parts, r.Source, strings.Join(r.Faults, ", "), r.Why)
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
}

// Add returns the table with further rows, such as those of another shard. Of two rows for one cause, the more telling one stays:
// a harm, then "partial", then "once", then "not tried". Different harms both stay.
func (t Table) Add(rows ...Row) Table {
	t = slices.Clone(t)
	for _, row := range rows {
		t = t.add(row)
	}
	return t
}

func (r Row) weight() int {
	switch r.Result {
	case RowNotTried:
		return 0
	case RowOnce, RowAtLeastOnce:
		return 1
	case RowPartial:
		return 2
	}
	return 3
}

func (t Table) add(row Row) Table {
	place := len(t)
	for i := range t {
		known := &t[i]
		switch {
		case known.When != row.When:
		case row.weight() > known.weight():
			*known = row
			return t
		case !row.HasHarm():
			known.Repeats += row.Repeats
			known.Places = max(known.Places, row.Places)
			return t
		case known.Result == row.Result && known.Accepted.Risk == row.Accepted.Risk:
			known.Source = cmp.Or(known.Source, row.Source)
			return t
		default:
			place = i + 1
		}
	}
	return slices.Insert(t, place, row)
}

// Lines returns the table as text, with its heading. It is empty for a report of a release that had no table.
func (t Table) Lines() (lines []string) {
	if len(t) == 0 {
		return nil
	}
	whenWidth, resultWidth := 0, 0
	for _, row := range t {
		whenWidth = max(whenWidth, utf8.RuneCountInString(row.When))
		resultWidth = max(resultWidth, utf8.RuneCountInString(row.ShownResult()))
	}
	heading := "the effect happens"
	if slices.ContainsFunc(t, func(row Row) bool { return row.MayRepeat() && row.Again != "" }) {
		heading = "the work runs"
	}
	lines = []string{fmt.Sprintf("%-*s   %s", whenWidth, "when", heading)}
	for _, row := range t {
		start := fmt.Sprintf("%-*s   %-*s   ", whenWidth, row.When, resultWidth, row.ShownResult())
		row.Places = 0 // only the page has room for these details
		if row.Repeats > 0 || row.MayRepeat() {
			row.Faults = nil
		}
		lines = append(lines, withRemark(wording.Printable(start), wording.Printable(row.Remark()))...)
	}
	return lines
}

// withRemark continues a long remark below its beginning.
func withRemark(start, remark string) (lines []string) {
	const tableWidth, leastWidth = wording.Width - 2, 30 // a pass indents its table
	startWidth := utf8.RuneCountInString(start)
	for _, line := range wording.Wrap(remark, max(leastWidth, tableWidth-startWidth)) {
		lines = append(lines, start+line)
		start = strings.Repeat(" ", startWidth)
	}
	if lines == nil {
		return []string{strings.TrimSpace(start)}
	}
	return lines
}

// OpenQuestion is the remark of a row in doubt.
const OpenQuestion = "no harm was found, but the run has left a question open"

// InDoubt returns the table of a run with a doubt, in which no row can promise anything.
func (t Table) InDoubt() Table {
	t = slices.Clone(t)
	for i, row := range t {
		if row.Result == RowOnce || row.Result == RowAtLeastOnce {
			t[i].Result = RowPartial
			t[i].Why = OpenQuestion
		}
	}
	return t
}
