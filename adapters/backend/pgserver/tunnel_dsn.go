package pgserver

import (
	"cmp"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
)

// redirect returns the DSN that leads through the tunnel. It keeps the form, and the settings that are not about TLS.
// It names the password, because a password file has no line for the tunnel.
func (t *tunnel) redirect(dsn, addr string) string {
	password := cmp.Or(t.ownPassword, t.config.Password)
	settings := t.withoutTLS(dsn)
	scheme, _, _ := strings.Cut(dsn, "://")
	if scheme != "postgres" && scheme != "postgresql" {
		host, port, _ := net.SplitHostPort(addr)
		return overrideKeywords(dsn, append(settings, "host="+host, "port="+port, "password="+password))
	}
	_, query, _ := strings.Cut(dsn, "?")
	redirected := url.URL{
		Scheme:   scheme,
		User:     url.UserPassword(t.config.User, password),
		Host:     addr,
		Path:     "/" + t.config.Database,
		RawQuery: overrideQuery(query, settings),
	}
	return redirected.String()
}

// overrideKeywords appends the settings to a DSN of keywords, in which the last value of a keyword counts.
func overrideKeywords(dsn string, settings []string) string {
	escape := strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		dsn += " " + name + "='" + escape.Replace(value) + "'"
	}
	return dsn
}

// overrideQuery puts the settings into the query of a URL. It drops the parameters that say how to reach the server itself.
func overrideQuery(query string, settings []string) string {
	kept := slices.DeleteFunc(strings.Split(query, "&"), func(parameter string) bool {
		name, _, _ := strings.Cut(parameter, "=")
		isReplaced := slices.ContainsFunc(settings, func(setting string) bool { return strings.HasPrefix(setting, name+"=") })
		isForServer := strings.HasPrefix(name, "ssl") || slices.Contains([]string{"host", "port", "password"}, name)
		return name == "" || isReplaced || isForServer
	})
	return strings.Join(append(kept, settings...), "&")
}

// withoutTLS returns the settings that turn off a client's TLS requirements, because the tunnel meets them in its place.
// A requirement may come from the environment, so deleting it from the DSN is not enough.
func (t *tunnel) withoutTLS(dsn string) []string {
	settings := []string{"sslmode=disable"}
	if strings.Contains(dsn, "sslrootcert") || os.Getenv("PGSSLROOTCERT") != "" {
		settings = append(settings, "sslrootcert=") // the value "system" implies verify-full
	}
	if t.config.SSLNegotiation == "direct" {
		settings = append(settings, "sslnegotiation=postgres")
	}
	if channelBinding.of(t.config) == "require" {
		settings = append(settings, "channel_binding=disable")
	}
	if requireAuth.of(t.config) != "" && t.ownPassword != "" {
		settings = append(settings, "require_auth=password")
	}
	return settings
}
