package connstring

import (
	"regexp"
	"strings"
)

// Trim removes the white space and the quotes that an env file or a secret store leaves around a connection string.
func Trim(dsn string) string {
	trimmed := strings.TrimSpace(strings.TrimPrefix(dsn, "\ufeff"))
	if n := len(trimmed); n >= 2 && trimmed[0] == trimmed[n-1] && (trimmed[0] == '"' || trimmed[0] == '\'') {
		trimmed = strings.TrimSpace(trimmed[1 : n-1])
	}
	if trimmed == "" || strings.HasSuffix(trimmed, `\`) { // empty would mean the driver's defaults, and \ escapes a space
		return dsn
	}
	return trimmed
}

// IsAddress reports whether the text is only host:port.
func IsAddress(text string) bool {
	return regexp.MustCompile(`^([\w.-]+|\[[0-9A-Fa-f:.]+\]):\d{1,5}$`).MatchString(text)
}

// Cause says why a driver cannot parse a connection string. It uses fixed words only, because the driver's error may quote the password.
func Cause(dsn string, err error) string {
	text := err.Error()
	if quoted := max(strings.LastIndex(text, "`: "), strings.LastIndex(text, `": `)); quoted >= 0 {
		text = text[quoted:]
	}
	switch {
	case strings.TrimSpace(dsn) == "":
		return "it is blank"
	case IsAddress(dsn):
		return "it is only host:port"
	case strings.HasPrefix(dsn, "jdbc:"):
		return "it is a JDBC URL"
	case strings.Contains(dsn, "://") && (strings.ContainsAny(dsn, " \t\n\"") || regexp.MustCompile(`(?i)%[0-9a-f]?([^0-9a-f]|$)`).MatchString(dsn)):
		return "a space, quote or percent sign in a URL must be written as %20, %22 or %25"
	case strings.Contains(text, "unterminated"):
		return "a quote is not closed"
	case strings.Contains(text, "unexpected option"):
		return "it has a parameter that the driver does not know"
	}
	for _, part := range []string{
		"sslmode", "connect_timeout", "target_session_attrs", "default_query_exec_mode", "pool_max_conns", "pool_min_conns",
		"pool_max_conn_lifetime", "pool_max_conn_idle_time", "pool_size", "database number", "duration", "bool value", "time zone", "scheme", "port", "TLS",
	} {
		if regexp.MustCompile(`\b` + part + `\b`).MatchString(text) {
			return "invalid " + part
		}
	}
	return "its form is unknown, or a value with a space lacks its quotes"
}
