package observe

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
)

// Result is what all watching queries returned for the messages of a plan.
type Result []table

// table is the result of one query for one message.
type table struct {
	watch   string
	message int // 0: the query is about all of them
	adapters.Rows

	// The mask sets these. A column has a latest time only if that keeps its distance from now.
	readAt time.Time
	latest []time.Time
}

// column identifies a column of a watch. Two columns can have the same name.
type column struct {
	watch, name string
	index       int
}

func (t table) column(c int) column { return column{t.watch, t.Columns[c], c} }

func (c column) String() string { return c.watch + "." + c.name }

// mapped returns the result with other values. Its rows are sorted, because a query need not have an order.
func (r Result) mapped(change func(column, string) string) Result {
	r = slices.Clone(r)
	for i := range r {
		t := &r[i]
		t.Values = slices.Clone(t.Values)
		for n, row := range t.Values {
			t.Values[n] = make([]string, len(row))
			for c, value := range row {
				t.Values[n][c] = change(t.column(c), value)
			}
		}
		slices.SortFunc(t.Values, slices.Compare)
	}
	return r
}

// without returns the result with some tables emptied.
func (r Result) without(is func(table) bool) Result {
	r = slices.Clone(r)
	for i, t := range r {
		if is(t) {
			r[i] = table{watch: t.watch, message: t.message}
		}
	}
	return r
}

// Changes counts the tables that differ from those of another result.
func (r Result) Changes(from Result) int { return len(differences(r, from, 0)) }

// Equal reports whether two results have the same rows.
func (r Result) Equal(other Result) bool { return slices.EqualFunc(r, other, table.equal) }

func (t table) equal(other table) bool { return slices.EqualFunc(t.Values, other.Values, slices.Equal) }

// fits reports whether a table equals a clean one, and its masked times lie as far from now.
func (t table) fits(clean table, aged time.Duration) bool {
	_, by := t.shift(clean, aged)
	return t.equal(clean) && by == 0
}

// tolerance is more than a time can differ by without a cause in the code. A time on a whole minute may have been cut to its day.
func tolerance(a, b time.Time) time.Duration {
	if a.Truncate(time.Minute).Equal(a) || b.Truncate(time.Minute).Equal(b) {
		return 26 * time.Hour
	}
	return 30 * time.Minute
}

// shift returns a column whose latest time lies at another distance from now than in a clean result, and by how much. Ageing
// explains an earlier time. A new day explains any, because a program may count working days.
func (t table) shift(clean table, aged time.Duration) (column int, by time.Duration) {
	const dayAndZone = "2 -0700"
	isSameDay := t.readAt.Format(dayAndZone) == clean.readAt.Format(dayAndZone) && t.readAt.UTC().Day() == clean.readAt.UTC().Day()
	if !isSameDay {
		return 0, 0
	}
	between := t.readAt.Sub(clean.readAt)
	for c := range min(len(t.latest), len(clean.latest)) {
		if t.latest[c].IsZero() || clean.latest[c].IsZero() {
			continue
		}
		by := t.latest[c].Sub(clean.latest[c]) - between
		allowed := tolerance(t.latest[c], clean.latest[c]) + between.Abs()
		if by > allowed || by < -aged-allowed {
			return c, by
		}
	}
	return 0, 0
}

// values returns a column, sorted.
func (t table) values(c int) (values []string) {
	for _, row := range t.Values {
		values = append(values, row[c])
	}
	slices.Sort(values)
	return values
}

// shownRows keeps a failure's first sentence readable.
const shownRows = 4

// describe shows the rows, first those that the other table lacks. It leaves out the columns in which both agree.
func (t table) describe(other table) string {
	var own, shared []string
	var alike []int
	for c := range t.Columns {
		if slices.Equal(t.values(c), other.values(c)) {
			alike = append(alike, c)
		}
	}
	for _, row := range t.Values {
		var cells []string
		for c, value := range row {
			if slices.Contains(alike, c) && len(alike) < len(row) {
				continue
			}
			if strings.ContainsFunc(value, func(r rune) bool { return !strconv.IsPrint(r) }) {
				value = strconv.Quote(value)
			}
			cells = append(cells, t.Columns[c]+"="+value)
		}
		text := "(" + strings.Join(cells, ", ") + ")"
		if slices.ContainsFunc(other.Values, func(r []string) bool { return slices.Equal(r, row) }) {
			shared = append(shared, text)
		} else {
			own = append(own, text)
		}
	}
	rows := append(own, shared...)
	switch {
	case len(rows) == 0:
		return "no row"
	case len(rows) > shownRows:
		return fmt.Sprintf("%s and %d more rows", strings.Join(rows[:shownRows], " "), len(rows)-shownRows)
	default:
		return strings.Join(rows, " ")
	}
}

var decimals = regexp.MustCompile(`-?\d+(\.\d+)?`)

// distance says how far deliveries have moved a table from its start: in rows, in the numbers of its columns, and in its length.
func (t table) distance(start table) []float64 {
	var amount, length float64
	for c := range t.Columns {
		now, before := strings.Join(t.values(c), " "), strings.Join(start.values(c), " ")
		amount += math.Abs(sum(now) - sum(before))
		if strings.HasPrefix(now, before) { // a text that grows
			length += float64(len(now) - len(before))
		}
	}
	return []float64{math.Abs(float64(len(t.Values) - len(start.Values))), amount, length}
}

// sum adds the numbers of a text. A written time counts as its seconds.
func sum(text string) (total float64) {
	text = instants.ReplaceAllStringFunc(text, func(match string) string {
		if at, _ := instantOf(match); !at.IsZero() && strings.Count(match, "-") > 1 {
			return strconv.FormatInt(at.Unix(), 10)
		}
		return match
	})
	for _, number := range decimals.FindAllString(text, -1) {
		n, _ := strconv.ParseFloat(number, 64)
		total += n
	}
	return total
}
