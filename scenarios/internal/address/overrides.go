package address

import (
	"os"
	"slices"
)

// IsOverride reports whether a parameter of a Postgres URL, as "name=value", only undoes a PG* variable. Package pgserver
// adds those to the URL of a private server. A driver in the test's process needs them. A child process inherits no PG*
// variable, and its driver may refuse them.
func IsOverride(parameter string) bool {
	if parameter == "timezone=UTC" {
		return os.Getenv("PGTZ") != "" // otherwise the user's own DSN has named it
	}
	return slices.Contains([]string{
		"options=", "application_name=", "connect_timeout=0", "target_session_attrs=any",
		"sslrootcert=", "sslnegotiation=postgres", "sslcertmode=allow", "channel_binding=disable", "require_auth=",
		"min_protocol_version=3.0", "max_protocol_version=3.0",
	}, parameter)
}
