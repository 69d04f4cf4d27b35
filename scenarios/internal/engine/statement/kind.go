// Package statement answers questions about the text of an SQL statement or a Redis command, as the proxy shows it.
package statement

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// Verb is the first word, in capitals.
func Verb(text string) string {
	verb, _, _ := strings.Cut(text, " ")
	return strings.ToUpper(verb)
}

// Kind identifies a request in a way that is the same for all messages. For Redis that is the command without its key, or the
// script, which may come by EVAL or by EVALSHA.
func Kind(r *proxy.Request) string {
	if r.Protocol != proxy.Redis {
		return r.Text
	}
	command, rest, _ := strings.Cut(r.Text, " ")
	if strings.HasPrefix(command, "EVAL") {
		script, _, _ := strings.Cut(rest, " ")
		return script
	}
	return command
}

// Name returns a name of the request that is short enough for a title.
func Name(r *proxy.Request) string {
	return strings.NewReplacer("query: ", "", "execute: ", "").Replace(r.Name)
}

// MayBlock reports whether a request can wait at the server until there is something to read.
func MayBlock(r *proxy.Request) bool {
	if r.Protocol != proxy.Redis {
		return false
	}
	command := Kind(r)
	if strings.HasPrefix(command, "XREAD") {
		return strings.Contains(strings.ToUpper(r.Text), " BLOCK ")
	}
	return slices.Contains([]string{"BLPOP", "BRPOP", "BLMPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX", "BZMPOP"}, command)
}

// PoppedKeys returns the keys at which a blocking request waits; nil: it does not block, or it reads a stream.
func PoppedKeys(r *proxy.Request) []string {
	command := Kind(r)
	if !MayBlock(r) || strings.HasPrefix(command, "XREAD") {
		return nil
	}
	keys := slices.DeleteFunc(strings.Fields(r.Text)[1:], func(word string) bool { return word == "?" })
	if command == "BLMOVE" || command == "BRPOPLPUSH" { // the second one is the target
		return keys[:min(len(keys), 1)]
	}
	return keys
}

var (
	asksSession = regexp.MustCompile(`^(show .*|select (\?( from dual)?|@@[\w.]+|(pg_catalog\.)?(version|current_schema|database)\(\)))$`)
	readsSchema = regexp.MustCompile(`^select .*\b(pg_(type|class|attribute|attrdef|namespace|index|constraint)|attname|` +
		`information_schema\.(tables|columns|statistics))\b`)
)

// IsIncidental reports whether a request only asks for the schema or the server's settings, as a driver does on a new
// connection.
func IsIncidental(r *proxy.Request) bool {
	verb := Verb(r.Text)
	if r.Protocol == proxy.Redis || (verb != "SELECT" && verb != "SHOW") {
		return false
	}
	text := strings.TrimRight(strings.ToLower(r.Text), "; ")
	return !containsAny(text, ";", "lock", " for ") && (asksSession.MatchString(text) || readsSchema.MatchString(text))
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
