package checker

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// Explain describes the result for the person who has to fix the store. For a violation it prints the invariant, the
// message, a sentence, and the relevant operations with an arrow at the wrong one. Text from messages and stores is
// escaped.
func (r *Report) Explain() string { return r.explainVerdict() + r.explainFindings() }

func (r *Report) explainVerdict() string {
	switch r.Verdict {
	case Pass:
		return "pass\n"
	case Undecided:
		return fmt.Sprintf("UNDECIDED (not a violation): %s\n", r.Limit)
	case Inconclusive:
		return fmt.Sprintf("INCONCLUSIVE (not a violation): %s\n", r.Limit)
	}
	if model.IsDeliveryLog(r.History) {
		return r.explainDeliveries()
	}
	h, err := model.Parse(r.History)
	var b strings.Builder
	for i := range r.Reasons {
		if i > 0 {
			b.WriteByte('\n')
		}
		r.Reasons[i].writeSentence(&b)
		if err == nil {
			r.Reasons[i].writeOperations(&b, h)
			r.Reasons[i].writeStatements(&b)
		}
	}
	if err != nil { // another program wrote the report
		fmt.Fprintf(&b, "\n   the history in the report cannot be read: %v\n", err)
	}
	return b.String()
}

func (r *Reason) writeSentence(b *strings.Builder) {
	fmt.Fprintf(b, "violated invariant %s: %s\n", r.Invariant, r.Statement)
	if r.MessageID != "" || r.Consumer != "" {
		fmt.Fprintf(b, "  consumer \"%s\", message \"%s\"\n", short(r.Consumer), short(r.MessageID))
	}
	fmt.Fprintf(b, "  %s\n", r.Sentence)
}

func quote(s string) string { return strconv.QuoteToASCII(s) }

// escaped returns the quoted text without its quotes.
func escaped(s string) string { q := quote(s); return q[1 : len(q)-1] }

// plain removes the quotes around words that need none.
func plain(line string) string {
	var b strings.Builder
	for line != "" {
		before, rest, quoted := strings.Cut(line, `"`)
		b.WriteString(before)
		if !quoted {
			break
		}
		word, err := strconv.QuotedPrefix(`"` + rest)
		if err != nil {
			b.WriteString(`"` + rest)
			break
		}
		line = rest[len(word)-1:]
		if strings.ContainsFunc(word[1:len(word)-1], special) || word == `""` {
			b.WriteString(`"` + short(word[1:len(word)-1]) + `"`)
		} else {
			b.WriteString(short(word[1 : len(word)-1]))
		}
	}
	return b.String()
}

// short cuts the middle out of a long text, such as a result of many bytes. Both ends stay, because that is where IDs
// mostly differ. The history has the whole text.
func short(s string) string { return shortTo(s, shownOfEachEnd) }

func shortTo(s string, ofEachEnd int) string {
	if len(s) <= 2*ofEachEnd+len("...(1000 more)...") {
		return s
	}
	return fmt.Sprintf("%s...(%d more)...%s", s[:ofEachEnd], len(s)-2*ofEachEnd, s[len(s)-ofEachEnd:])
}

const (
	shownOfEachEnd   = 60
	shownOfKeyAtEach = 20 // a line can have two keys
)

// shortKey is the key as it prints, with a long part cut.
func shortKey(k model.Key) string {
	return fmt.Sprintf(`"%s"/"%s"`, shortTo(escaped(k.Consumer), shownOfKeyAtEach), shortTo(escaped(k.ID), shownOfKeyAtEach))
}

func special(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		return false
	}
	return !strings.ContainsRune("-_.:/", r)
}
