package redisttl

import (
	"bytes"
	"log"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/redis"
)

// The server is also full, which must not keep a worker from starting.
func TestOpenWarnsOfEviction(t *testing.T) {
	private := backend.Share(backend.RealRedis)
	defer private.Close()
	server := private.Need(t)
	if server.Kind == backend.KindDSN {
		t.Skip("the test changes the server's settings")
	}
	admin, err := redis.NewClient(server.DSN(), redis.Options{Namespace: "admin"})
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	for policy, evicts := range map[string]bool{"noeviction": false, "volatile-lru": true, "allkeys-lru": true} {
		if err := admin.Do(t.Context(), "config", "set", "maxmemory-policy", policy, "maxmemory", "1").Err(); err != nil {
			t.Fatal(err)
		}
		logged.Reset()
		s, err := Open(t.Context(), server.DSN(), Options{Namespace: "n"})
		if err != nil {
			t.Fatal(err)
		}
		s.Close()
		if strings.Contains(logged.String(), "maxmemory-policy="+policy) != evicts {
			t.Errorf("%s: the log has %q; want a warning: %v", policy, &logged, evicts)
		}
	}
}
