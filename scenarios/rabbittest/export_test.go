package rabbittest

import "testing"

// ServerURL is that of the server which the tests of this binary share.
func ServerURL(t *testing.T) string { return server.Need(t).DSN() }
