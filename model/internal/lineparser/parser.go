// Package lineparser reads the lines and words of histories and delivery logs.
package lineparser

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
	MaxWorker  = 10_000
	MaxMessage = 100_000
)

// Parser reads what histories and delivery logs have in common: a header, lines of words, and an end line.
type Parser struct {
	Number int    // of the current line
	Rest   string // its unread part
}

// parse calls read for each line after the header. read has to take all words of the line.
func (p *Parser) Parse(text, header string, read func() error) error {
	ended := false
	for number, line := range textfile.Lines(text) {
		isFirst := p.Number == 0
		p.Number = number
		p.Rest = line
		var err error
		switch {
		case isFirst && line != header:
			err = fmt.Errorf("want %q", header)
		case ended:
			err = errors.New("text after the end line")
		case !isFirst:
			err = read()
			if err == nil && p.Rest != "" {
				err = fmt.Errorf("unexpected %q", p.Rest)
			}
		}
		if err != nil {
			return &textfile.LineError{Line: number, Err: textfile.Shorten(err)}
		}
		ended = strings.HasPrefix(line, "end ")
	}
	if p.Number == 0 {
		return &textfile.LineError{Line: 1, Err: fmt.Errorf("empty; want %q", header)}
	}
	if !ended {
		return &textfile.LineError{Line: p.Number + 1, Err: errors.New("truncated: the end line is missing")}
	}
	return nil
}

// end reads the count of the end line.
func (p *Parser) End(count int, what string) error {
	return p.Word(func(s string) error {
		if n, err := strconv.Atoi(s); err != nil || n != count {
			return fmt.Errorf("the end line counts %q %s, but there are %d", s, what, count)
		}
		return nil
	})
}

// next takes the next word of the line. A quoted string belongs to its word, even if it contains spaces.
func (p *Parser) Next() (word string, err error) {
	word, p.Rest = textfile.CutWord(p.Rest)
	if word == "" {
		return "", errors.New("truncated: a word is missing")
	}
	return word, nil
}

// word passes one word to each function.
func (p *Parser) Word(sets ...func(string) error) error {
	for _, set := range sets {
		word, err := p.Next()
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
func (p *Parser) Fields(known map[string]func(string) error, required ...string) error {
	var seen []string
	for p.Rest != "" {
		word, _ := p.Next()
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

// Parsed returns a setter that parses a word and stores the result in to.
func Parsed[T any](to *T, parse func(string) (T, error)) func(string) error {
	return func(s string) (err error) {
		*to, err = parse(s)
		return err
	}
}

func Integer(to *int) func(string) error { return Parsed(to, strconv.Atoi) }

func Quoted(to *string) func(string) error { return Parsed(to, textfile.Unquote) }

func Moment(to *int64) func(string) error {
	return Parsed(to, func(s string) (int64, error) { return strconv.ParseInt(s, 10, 64) })
}

func Unsigned(to *uint64) func(string) error {
	return Parsed(to, func(s string) (uint64, error) { return strconv.ParseUint(s, 10, 64) })
}

// Numbered reads a word such as w3.
func Numbered(prefix string, to *int, limit int) func(string) error {
	return func(s string) error {
		if digits, ok := strings.CutPrefix(s, prefix); ok {
			err := Integer(to)(digits)
			if err == nil && 0 <= *to && *to <= limit {
				return nil
			}
		}
		return fmt.Errorf("%q is not one of %s0 to %s%d", s, prefix, prefix, limit)
	}
}
