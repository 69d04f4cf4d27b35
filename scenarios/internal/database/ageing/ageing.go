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

// RecentDays is how far a time may lie from the present, in both directions. Steps that double up to 30 days add up to less.
const RecentDays = 100

// FutureDays is how far ahead a timestamp or a date may lie, as the end of a yearly plan does. A later one stands for "never".
const FutureDays = 3660

const recent = RecentDays * 24 * time.Hour

func units() []time.Duration {
	return []time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}
}

// recentEpochs returns the range of recent times, in units since 1970.
func recentEpochs(unit time.Duration) (from, to int64) {
	now := time.Now().Truncate(24 * time.Hour) // keeps a statement's text the same, so that it is prepared once
	return now.Add(-recent).UnixNano() / int64(unit), now.Add(recent).UnixNano() / int64(unit)
}

// IsIdentifier reports whether a column or field with this name identifies something. Its number stays, even if it looks like a time.
func IsIdentifier(name string) bool {
	switch strings.ToLower(name[strings.LastIndexByte(name, '_')+1:]) {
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
		if at, err := time.Parse(time.RFC3339, found); err == nil && time.Since(at).Abs() < recent {
			zone := strings.LastIndexAny(found, "Z+-")
			_, offset := at.Zone()
			moved := at.Add(-by).In(time.FixedZone("", offset)).Format("2006-01-02T15:04:05.000000000")
			kept := min(zone, len(moved))
			return moved[:kept] + found[kept:]
		}
		whole, _, _ := strings.Cut(found, ".")
		n, _ := strconv.ParseInt(whole, 10, 64) // after an error n is out of range
		for _, unit := range units() {
			if from, to := recentEpochs(unit); from <= n && n <= to {
				return fmt.Sprintf("%0*d%s", len(whole), n-int64(by/unit), found[len(whole):])
			}
		}
		return found
	})
}
