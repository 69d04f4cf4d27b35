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
