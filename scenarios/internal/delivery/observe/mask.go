package observe

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// generated is a kind of value that differs between two clean deliveries.
type generated string

const (
	serial     generated = "<serial>"
	instant    generated = "<time>"
	randomID   generated = "<uuid>"
	randomWord generated = "<generated>"
)

var (
	uuids     = regexp.MustCompile(`(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	longWords = regexp.MustCompile(`\.?[\w-]{12,}`)
)

// columnMask is the mask of one column.
type columnMask struct {
	kinds  []generated
	stable []string // long words that all clean deliveries had
	// isSteady says that its latest time lay equally far from now after all clean deliveries. That distance is checked.
	isSteady bool
}

// hide leaves NULL as it is, so that a time that was never set still shows.
func (h columnMask) hide(value string) string {
	for _, g := range h.kinds {
		switch g {
		case serial:
			value = decimals.ReplaceAllString(value, string(g))
		case randomID:
			value = uuids.ReplaceAllString(value, string(g))
		case instant:
			value = hideInstants(value)
		case randomWord:
			value = longWords.ReplaceAllStringFunc(value, func(word string) string {
				if isFraction := word[0] == '.'; isFraction || slices.Contains(h.stable, word) {
					return word
				}
				return string(g)
			})
		}
	}
	return value
}

// mask says what to hide in each column.
type mask map[column]columnMask

func (m mask) apply(r Result) Result {
	masked := r.mapped(func(c column, value string) string { return m[c].hide(value) })
	for i, t := range r {
		masked[i].readAt = time.Now()
		masked[i].latest = make([]time.Time, len(t.Columns))
		for c := range t.Columns {
			if m[t.column(c)].isSteady {
				masked[i].latest[c] = latestIn(t.values(c))
			}
		}
	}
	return masked
}

func (m mask) String() string {
	var entries []string
	for c, h := range m {
		for _, g := range h.kinds {
			entries = append(entries, fmt.Sprintf("%s as %s", c, g))
		}
	}
	slices.Sort(entries)
	return strings.Join(entries, ", ")
}

// learnMask compares the results of three clean runs. It never learns from a duplicate, because a counter of duplicates and a
// doubled total look alike. Recent times are masked even if they agree, because they may have whole seconds.
// It adds to a mask that is known, which may be nil.
func learnMask(runs [3]Result, known mask) (mask, error) {
	m := mask{}
	maps.Copy(m, known)
	for i, t := range runs[0] {
		for c := range t.Columns {
			h, isKnown := m[t.column(c)]
			values := func() (joined [3]string) {
				for n, r := range runs {
					masked := r.mapped(func(_ column, value string) string { return h.hide(value) })
					joined[n] = strings.Join(masked[i].values(c), " ")
				}
				return joined
			}
			for _, g := range []generated{randomID, instant, serial, randomWord} {
				if v := values(); g.explains(v) {
					h.kinds = append(slices.Clip(h.kinds), g)
					h.stable = commonWords(v)
				}
			}
			if v := values(); v[0] != v[1] || v[1] != v[2] {
				raw := func(n int) string { return strings.Join(runs[n][i].values(c), " ") }
				return nil, fmt.Errorf("the column %s differs between clean deliveries of one message (%q, %q, %q); leave it out of the query", t.column(c), raw(0), raw(1), raw(2))
			}
			if h.kinds != nil {
				near := func(n int) bool { return latestIn(runs[n][i].values(c)).Sub(latestIn(t.values(c))).Abs() < time.Minute }
				mayBeSteady := (h.isSteady || !isKnown) && slices.Contains(h.kinds, instant)
				h.isSteady = mayBeSteady && near(1) && near(2)
				m[t.column(c)] = h
			}
		}
	}
	return m, nil
}

func commonWords(v [3]string) []string {
	return slices.DeleteFunc(longWords.FindAllString(v[0], -1), func(word string) bool { return !strings.Contains(v[1], word) || !strings.Contains(v[2], word) })
}

// explains reports whether a column has this kind of generated value. v has its values after three clean runs.
func (g generated) explains(v [3]string) bool {
	switch g {
	case instant:
		return hideInstants(v[0]) != v[0]
	case randomID:
		return !slices.Equal(uuids.FindAllString(v[0], -1), uuids.FindAllString(v[1], -1))
	case randomWord:
		return v[0] != v[1] && v[1] != v[2] && v[0] != v[2]
	}
	step := sum(v[1]) - sum(v[0]) // a sequence keeps counting when the data is restored
	return step > 0 && sum(v[2])-sum(v[1]) == step && strings.Trim(v[0], "0123456789 NUL") == ""
}

// changes returns the masked columns that a duplicate has changed, although the mask shows the same. It leaves out a time that
// has only kept up with the clock.
func (m mask) changes(before, after Result, took time.Duration) (changed []column) {
	if !m.apply(before).Equal(m.apply(after)) {
		return nil
	}
	for i, t := range after {
		for c := range t.Columns {
			was, is := before[i].values(c), t.values(c)
			latest := latestIn(is)
			apartFromTimes := func(values []string) string { return hideInstants(strings.Join(values, "\n")) }
			keptUp := min(latest.Sub(latestIn(was)).Abs(), time.Since(latest).Abs()) <= took+2*time.Second
			if !slices.Equal(was, is) && (!keptUp || apartFromTimes(was) != apartFromTimes(is)) {
				changed = append(changed, t.column(c))
			}
		}
	}
	return changed
}
