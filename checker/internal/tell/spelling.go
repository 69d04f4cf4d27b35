package tell

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
)

// speller spells each statement of a story out once. After that, a few of its words name it.
type speller struct {
	requests [][]string // the words of each one
	isKnown  map[string]bool
}

// statementParts matches the text of a statement: where it was sent, its request, and its reply.
var statementParts = regexp.MustCompile(`^((?:(?:c\d+|tx\d+|c\d+ tx\d+|for \w+ \d+): )?)(.*?) → (.*)$`)

// confirmation matches the reply to a statement that only begins or ends a transaction, if it has done that.
var confirmation = regexp.MustCompile(`(?i)^(begin[^;]* → BEGIN|commit → COMMIT|rollback → ROLLBACK|(start transaction|begin|commit|rollback) → OK, 0 rows affected)$`)

// newSpeller takes the texts of all steps.
func newSpeller(texts []string) *speller {
	s := &speller{isKnown: map[string]bool{}}
	for _, text := range texts {
		if parts := statementParts.FindStringSubmatch(text); parts != nil {
			s.requests = append(s.requests, strings.Fields(parts[2]))
		}
	}
	return s
}

// longestStatement is how much the text shows of one. The page has all of it.
const longestStatement = 700

// spell returns the text of the next step.
func (s *speller) spell(text string) string {
	parts := statementParts.FindStringSubmatch(text)
	if parts == nil {
		return wording.WithoutMiddleWords(text, longestStatement)
	}
	via, request, reply := parts[1], parts[2], parts[3]
	shown := wording.WithoutMiddleWords(request, longestStatement)
	switch {
	case confirmation.MatchString(request + " → " + reply):
		return via + request
	case writesKitsEffect(request):
		shown = "INSERT of the effect"
	case s.isKnown[request]:
		shown = s.nameOf(strings.Fields(request))
	}
	s.isKnown[request] = true
	return via + shown + " → " + reply
}

// writesKitsEffect reports whether a request comes from m.ApplyTx.
func writesKitsEffect(request string) bool {
	return strings.Contains(request, "effectonce.effects") || strings.Contains(request, "effectonce_effects")
}

// nameOf returns the first words of a request. If another one begins like it, the words at which they part follow.
func (s *speller) nameOf(request []string) string {
	wordsInName := 3
	if len(request) > wordsInName && isOneOf(strings.ToUpper(request[wordsInName-1]), "INTO", "FROM") {
		wordsInName++ // the table
	}
	shared := 0
	for _, other := range s.requests {
		if !slices.Equal(other, request) {
			shared = max(shared, sharedWords(request, other))
		}
	}
	name := slices.Clone(request[:min(wordsInName, len(request))])
	rest := request[len(name):]
	if shared >= wordsInName {
		from := min(shared, len(request)-1)
		if from > wordsInName {
			name = append(name, "…")
		}
		until := min(from+wordsInName, len(request))
		name = append(name, request[max(from, wordsInName):until]...)
		rest = request[until:]
	}
	if len(rest) > 0 {
		name = append(name, "…")
	}
	short, whole := strings.Join(name, " "), strings.Join(request, " ")
	const leastGain = 16 // characters
	if len(whole)-len(short) < leastGain {
		return whole
	}
	return short
}

func sharedWords(a, b []string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}
