package textfile

import (
	"fmt"
	"strings"
)

// An error has the position at its start and the remedy at its end, so only its middle is cut. The limits are in bytes.
const (
	maxLineLength  = 1500
	keptOfLine     = 350 // at each end
	maxErrorLength = 64 << 10
	keptOfError    = 2 << 10
)

// LineError says which line of a text is wrong.
type LineError struct {
	Line int // from 1
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

func (e *LineError) Unwrap() error { return e.Err }

// Shorten returns an error with the same chain, whose text lacks the middle of each very long line. It is for errors
// that quote their input.
func Shorten(err error) error {
	if err == nil {
		return nil
	}
	whole := err.Error()
	var lines strings.Builder
	for line := range strings.Lines(whole) {
		lines.WriteString(WithoutMiddle(line, maxLineLength, keptOfLine))
	}
	text := WithoutMiddle(lines.String(), maxErrorLength, keptOfError)
	if text == whole {
		return err
	}
	return &shortened{text, err}
}

// WithoutMiddle keeps so many bytes at each end of a text that has more than longest. It splits no letter.
func WithoutMiddle(text string, longest, kept int) string {
	if len(text) <= longest {
		return text
	}
	start := strings.ToValidUTF8(text[:kept], "")
	end := strings.ToValidUTF8(text[len(text)-kept:], "")
	return fmt.Sprintf("%s...(%d more)...%s", start, len(text)-len(start)-len(end), end)
}

type shortened struct {
	text  string
	whole error
}

func (s *shortened) Error() string { return s.text }
func (s *shortened) Unwrap() error { return s.whole }
