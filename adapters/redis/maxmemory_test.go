package redis

import (
	"strconv"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend"
)

// privateRedis starts a server whose settings the test may change.
func privateRedis(t *testing.T) (url string, admin *goredis.Client) {
	shared := backend.Share(backend.RealRedis)
	t.Cleanup(func() { shared.Close() })
	server := shared.Need(t)
	if server.Kind == backend.KindDSN {
		t.Skip("the test changes the server's settings")
	}
	admin, err := NewClient(server.DSN(), Options{Namespace: "admin"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { admin.Close() })
	return server.DSN(), admin
}

func mustRun(t *testing.T, command goredis.Cmder) {
	t.Helper()
	if err := command.Err(); err != nil {
		t.Fatal(err)
	}
}

func TestPruneJobStartsOnFullServer(t *testing.T) {
	const records = 50
	url, admin := privateRedis(t)
	worker := open(t, url, Options{Namespace: "n"})
	for i := range records {
		id := strconv.Itoa(i)
		if err := worker.CompleteClaim(t.Context(), "c", id, begin(t, worker, id, epoch), epoch); err != nil {
			t.Fatal(err)
		}
	}
	mustRun(t, admin.ScriptFlush(t.Context())) // as after a restart
	mustRun(t, admin.ConfigSet(t.Context(), "maxmemory", "1"))

	job := open(t, url, Options{Namespace: "n"})
	if n, err := job.Prune(t.Context(), epoch.Add(time.Hour)); n != records || err != nil {
		t.Errorf("pruned %d, error %v; want %d", n, err, records)
	}
	if _, err := Open(t.Context(), url, Options{Namespace: "n", Partitions: 2}); err == nil || !strings.Contains(err.Error(), "16 partitions") {
		t.Errorf("another number of partitions: %v; want an error that names the stored one", err)
	}
	if _, err := Open(t.Context(), url, Options{Namespace: "new"}); err == nil || !strings.Contains(err.Error(), "OOM") {
		t.Errorf("a new namespace: %v; want the server's OOM", err)
	}
}
