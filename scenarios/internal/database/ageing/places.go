package ageing

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
)

// MayHoldTime is a pattern for SQL. It matches each text in which [Places] can find a time, and each binary value.
const MayHoldTime = `[0-9]{10}|[0-9]{2}:[0-9]{2}:[0-9]{2}|[^ -~]`

// EscapedByte is a pattern for how Postgres writes a zero or a high byte of a binary value as text.
const EscapedByte = `\\[023][0-7][0-7]`

// Places ages the texts of a store. Unlike [Text], it names the place of each time, so that a token can stay.
type Places struct{ parts, escapedByte *regexp.Regexp }

// NewPlaces returns a Places.
func NewPlaces() Places {
	const (
		fieldOfJSON  = `"[^"\s]+"\s*:`
		dateAndTime  = `\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d`
		numberOrWord = `\d+\.\d+|[[:alnum:]]+` // digits inside a word are no time
	)
	return Places{
		parts:       regexp.MustCompile(fieldOfJSON + "|" + dateAndTime + "|" + numberOrWord),
		escapedByte: regexp.MustCompile(EscapedByte),
	}
}

// Age moves the recent times of a text back by whole seconds. A place consists of the name of the column, the field of JSON, and the
// time's number in that field. Identifiers stay, and the text keeps its length. A binary value may hide a further time,
// so moves also gets the empty place for it.
func (p Places) Age(column, text string, by time.Duration, moves func(place string) bool) string {
	if isBinary(text) || p.escapedByte.MatchString(text) {
		moves("")
	}
	field := column
	number := 0
	return p.parts.ReplaceAllStringFunc(text, func(part string) string {
		if strings.HasPrefix(part, `"`) {
			field = strings.Split(part, `"`)[1]
			number = 0
			return part
		}
		aged := ageDateOrEpoch(part, by)
		if aged == part || IsIdentifier(field) {
			return part
		}
		number++
		if !moves(fmt.Sprint(column, " ", field, " ", number)) {
			return part
		}
		return aged
	})
}

func isBinary(text string) bool {
	return !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return r < '\t' })
}

// ageDateOrEpoch gets a date without its fraction and zone, which whole seconds do not change.
func ageDateOrEpoch(text string, by time.Duration) string {
	const digitsOfEpoch = 10
	if len(text) < digitsOfEpoch {
		return text
	}
	for _, layout := range []string{time.DateTime, "2006-01-02T15:04:05", "20060102150405"} {
		at, err := time.Parse(layout, text)
		if err == nil && len(text) == len(layout) && time.Since(at).Abs() < recentWindow {
			return at.Add(-by).Format(layout)
		}
	}
	return ageEpoch(text, by)
}

// AgeFunc is the field Age of adapters.Data.
type AgeFunc = func(ctx context.Context, namespace string, by time.Duration) error

// WithTexts returns the field AgeTexts of adapters.StoreServer.
func WithTexts(age AgeFunc) func(context.Context, string, time.Duration, func(place string) bool) error {
	places := NewPlaces()
	return func(ctx context.Context, namespace string, by time.Duration, moves func(string) bool) error {
		rules := Rules{AgeText: func(column, text string) string { return places.Age(column, text, by, moves) }}
		return age(With(ctx, rules), namespace, by)
	}
}
