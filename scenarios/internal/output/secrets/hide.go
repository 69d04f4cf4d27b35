// Package secrets keeps passwords out of the texts that a run leaves: errors, logs, reports and histories.
package secrets

import (
	"regexp"
	"strings"
)

// Mask returns an error with the same chain, whose own text passes through Hide.
func Mask(err error) error {
	if err == nil || Hide(err.Error()) == err.Error() {
		return err
	}
	return masked{err}
}

type masked struct{ error }

func (m masked) Error() string { return Hide(m.error.Error()) }
func (m masked) Unwrap() error { return m.error }

const mask = "***"

// Hide masks what may be a password in a text of unknown origin, such as the error of somebody else's store. It rather masks
// too much: a raw @ or space in a password hides where the password ends.
func Hide(text string) string {
	lower := strings.ToLower(text)
	if strings.Contains(text, "@") {
		text = regexp.MustCompile(`([A-Za-z][A-Za-z0-9+.-]*://)[^\n]*@`).ReplaceAllString(text, "${1}"+mask+"@")
		text = regexp.MustCompile(`[^\s:]+:[^\n]*@(tcp|unix)\(`).ReplaceAllString(text, mask+"@${1}(")
		text = regexp.MustCompile(`((?:lookup|dial \w+) |\b(?:user|host|database|dbname)=)\S*@`).ReplaceAllString(text, "${1}"+mask+"@")
	}
	if strings.Contains(lower, "pass") || strings.Contains(lower, "pwd") {
		text = hideValues(text)
	}
	return text
}

// hideValues masks the values of password=..., PGPASSWORD=... and the like, up to the next name, a backquote or the line's end.
func hideValues(text string) string {
	name, end := regexp.MustCompile(`(?i)\w*(pass|pwd)\w*\s*=\s*`), regexp.MustCompile("[\\s&;]+\\w+\\s*=|[`\\n]")
	var out strings.Builder
	for {
		at := name.FindStringIndex(text)
		if at == nil {
			out.WriteString(text)
			return out.String()
		}
		out.WriteString(text[:at[1]] + mask)
		text = text[at[1]:]
		if next := end.FindStringIndex(text); next != nil {
			text = text[next[0]:]
		} else {
			text = ""
		}
	}
}
