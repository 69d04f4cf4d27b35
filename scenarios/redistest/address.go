package redistest

import (
	"context"
	"net"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
)

// Address is [URL] for a service that takes the host, the port, the password and the number of the database as
// separate settings.
func Address(t testing.TB) scenarios.Database[scenarios.Address] {
	t.Helper()
	return newDatabase(t, func(_ context.Context, o *redis.Options, _ *keyCollisions) (scenarios.Address, error) {
		a := scenarios.Address{Scheme: "redis", User: o.Username, Password: o.Password, Name: strconv.Itoa(o.DB)}
		var err error
		a.Host, a.Port, err = net.SplitHostPort(o.Addr)
		return a, failed("read the server's address", err)
	})
}
