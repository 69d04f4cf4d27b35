package tell

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
)

// speller spells each statement of a story out once. After that, a few of its words name it.
type speller struct {
	requests []string
	places   map[string]string // where each request is spelled out
}

// statementParts matches the text of a statement: where it was sent, its request, and its reply.
var statementParts = regexp.MustCompile(`^((?:(?:c\d+|tx\d+|c\d+ tx\d+|for \w+ \d+): )?)(.*?) → (.*)$`)

// confirmation matches the reply to a statement that only begins or ends a transaction, if it has done that.
var confirmation = regexp.MustCompile(`(?i)^(begin[^;]* → BEGIN|commit → COMMIT|rollback → ROLLBACK|(start transaction|begin|commit|rollback) → OK, 0 rows affected)$`)

// newSpeller takes the texts of all steps.
func newSpeller(texts []string) *speller {
	s := &speller{places: map[string]string{}}
	for _, text := range texts {
		if parts := statementParts.FindStringSubmatch(text); parts != nil {
			s.requests = append(s.requests, parts[2])
		}
	}
	return s
}

// longestStatement is how much the text shows of one. The page has all of it.
const longestStatement = 700

// spell returns the text of the next step. place names that step, such as "at 11 ms".
func (s *speller) spell(text, place string) string {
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
	case s.places[request] != "":
		shown = s.nameOf(request)
	default:
		s.places[request] = place
	}
	return via + shown + " → " + reply
}

// writesKitsEffect reports whether a request comes from m.ApplyTx.
func writesKitsEffect(request string) bool {
	return strings.Contains(request, "effectonce.effects") || strings.Contains(request, "effectonce_effects")
}

// nameOf returns the first words of a request. If another one begins like it, the name also says where it is spelled out.
func (s *speller) nameOf(request string) string {
	name := firstWords(request) + " …"
	isNamesake := func(other string) bool { return other != request && firstWords(other) == firstWords(request) }
	if slices.ContainsFunc(s.requests, isNamesake) {
		name += " (as " + s.places[request] + ")"
	}
	const leastGain = 16 // characters
	if len(request)-len(name) < leastGain {
		return request
	}
	return name
}

func firstWords(request string) string {
	words := strings.Fields(request)
	n := min(3, len(words))
	if n < len(words) && isOneOf(strings.ToUpper(words[n-1]), "INTO", "FROM") {
		n++ // the table
	}
	return strings.Join(words[:n], " ")
}
