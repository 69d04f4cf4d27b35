package pgserver

import (
	"fmt"
	"net/url"
	"os"

	"github.com/jackc/pgx/v5/pgconn"
)

// Drivers take each setting that a URL lacks from a PG* variable, or from the entry that PGSERVICE names. Those settings
// are meant for the user's own server. The variables must stay, because other tests of the process may use that server.

// environmentOverrides returns the parameters that undo those settings, as the end of a private server's URL. It names
// only what the environment has changed, because no parameter is known to all drivers.
func environmentOverrides() (string, error) {
	overrides := url.Values{}
	if os.Getenv("PGSSLROOTCERT") != "" || os.Getenv("PGSERVICE") != "" {
		overrides.Set("sslrootcert", "") // pgx reads the file even without TLS, and the value "system" turns TLS on
	}
	const likePrivateURL = "postgres://postgres@127.0.0.1:5432/postgres?sslmode=disable&sslrootcert="
	config, err := pgconn.ParseConfig(likePrivateURL)
	if err != nil {
		return "", fmt.Errorf("pgx refuses the PG* variables of the environment; correct or unset them: %w", err)
	}
	for _, setting := range []struct {
		name, neutral string
		isChanged     bool
	}{
		{"options", "", config.RuntimeParams["options"] != ""},
		{"application_name", "", config.RuntimeParams["application_name"] != ""},
		{"timezone", "UTC", config.RuntimeParams["timezone"] != ""},
		{"connect_timeout", "0", config.ConnectTimeout != 0},
		{"target_session_attrs", "any", config.ValidateConnect != nil},
		{"sslnegotiation", "postgres", config.SSLNegotiation == "direct"},
		{"sslcertmode", "allow", certificateMode.of(config) == "require"},
		{"channel_binding", "disable", channelBinding.of(config) == "require"},
		{"require_auth", "", requireAuth.of(config) != ""},
		{"min_protocol_version", "3.0", isNewerProtocol(minProtocolVersion.of(config))},
		{"max_protocol_version", "3.0", isNewerProtocol(maxProtocolVersion.of(config))},
	} {
		if setting.isChanged {
			overrides.Set(setting.name, setting.neutral)
		}
	}
	if len(overrides) == 0 {
		return "", nil
	}
	return "&" + overrides.Encode(), nil
}

func isNewerProtocol(version string) bool { return version != "" && version != "3.0" }
