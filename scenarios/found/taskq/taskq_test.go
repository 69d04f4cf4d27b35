// Package taskq_test is a module of its own, because taskq does not compile with the version of redislock in the folder above.
package taskq_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/go-redis/redis/v8"
	"github.com/vmihailenco/taskq/v3"

	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// openStorage returns the storage that a queue asks before it adds a message with a name.
func openStorage(url string) scenarios.Store {
	settings := scenarios.Must(redis.ParseURL(url))
	settings.MaxRetries = -1 // a retry that meets its own write would give the same answer
	client := redis.NewClient(settings)
	queue := taskq.QueueOptions{Name: "payments", Redis: client}
	queue.Init()
	return scenarios.Marker{
		TTL:   24 * time.Hour,
		Close: func() { _ = client.Close() },
		Mark: func(ctx context.Context, c scenarios.Call) (bool, error) {
			return !queue.Storage.Exists(ctx, c.Key()), nil
		},
	}
}

func TestTaskqTakesRedisErrorForDuplicate(t *testing.T) {
	h := redistest.URL(t).Store(openStorage)
	h.Name = t.Name()
	r, err := scenarios.Explore(t.Context(), h, scenarios.Accept(scenarios.CrashBlocksMessage, "taskq marks a name before it adds the message"))
	if err != nil {
		t.Fatal(err)
	}
	found := r.Explain()
	t.Log(found)
	if !strings.Contains(found, "TypedAnswers") || !strings.Contains(found, "fault") {
		t.Errorf("want TypedAnswers after a fault, found %s", r.Verdict)
	}
}
