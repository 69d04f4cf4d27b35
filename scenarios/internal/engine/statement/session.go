package statement

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var keptByBackend = regexp.MustCompile(`(?i)\b(set_config|current_setting|pg_backend_pid|pg_stat_activity)\b|` +
	`(^|; )SET (LOCAL |SESSION )?"?\w+\.`)

// ControlsTransaction reports whether a statement begins or ends one.
func ControlsTransaction(text string) bool {
	return slices.Contains([]string{"BEGIN", "START", "COMMIT", "ROLLBACK"}, Verb(text))
}

// MayCommit reports whether a statement can commit. A procedure can, too.
func MayCommit(text string) bool { return hasVerb(text, ";", "COMMIT", "END", "CALL", "DO") }

// MayRollBack reports whether the text of a request or of its reply names a rollback.
func MayRollBack(text string) bool { return hasVerb(text, ";,", "ROLLBACK", "ABORT") }

// hasVerb reports whether one of the verbs is the first word of the text, or the first one after a separator. It runs for each
// request of a search, where a regular expression would be slow.
func hasVerb(text, separators string, verbs ...string) bool {
	endsWord := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for {
		word := strings.TrimSpace(text)
		if end := strings.IndexFunc(word, endsWord); end >= 0 {
			word = word[:end]
		}
		if slices.ContainsFunc(verbs, func(verb string) bool { return strings.EqualFold(verb, word) }) {
			return true
		}
		separator := strings.IndexAny(text, separators)
		if separator < 0 {
			return false
		}
		text = text[separator+1:]
	}
}

// NamesBackend reports whether a statement names what a reused Postgres backend keeps: its pid, or a custom setting.
func NamesBackend(text string) bool { return keptByBackend.MatchString(text) }

// HasVisibleLock reports whether a lock may outlast its transaction, or decide which row another worker gets.
func HasVisibleLock(text string) bool {
	return containsAny(strings.ToLower(text), "_advisory_", "_lock(", "skip locked")
}

// OutlastsRollback reports whether a request on Postgres names a change that a rollback does not undo: it takes or frees a lock of its
// session, or it sets a sequence.
func OutlastsRollback(text string) bool {
	return containsAny(strings.ToLower(text), "_advisory_lock", "_advisory_unlock", "setval(")
}

// IsSessionLock reports whether a statement only takes or frees a lock that ends with its connection.
func IsSessionLock(text string) bool {
	return Verb(text) == "SELECT" && containsAny(strings.ToLower(text), "_advisory_", " get_lock(", " release_lock(")
}
