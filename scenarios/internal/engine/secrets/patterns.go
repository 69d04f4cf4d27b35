package secrets

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// enclosed matches a value whose end is certain: in quotes, in brackets, or masked.
const enclosed = `\*{3}|"(?:\\.|[^"\\])*"|b?'(?:\\.|[^'\\])*'|\[[^\]]*\]`

// Each pattern runs only after a plain search has found a part of it, because every event of every plan comes through here.
var patterns = struct {
	scheme, bareHost, mysqlLogin, splitLogin *regexp.Regexp
	request, queryValue, routePiece          *regexp.Regexp
	name, nextName, oneValue, placeholder    *regexp.Regexp
	authorization, header, flag              *regexp.Regexp
	beforeWord, hexByte                      *regexp.Regexp
	inBase64, inHex, inDecimal               *regexp.Regexp
}{
	scheme:     regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://`),
	bareHost:   regexp.MustCompile(`^([\w.-]+|\[[0-9A-Fa-f:.]+\])(:\d+)?([/"\s]|$)`),
	mysqlLogin: regexp.MustCompile(`[^\s:]+:[^\n]*@(tcp|unix)\(`),
	splitLogin: regexp.MustCompile(`((?:lookup|dial \w+) |\b(?:user|host|database|dbname)=)\S*@`),

	request:    regexp.MustCompile(`(https?://[^\s/?"]*|\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) )(/[^\s?"]*)?(\?[^\s"]+)?`),
	queryValue: regexp.MustCompile(`=[^&]+`),
	// A word such as orders, sendMessage, sendSMS, SMS or oauth2, or a number.
	routePiece: regexp.MustCompile(`^(([A-Z]?[a-z]{1,16}([A-Z][a-z]{1,12}){0,4}[A-Z]{0,3}|[A-Z]{1,4})\d{0,4}|\d{1,10})$`),

	name: regexp.MustCompile(`(?i)(\w*(password|passwd|passphrase|pwd)\w*|(\b|_)pass|secret([_-]?(access[_-]?)?key)?|api[_-]?key|` +
		`(access|api|auth|bot|refresh)[_-]?token)(\s*=\s*|\\?["']\s*:\s*|:)`),
	nextName:      regexp.MustCompile("[\\s&;]+\\w+\\s*=|[`\\n]"),
	oneValue:      regexp.MustCompile(`^(` + enclosed + `|[^\s}]*)`),
	placeholder:   regexp.MustCompile(`^(\$\d+|\?)([\s,;)]|$)`),
	authorization: regexp.MustCompile(`\b(Bearer|Basic) [\w.~+/=-]{8,}`),
	header: regexp.MustCompile(`(?i)((?:\b|_)(?:cookie|authorization|x[_-](?:\w+[_-])*(?:auth|token|secret|(?:api|auth)[_-]?key))` +
		`(?:\\?["'\]] *(?::|=>) *|', |: +))(` + enclosed + `|[^\n]+)|(\b(?:cookie|authorization|x-auth[\w-]*)[:=])(\[[^\]]*\])`),
	flag: regexp.MustCompile(`(?i)(\s--?(?:\w+-)*(?:password|passwd|secret|token|api-?key)[ =])[^\s"-][^\s"]*`),

	beforeWord: regexp.MustCompile(`(^|[^[:alnum:]]|%(25)*[[:xdigit:]]{2}|\\[a-z][[:xdigit:]]*|\[[\d;]*m)$`),
	hexByte:    regexp.MustCompile(`[[:xdigit:]]{2}`),
	inBase64:   regexp.MustCompile(`(?m)(^([\w+/]{60}|[\w+/]{64}|[\w+/]{76})\r?\n)*[\w+/-]{6,}=*`),
	inHex:      regexp.MustCompile(`(\b0x|\\+x|%|\b)[[:xdigit:]]{2}((, |[ ,:-])?(0x|\\+x|%)?[[:xdigit:]]{2}){3,}`),
	inDecimal:  regexp.MustCompile(`-?\d{1,3}([,\s]+-?\d{1,3}){3,}`),
}

// hideLogins masks the user and the password of connection strings.
func hideLogins(text string) string {
	if !strings.Contains(text, "@") {
		return text
	}
	var out strings.Builder
	for at := patterns.scheme.FindStringIndex(text); at != nil; at = patterns.scheme.FindStringIndex(text) {
		out.WriteString(text[:at[1]])
		text = text[at[1]:]
		line, _, _ := strings.Cut(text, "\n")
		if end := strings.LastIndex(line, "@"); end >= 0 && !patterns.bareHost.MatchString(line) {
			out.WriteString(mask)
			text = text[end:]
		}
	}
	text = patterns.mysqlLogin.ReplaceAllString(out.String()+text, mask+"@${1}(")
	return patterns.splitLogin.ReplaceAllString(text, "${1}"+mask+"@")
}

// hideRequests masks the query values of HTTP URLs and request lines, and each part of their paths that does not read like a
// route. Chat and webhook services put their token there.
func hideRequests(text string) string {
	if !strings.Contains(text, " /") && !strings.Contains(text, "://") {
		return text
	}
	return patterns.request.ReplaceAllStringFunc(text, func(request string) string {
		parts := patterns.request.FindStringSubmatch(request)
		hostOrMethod := parts[1]
		path := parts[2]
		query := parts[3]
		segments := strings.Split(path, "/")
		for i, segment := range segments {
			if !isRoute(segment) {
				segments[i] = mask
			}
		}
		return hostOrMethod + strings.Join(segments, "/") + patterns.queryValue.ReplaceAllString(query, "="+mask)
	})
}

func isRoute(segment string) bool {
	pieces := strings.FieldsFunc(segment, func(r rune) bool { return r < utf8.RuneSelf && !isAlphanumeric(byte(r)) })
	return !slices.ContainsFunc(pieces, func(piece string) bool { return !patterns.routePiece.MatchString(piece) })
}

// hideHeadersAndFlags masks the credentials in printed HTTP headers and command lines.
func hideHeadersAndFlags(text string) string {
	if strings.Contains(text, " -") {
		text = patterns.flag.ReplaceAllString(text, "${1}"+mask)
	}
	lower := strings.ToLower(text)
	has := func(part string) bool { return strings.Contains(lower, part) }
	if has("bearer ") || has("basic ") {
		text = patterns.authorization.ReplaceAllString(text, "${1} "+mask)
	}
	if !slices.ContainsFunc([]string{"cookie", "auth", "x-", "_x_"}, has) {
		return text
	}
	return patterns.header.ReplaceAllStringFunc(text, func(header string) string {
		if strings.HasSuffix(header, "[Bearer "+mask+"]") {
			return header
		}
		return patterns.header.ReplaceAllString(header, "${1}${3}"+mask)
	})
}

// hideNamedValues masks the values of password=..., Password:..., "api_key": "..." and the like.
func hideNamedValues(text string) string {
	lower := strings.ToLower(text)
	has := func(part string) bool { return strings.Contains(lower, part) }
	if !slices.ContainsFunc([]string{"pass", "pwd", "secret", "api", "token"}, has) {
		return text
	}
	var out strings.Builder
	for at := patterns.name.FindStringIndex(text); at != nil; at = patterns.name.FindStringIndex(text) {
		name := text[at[0]:at[1]]
		out.WriteString(text[:at[1]])
		text = text[at[1]:]
		if patterns.placeholder.MatchString(text) {
			continue // $1 or ? in SQL is no value
		}
		end := valueLength(name, text)
		if end > 0 {
			out.WriteString(mask)
		}
		text = text[end:]
	}
	return out.String() + text
}

// valueLength returns the length of the value with which rest begins. name is what precedes it, with the colon or the equals sign.
// A value after an equals sign reaches to the next name, a backquote or the line's end.
func valueLength(name, rest string) int {
	if !strings.Contains(name, "=") {
		return len(patterns.oneValue.FindString(rest))
	}
	if next := patterns.nextName.FindStringIndex(rest); next != nil {
		return next[0]
	}
	return len(rest)
}

func isAlphanumeric(c byte) bool { return isDigit(c) || isLower(c) || isUpper(c) }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }
