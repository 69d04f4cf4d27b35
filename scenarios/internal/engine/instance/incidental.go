package instance

import (
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
)

var (
	asksSession = regexp.MustCompile(`^(show .*|select (\?( from dual)?|@@[\w.]+|(pg_catalog\.)?(version|current_schema|database)\(\)))$`)
	readsSchema = regexp.MustCompile(`^select .*\b(pg_(type|class|attribute|attrdef|namespace|index|constraint)|attname|information_schema\.(tables|columns|statistics))\b`)
)

// isIncidental reports whether a request only asks for the schema or the server's settings, as a driver does on a new connection.
func isIncidental(r *proxy.Request) bool {
	verb, _, _ := strings.Cut(r.Text, " ")
	if r.Protocol == proxy.Redis || !strings.EqualFold(verb, "SELECT") && !strings.EqualFold(verb, "SHOW") {
		return false
	}
	text := strings.TrimRight(strings.ToLower(r.Text), "; ")
	if strings.Contains(text, ";") || strings.Contains(text, "lock") || strings.Contains(text, " for ") {
		return false
	}
	return asksSession.MatchString(text) || readsSchema.MatchString(text)
}
