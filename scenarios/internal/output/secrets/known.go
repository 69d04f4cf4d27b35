package secrets

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// known is shared by all tests of the process, because one test's error can quote the settings of another.
var known registry

const (
	// wordLength is the length from which a value is masked inside a word, too. A shorter one would match by chance.
	wordLength = 8
	// maxRecent bounds the values that a run makes up or sees in passing, because a signature differs in each request. A value
	// that is in use stays among the recent ones.
	maxRecent = 256
)

type registry struct {
	mu              sync.RWMutex
	lasting, recent []string // the newest last
	spellings       []string // of both, the longest first, because one may contain another
}

// Know makes [Hide] mask a password for the rest of the process. A password that equals the user's name, as in postgres:postgres,
// is left to the patterns: masking that word in other places would give it away.
func Know(user, password string) {
	if password != user {
		known.add(password, true)
	}
}

// KnowForNow is [Know] for a value that may be one of many, such as the token of a request.
func KnowForNow(value string) { known.add(value, false) }

func (r *registry) add(value string, lasts bool) {
	if strings.Trim(value, "* ") == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	list := &r.recent
	if lasts {
		list = &r.lasting
	}
	if at := slices.Index(*list, value); at >= 0 {
		*list = append(slices.Delete(*list, at, at+1), value)
		return
	}
	*list = append(*list, value)
	r.spellings = append(r.spellings, spellingsOf(value)...)
	if len(r.recent) > maxRecent {
		r.recent, r.spellings = r.recent[maxRecent/2:], nil
		for _, value := range slices.Concat(r.lasting, r.recent) {
			r.spellings = append(r.spellings, spellingsOf(value)...)
		}
	}
	slices.SortStableFunc(r.spellings, func(a, b string) int { return len(b) - len(a) })
}

// spellingsOf also escapes twice, as in a quoted JSON text or in a URL inside another one.
func spellingsOf(value string) []string {
	all := []string{base64.RawStdEncoding.EncodeToString([]byte(value))}
	for _, once := range escapesOf(value) {
		all = append(all, escapesOf(once)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// escapesOf returns a value as it is, and as it stands in a URL, a Go or JSON string and a Postgres DSN.
func escapesOf(value string) []string {
	unquoted := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	inJSON, _ := json.Marshal(value) // a string always works
	return []string{
		value, url.QueryEscape(value), url.PathEscape(value), url.UserPassword("", value).String()[1:],
		unquoted(strconv.Quote(value)), unquoted(strconv.QuoteToASCII(value)), unquoted(string(inJSON)),
		strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value),
	}
}

func (r *registry) hide(text string) string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, spelling := range r.spellings {
		if len(spelling) >= wordLength {
			text = strings.ReplaceAll(text, spelling, mask)
		} else if strings.Contains(text, spelling) {
			text = hideWord(text, spelling)
		}
	}
	return text
}

func hideWord(text, word string) string {
	var out strings.Builder
	for i := 0; i < len(text); {
		end := i + len(word)
		if strings.HasPrefix(text[i:], word) && (i == 0 || !isAlphanumeric(text[i-1])) && (end == len(text) || !isAlphanumeric(text[end])) {
			out.WriteString(mask)
			i = end
		} else {
			out.WriteByte(text[i])
			i++
		}
	}
	return out.String()
}
