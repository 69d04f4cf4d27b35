// Package ageing decides which stored values are times, and moves them back. A value counts only if it lies near the present, so
// that a birthday, an amount or the time of an old event stays as it is.
package ageing

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// RecentDays is how far a time may lie from the present, in both directions. The kit's steps double up to 30 days, and
// their sum stays below this limit.
const RecentDays = 100

// FutureDays is how far ahead a timestamp or a date may lie, as the end of a yearly plan does. A later one stands for "never".
const FutureDays = 3660

const recentWindow = RecentDays * 24 * time.Hour

func units() []time.Duration {
	return []time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}
}

// recentEpochs returns the range of recent times, in units since 1970.
func recentEpochs(unit time.Duration) (from, to int64) {
	// The range ends up in SQL. Whole days keep the statement's text the same, so that it is prepared only once.
	today := time.Now().Truncate(24 * time.Hour)
	from = today.Add(-recentWindow).UnixNano() / int64(unit)
	to = today.Add(recentWindow).UnixNano() / int64(unit)
	return from, to
}

// IsIdentifier reports whether a column or field with this name identifies something. Its number stays, even if it looks like a time.
func IsIdentifier(name string) bool {
	lastWord := name[strings.LastIndexByte(name, '_')+1:]
	switch strings.ToLower(lastWord) {
	case "id", "token", "owner", "version":
		return true
	}
	return false
}

// EpochUnit returns an SQL expression: the nanoseconds in one unit of the column's number, or NULL if that is no recent time.
func EpochUnit(column string) string {
	cases := "CASE"
	for _, unit := range units() {
		from, to := recentEpochs(unit)
		cases += fmt.Sprintf(" WHEN %s BETWEEN %d AND %d THEN %d", column, from, to, unit)
	}
	return cases + " END"
}

// Text finds times in text: epoch numbers and RFC 3339.
type Text struct{ times *regexp.Regexp }

// NewText returns a Text.
func NewText() Text {
	return Text{regexp.MustCompile(`\b(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)|\d+(\.\d+)?)\b`)}
}

// Age moves each recent time in the text back. The text keeps its length, because a binary format may have stored that.
func (t Text) Age(text string, by time.Duration) string {
	return t.times.ReplaceAllStringFunc(text, func(found string) string {
		at, err := time.Parse(time.RFC3339, found)
		if err == nil && time.Since(at).Abs() < recentWindow {
			return ageTimestamp(found, at, by)
		}
		return ageEpoch(found, by)
	})
}

// ageTimestamp moves an RFC 3339 text back, whose parsed time is at. The zone and the number of decimals stay.
func ageTimestamp(text string, at time.Time, by time.Duration) string {
	zoneStart := strings.LastIndexAny(text, "Z+-")
	_, offset := at.Zone()
	moved := at.Add(-by).In(time.FixedZone("", offset)).Format("2006-01-02T15:04:05.000000000")
	end := min(zoneStart, len(moved))
	return moved[:end] + text[end:]
}

// ageEpoch moves a number back if it is a recent time in one of the units. Its decimals stay.
func ageEpoch(text string, by time.Duration) string {
	whole, _, _ := strings.Cut(text, ".")
	n, _ := strconv.ParseInt(whole, 10, 64) // after an error, n is not a recent time in any unit
	for _, unit := range units() {
		from, to := recentEpochs(unit)
		if from <= n && n <= to {
			return fmt.Sprintf("%0*d%s", len(whole), n-int64(by/unit), text[len(whole):])
		}
	}
	return text
}
