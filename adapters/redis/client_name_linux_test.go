package redis_test

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/adapters/redisttl"
	"github.com/effectonce/effectonce/model"
)

func TestClientNameIsNamespace(t *testing.T) {
	password := rand.Text()
	server := startNode(t, password)
	url := fmt.Sprintf("redis://:%s@%s?client_name=other", password, server.Options().Addr)
	client, err := redis.NewClient(url, redis.Options{Namespace: "n"})
	must(t, err)
	defer client.Close()
	name, err := client.ClientGetName(t.Context()).Result()
	if err != nil || name != "n" {
		t.Errorf("the server knows the client as %q, %v, want n", name, err)
	}
}

func TestStoresWorkWithoutClientCommand(t *testing.T) {
	password := rand.Text()
	user := "user worker on >" + password + " ~* +@all"
	for name, settings := range map[string][]string{
		"CLIENT is renamed":    {user, `rename-command CLIENT ""`},
		"CLIENT is forbidden":  {user + " -client"},
		"SETNAME is forbidden": {user + " -client|setname"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			server := startNode(t, password, settings...)
			url := fmt.Sprintf("redis://worker:%s@%s?client_name=other", password, server.Options().Addr)
			indexed, err := redis.Open(ctx, url, redis.Options{Namespace: "n"})
			must(t, err)
			defer indexed.Close()
			expiring, err := redisttl.Open(ctx, url, redisttl.Options{Namespace: "n"})
			must(t, err)
			defer expiring.Close()

			for _, s := range []store{indexed, expiring} {
				record := claim(t, s, "m", time.Now())
				must(t, s.CompleteClaim(ctx, consumer, "m", record, time.Now()))
				wantState(t, s, "m", model.Done)
			}
			if redis.Settled(ctx, url, "n") == nil {
				t.Error("Settled succeeds, although it cannot find the stores' connections")
			}
			_, err = redis.Effects(ctx, url, "n")
			must(t, err)
			must(t, redis.Drop(ctx, url, "n"))
		})
	}
}
