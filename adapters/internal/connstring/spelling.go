package connstring

import (
	"regexp"
	"strings"
)

// Trim removes the white space and the quotes that an env file or a secret store leaves around a connection string.
func Trim(dsn string) string {
	trimmed := strings.TrimSpace(strings.TrimPrefix(dsn, "\ufeff"))
	if isQuoted(trimmed) {
		trimmed = strings.TrimSpace(trimmed[1 : len(trimmed)-1])
	}
	if trimmed == "" || strings.HasSuffix(trimmed, `\`) { // empty would mean the driver's defaults, and \ escapes a space
		return dsn
	}
	return trimmed
}

func isQuoted(text string) bool {
	if len(text) < 2 {
		return false
	}
	first, last := text[0], text[len(text)-1]
	return first == last && (first == '"' || first == '\'')
}

// IsAddress reports whether the text is only host:port.
func IsAddress(text string) bool {
	return regexp.MustCompile(`^([\w.-]+|\[[0-9A-Fa-f:.]+\]):\d{1,5}$`).MatchString(text)
}

// Cause says why a driver cannot parse a connection string. It uses fixed words only, because the driver's error may quote the password.
func Cause(dsn string, err error) string {
	text := err.Error()
	// The driver quotes the connection string before its reason. Only the reason is searched.
	quoteEnd := max(strings.LastIndex(text, "`: "), strings.LastIndex(text, `": `))
	if quoteEnd >= 0 {
		text = text[quoteEnd:]
	}
	switch {
	case strings.TrimSpace(dsn) == "":
		return "it is blank"
	case IsAddress(dsn):
		return "it is only host:port"
	case strings.HasPrefix(dsn, "jdbc:"):
		return "it is a JDBC URL"
	case strings.Contains(dsn, "://") && needsEscaping(dsn):
		return "a space, quote or percent sign in a URL must be written as %20, %22 or %25"
	case strings.Contains(text, "unterminated"):
		return "a quote is not closed"
	case strings.Contains(text, "unexpected option"):
		return "it has a parameter that the driver does not know"
	}
	for _, part := range []string{
		"sslmode", "connect_timeout", "target_session_attrs", "default_query_exec_mode", "pool_max_conns", "pool_min_conns",
		"pool_max_conn_lifetime", "pool_max_conn_idle_time", "pool_size", "database number",
		"duration", "bool value", "time zone", "scheme", "port", "TLS",
	} {
		if regexp.MustCompile(`\b` + part + `\b`).MatchString(text) {
			return "invalid " + part
		}
	}
	return "its form is unknown, or a value with a space lacks its quotes"
}

// needsEscaping reports whether a URL has white space, a quote, or a percent sign without two hex digits.
func needsEscaping(url string) bool {
	if strings.ContainsAny(url, " \t\n\"") {
		return true
	}
	return regexp.MustCompile(`(?i)%[0-9a-f]?([^0-9a-f]|$)`).MatchString(url)
}
