package model

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model/textfile"
)

// The highest numbers in a history or a delivery log. The judges and the tables allocate by these numbers.
const (
	maxWorker  = 10_000
	maxMessage = 100_000
)

// LineError says which line of a text is wrong.
type LineError struct {
	Line int // from 1
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

func (e *LineError) Unwrap() error { return e.Err }

// lineParser reads what histories and delivery logs have in common: a header, lines of words, and an end line.
type lineParser struct {
	number int    // of the current line
	rest   string // its unread part
}

// parse calls read for each line after the header. read has to take all words of the line.
func (p *lineParser) parse(text, header string, read func() error) error {
	ended := false
	for number, line := range textfile.Lines(text) {
		isFirst := p.number == 0
		p.number = number
		p.rest = line
		var err error
		switch {
		case isFirst && line != header:
			err = fmt.Errorf("want %q", header)
		case ended:
			err = errors.New("text after the end line")
		case !isFirst:
			err = read()
			if err == nil && p.rest != "" {
				err = fmt.Errorf("unexpected %q", p.rest)
			}
		}
		if err != nil {
			return &LineError{number, textfile.Shorten(err)}
		}
		ended = strings.HasPrefix(line, "end ")
	}
	if p.number == 0 {
		return &LineError{1, fmt.Errorf("empty; want %q", header)}
	}
	if !ended {
		return &LineError{p.number + 1, errors.New("truncated: the end line is missing")}
	}
	return nil
}

// end reads the count of the end line.
func (p *lineParser) end(count int, what string) error {
	return p.word(func(s string) error {
		if n, err := strconv.Atoi(s); err != nil || n != count {
			return fmt.Errorf("the end line counts %q %s, but there are %d", s, what, count)
		}
		return nil
	})
}

// next takes the next word of the line. A quoted string belongs to its word, even if it contains spaces.
func (p *lineParser) next() (word string, err error) {
	word, p.rest = textfile.CutWord(p.rest)
	if word == "" {
		return "", errors.New("truncated: a word is missing")
	}
	return word, nil
}

// word passes one word to each function.
func (p *lineParser) word(sets ...func(string) error) error {
	for _, set := range sets {
		word, err := p.next()
		if err != nil {
			return err
		}
		if err := set(word); err != nil {
			return err
		}
	}
	return nil
}

// fields reads the rest of the line as name=value words, in any order. Each name may appear once.
func (p *lineParser) fields(known map[string]func(string) error, required ...string) error {
	var seen []string
	for p.rest != "" {
		word, _ := p.next()
		name, value, _ := strings.Cut(word, "=")
		set := known[name]
		if set == nil || slices.Contains(seen, name) {
			return fmt.Errorf("unexpected %q", word)
		}
		seen = append(seen, name)
		if err := set(value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	for _, name := range required {
		if !slices.Contains(seen, name) {
			return fmt.Errorf("the field %s is missing", name)
		}
	}
	return nil
}

// parsed returns a setter that parses a word and stores the result in to.
func parsed[T any](to *T, parse func(string) (T, error)) func(string) error {
	return func(s string) (err error) {
		*to, err = parse(s)
		return err
	}
}

func integer(to *int) func(string) error { return parsed(to, strconv.Atoi) }

func quoted(to *string) func(string) error { return parsed(to, textfile.Unquote) }

func moment(to *int64) func(string) error {
	return parsed(to, func(s string) (int64, error) { return strconv.ParseInt(s, 10, 64) })
}

func unsigned(to *uint64) func(string) error {
	return parsed(to, func(s string) (uint64, error) { return strconv.ParseUint(s, 10, 64) })
}

// numbered reads a word such as w3.
func numbered(prefix string, to *int, limit int) func(string) error {
	return func(s string) error {
		if digits, ok := strings.CutPrefix(s, prefix); ok {
			err := integer(to)(digits)
			if err == nil && 0 <= *to && *to <= limit {
				return nil
			}
		}
		return fmt.Errorf("%q is not one of %s0 to %s%d", s, prefix, prefix, limit)
	}
}
