package secrets

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode/utf16"
	"unicode/utf8"
)

// A secret may be printed with escapes, such as %40, \u0040 or &#64; for @. The escapes of all languages keep ASCII letters and
// digits. They replace any other character by a short text that begins with a punctuation sign, and that usually ends with the
// character, its number or its name. So one pattern finds a secret in any of these spellings, also if it was escaped twice.

const (
	// wordLength is the length from which a value is masked inside a word, too. A shorter one would match by chance.
	wordLength = 8
	// enoughLetters identify a secret whatever stands between them. Digits count, too.
	enoughLetters = 6
	// escapeLength bounds the escape of one byte.
	escapeLength = 26
	// longestSpelled keeps the pattern small. A longer value is found only as it is.
	longestSpelled = 8 << 10
)

// secret is a known value.
type secret struct {
	value     string
	anchor    string // the longest run of letters and digits; each spelling contains it
	spellings func() *regexp.Regexp
}

func newSecret(value string) *secret {
	s := &secret{value: value}
	letters := 0
	for word := range strings.FieldsFuncSeq(value, mayBeEscaped) {
		letters += len(word)
		if len(word) > len(s.anchor) {
			s.anchor = word
		}
	}
	s.spellings = sync.OnceValue(func() *regexp.Regexp { return patternOf(value, letters >= enoughLetters) })
	return s
}

func mayBeEscaped(r rune) bool { return r >= utf8.RuneSelf || !isAlphanumeric(byte(r)) }

// patternOf matches the value in each spelling. lettersSuffice says that its letters and digits identify it by themselves, so that
// the pattern can be lax about the other characters.
func patternOf(value string, lettersSuffice bool) *regexp.Regexp {
	// These join words, and a password such as order-events must not hide the table order_events.
	const joiners = "_.-"
	var pattern strings.Builder
	for at, r := range value {
		if !mayBeEscaped(r) {
			pattern.WriteRune(r)
			continue
		}
		sign := `[^[:alnum:]\s` + joiners + `]`
		if at == 0 {
			sign = `[%\\&]` // any other sign is more likely a part of the text before
		}
		filler := fmt.Sprintf(`\S{0,%d}?`, escapeLength*utf8.RuneLen(r))
		itself := regexp.QuoteMeta(string(r))
		fmt.Fprintf(&pattern, `(?:%s|%s%s(?:%s|%s)`, itself, sign, filler, itself, namesOf(r))
		switch {
		case lettersSuffice && !strings.ContainsRune(joiners, r):
			pattern.WriteString(`||` + sign + filler) // it is dropped, or its escape is of an unknown kind
		case r == ' ':
			pattern.WriteString(`|\+|%2B`)
		case r == '\'' || r == '"':
			pattern.WriteString(`|` + sign + filler) // a shell or SQL repeats a quote
		}
		pattern.WriteString(")")
	}
	return regexp.MustCompile(pattern.String())
}

// namesOf matches the number of a character, or of its last unit in UTF-8 or UTF-16, and an entity of HTML.
func namesOf(r rune) string {
	bytes := utf8.AppendRune(nil, r)
	units := utf16.AppendRune(nil, r)
	const names = `(?i:(?:%[1]x|%[1]d|%[2]x|%[2]o|%[3]x)(?:\}|;|%%3B)?|[a-z]{2,6}(?:;|%%3B))`
	return fmt.Sprintf(names, r, bytes[len(bytes)-1], units[len(units)-1])
}

func (s *secret) hide(text string) string {
	if len(s.value) >= wordLength {
		text = strings.ReplaceAll(text, s.value, mask)
	}
	if len(s.value) > longestSpelled || !strings.Contains(text, s.anchor) {
		return text
	}
	var out strings.Builder
	copied := 0 // how much of the text is in out
	for _, at := range s.spellings().FindAllStringIndex(text, -1) {
		from, to := at[0], at[1]
		if len(s.value) >= wordLength || isWord(text, from, to) {
			out.WriteString(text[copied:from] + mask)
			copied = to
		}
	}
	return out.String() + text[copied:]
}

// isWord reports whether a part of the text stands alone. An escape or a colour code before it is no part of a word.
func isWord(text string, from, to int) bool {
	if to < len(text) && isAlphanumeric(text[to]) {
		return false
	}
	return patterns.beforeWord.MatchString(text[max(0, from-escapeLength):from])
}
