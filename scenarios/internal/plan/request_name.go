package plan

import (
	"fmt"
	"strconv"
	"strings"
)

// RequestName names a request of a call by what it is, so that other requests before it do not matter. It prints as "COMMIT-3f2a/2".
type RequestName struct {
	Kind string // see [KindOf]
	Nth  int    // among the call's requests of that kind, from 1
}

// KindOf returns the first word of a request with a hash of its words. Digits do not count, because drivers number their savepoints.
// Nor does the order, because code takes its columns from a map.
func KindOf(verb, text string) string {
	wordsOf := func(text string) []string {
		return strings.FieldsFunc(strings.ToUpper(text), func(r rune) bool { return r < 'A' || r > 'Z' })
	}
	var hash uint64
	for _, word := range wordsOf(text) {
		hash += HashText(0, word)
	}
	return fmt.Sprintf("%s-%04x", strings.Join(wordsOf(verb), ""), uint16(hash))
}

func (n RequestName) String() string {
	if n.Nth > 1 {
		return fmt.Sprintf("%s/%d", n.Kind, n.Nth)
	}
	return n.Kind
}

func (n *RequestName) parse(text string) (err error) {
	const allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZ-0123456789abcdef"
	kind, nth, hasNth := strings.Cut(text, "/")
	n.Kind = kind
	n.Nth = 1
	if hasNth {
		n.Nth, err = strconv.Atoi(nth)
	}
	isValidKind := kind != "" && strings.Trim(kind, allowed) == ""
	if err != nil || n.Nth < 1 || !isValidKind {
		return fmt.Errorf("bad value %q, want a name such as COMMIT-3f2a or COMMIT-3f2a/2", text)
	}
	return nil
}
