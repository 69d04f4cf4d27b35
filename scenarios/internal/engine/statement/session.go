package statement

import (
	"regexp"
	"slices"
	"strings"
)

var (
	commits       = regexp.MustCompile(`(?i)(^|;)\s*(COMMIT|END|CALL|DO)\b`)
	rollsBack     = regexp.MustCompile(`(?i)(^|[;,])\s*(ROLLBACK|ABORT)\b`)
	keptByBackend = regexp.MustCompile(`(?i)\b(set_config|current_setting|pg_backend_pid|pg_stat_activity)\b|` +
		`(^|; )SET (LOCAL |SESSION )?"?\w+\.`)
)

// ControlsTransaction reports whether a statement begins or ends one.
func ControlsTransaction(text string) bool {
	return slices.Contains([]string{"BEGIN", "START", "COMMIT", "ROLLBACK"}, Verb(text))
}

// MayCommit reports whether a statement can commit. A procedure can, too.
func MayCommit(text string) bool { return commits.MatchString(text) }

// MayRollBack reports whether the text of a request or of its reply names a rollback.
func MayRollBack(text string) bool { return rollsBack.MatchString(text) }

// NamesBackend reports whether a statement names what a reused Postgres backend keeps: its pid, or a custom setting.
func NamesBackend(text string) bool { return keptByBackend.MatchString(text) }

// HasVisibleLock reports whether a lock may outlast its transaction, or decide which row another worker gets.
func HasVisibleLock(text string) bool {
	return containsAny(strings.ToLower(text), "_advisory_", "_lock(", "skip locked")
}

// IsSessionLock reports whether a statement only takes or frees a lock that ends with its connection.
func IsSessionLock(text string) bool {
	return Verb(text) == "SELECT" && containsAny(strings.ToLower(text), "_advisory_", " get_lock(", " release_lock(")
}
