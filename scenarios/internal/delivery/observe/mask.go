package observe

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// generated is a kind of value that differs between two clean deliveries.
type generated string

const (
	serial   generated = "<serial>"
	instant  generated = "<time>"
	randomID generated = "<uuid>"
)

var (
	times = regexp.MustCompile(`\d{4}-\d\d-\d\d([ T]\d\d:\d\d:\d\d(\.\d+)?( ?(Z|[+-]\d\d(:?\d\d)?))?)?`)
	uuids = regexp.MustCompile(`(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
)

// recent is as far from now as ageing reaches, and a bit more.
const recent = 200 * 24 * time.Hour

// hide leaves NULL as it is, so that a time that was never set still shows.
func (g generated) hide(value string) string {
	switch g {
	case serial:
		return decimals.ReplaceAllString(value, string(g))
	case randomID:
		return uuids.ReplaceAllString(value, string(g))
	}
	return decimals.ReplaceAllStringFunc(times.ReplaceAllString(value, string(g)), func(number string) string {
		n, _ := strconv.ParseFloat(number, 64)
		for _, perSecond := range []float64{1, 1e3, 1e6, 1e9} {
			if time.Since(time.Unix(int64(min(n/perSecond, 1e11)), 0)).Abs() < recent {
				return string(g)
			}
		}
		return number
	})
}

// mask says what to hide in each column.
type mask map[column][]generated

func (m mask) apply(r Result) Result {
	return r.mapped(func(c column, value string) string {
		for _, g := range m[c] {
			value = g.hide(value)
		}
		return value
	})
}

func (m mask) String() string {
	var all []string
	for c, kinds := range m {
		for _, g := range kinds {
			all = append(all, fmt.Sprintf("%s as %s", c, g))
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// learnMask compares the results of three clean deliveries. It never learns from a duplicate, because a counter of duplicates and a
// doubled total look alike. Times are masked even if they agree, because they may have whole seconds.
func learnMask(runs [3]Result) (mask, error) {
	m := mask{}
	for i, t := range runs[0] {
		for c, name := range t.Columns {
			of := column{t.watch, name, c}
			values := func() (all [3]string) {
				for n, r := range runs {
					all[n] = strings.Join(m.apply(r)[i].values(c), " ")
				}
				return all
			}
			for _, g := range []generated{randomID, instant, serial} {
				if g.explains(values()) {
					m[of] = append(m[of], g)
				}
			}
			if v := values(); v[0] != v[1] || v[1] != v[2] {
				return nil, fmt.Errorf("the column %s differs between clean deliveries of one message (%q, %q, %q); leave it out of the query", of, v[0], v[1], v[2])
			}
		}
	}
	return m, nil
}

func (g generated) explains(v [3]string) bool {
	switch g {
	case instant:
		return g.hide(v[0]) != v[0]
	case randomID:
		return !slices.Equal(uuids.FindAllString(v[0], -1), uuids.FindAllString(v[1], -1))
	}
	step := sum(v[1]) - sum(v[0]) // a sequence keeps counting when the data is restored
	return step > 0 && sum(v[2])-sum(v[1]) == step && strings.Trim(v[0], "0123456789 NUL") == ""
}
