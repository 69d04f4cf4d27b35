package secrets

import (
	"slices"
	"strings"
	"sync"
)

// known is shared by all tests of the process, because one test's error can quote the settings of another.
var known registry

// maxRecent bounds the values that a run makes up or sees in passing, because a signature differs in each request. A value
// that is in use stays among the recent ones.
const maxRecent = 256

type registry struct {
	mu              sync.RWMutex
	lasting, recent []string  // the newest last
	secrets         []*secret // of both, the longest first, because one may contain another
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
		*list = append(slices.Delete(*list, at, at+1), value) // it becomes the newest
		return
	}
	*list = append(*list, value)
	r.secrets = append(r.secrets, newSecret(value))
	if len(r.recent) > maxRecent {
		r.evictOldest()
	}
	slices.SortStableFunc(r.secrets, func(a, b *secret) int { return len(b.value) - len(a.value) })
}

// evictOldest forgets the older half of the recent values. The caller holds the lock.
func (r *registry) evictOldest() {
	r.recent = r.recent[maxRecent/2:]
	r.secrets = slices.DeleteFunc(r.secrets, func(s *secret) bool {
		return !slices.Contains(r.lasting, s.value) && !slices.Contains(r.recent, s.value)
	})
}

func (r *registry) hide(text string) string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if len(r.secrets) == 0 {
		return text
	}
	text = hideEncoded(text, r.occursIn)
	for _, s := range r.secrets {
		text = s.hide(text)
	}
	return text
}

// occursIn reports whether a decoded text contains a known value. It ignores very short values, because an id can decode to one of
// them by chance.
func (r *registry) occursIn(decoded string) bool {
	const minLength = 4
	return slices.ContainsFunc(r.secrets, func(s *secret) bool { return len(s.value) >= minLength && s.hide(decoded) != decoded })
}
