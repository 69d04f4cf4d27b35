package target

import (
	"strconv"
	"strings"
)

// QuoteAll joins names for an error text, each in quotes.
func QuoteAll(names []string) string {
	quoted := make([]string, len(names))
	for i, n := range names {
		quoted[i] = strconv.Quote(n)
	}
	return strings.Join(quoted, ", ")
}

// OrNone joins words. It returns "none" if there are none.
func OrNone(words []string) string {
	if len(words) == 0 {
		return "none"
	}
	return strings.Join(words, ", ")
}
