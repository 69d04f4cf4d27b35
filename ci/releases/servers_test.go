package releases_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/adapters/redisttl"
	"github.com/effectonce/effectonce/model"
)

var (
	postgresServer = backend.Share(backend.Postgres)
	redisServer    = backend.Share(backend.RealRedis)

	written = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	effect  = model.Applied{Consumer: "billing", MessageID: "done: Müller", Effect: model.Effect{ID: "e1", Account: "a", Amount: 7}}
)

func TestMain(m *testing.M) {
	m.Run()
	if err := errors.Join(postgresServer.Close(), redisServer.Close()); err != nil {
		log.Fatal(err)
	}
}

// newNamespace is as long as "stored", the namespace in the dumps, because Redis keys contain that length.
func newNamespace() string { return "e" + strings.ToLower(rand.Text()[:5]) }

type store interface {
	model.Store
	model.Reader
	model.Fencer
}

// wantRecords reads the stored records, and then goes on working with them.
func wantRecords(t *testing.T, s store, hasOwnerCalls bool) {
	t.Helper()
	records := map[string]model.Record{
		"live":           {State: model.Processing, LeaseUntil: written.Add(time.Hour)},
		effect.MessageID: {State: model.Done},
	}
	done := 1
	if hasOwnerCalls {
		records["dead"] = model.Record{State: model.Dead, Reason: "no such account"}
		records["result"] = model.Record{State: model.Done, Result: []byte("receipt 5")}
		records["released"] = model.Record{State: model.Processing, LeaseUntil: written, Reason: "try later"}
		done++
	}
	for id, want := range records {
		got, _, err := s.Lookup(t.Context(), "billing", id)
		got.LeaseUntil, got.UpdatedAt = got.LeaseUntil.UTC(), got.UpdatedAt.UTC()
		want.Attempts, want.UpdatedAt, want.Token = 1, written, got.Token
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v: %v", id, got, want, err)
		}
	}
	later := written.Add(2 * time.Hour)
	claim, claimed, err := s.Begin(t.Context(), "billing", "live", later, time.Hour)
	if err != nil || !claimed || claim.Attempts != 2 {
		t.Errorf("takeover: %+v, claimed %v: %v", claim, claimed, err)
	}
	if n, err := s.Prune(t.Context(), later); err != nil || n != done {
		t.Errorf("pruned %d, want %d: %v", n, done, err)
	}
	must(t, s.CompleteClaim(t.Context(), "billing", "live", claim, later))
}

func TestStoredPostgresSchemasOpen(t *testing.T) {
	ctx, dsn := t.Context(), postgresServer.Need(t).DSN()
	pool, err := pgxpool.New(ctx, dsn)
	must(t, err)
	defer pool.Close()
	admin, err := postgres.OpenAdmin(ctx, dsn)
	must(t, err)
	defer admin.Close()
	for _, version := range []string{"2", "4"} {
		t.Run(version, func(t *testing.T) {
			opts := postgres.Options{Schema: newNamespace()}
			_, err := pool.Exec(ctx, strings.ReplaceAll(stored(t, "postgres-schema-"+version+".sql"), "stored", opts.Schema))
			must(t, err)
			defer func() { must(t, admin.Drop(ctx, opts.Schema)) }()
			s, err := postgres.New(pool, opts)
			must(t, err)
			must(t, s.Migrate(ctx))
			wantRecords(t, s, version == "4")

			inbox, err := postgres.NewInbox(pool, opts)
			must(t, err)
			if applied, err := inbox.ApplyOnce(ctx, "billing", "inbox", written, model.Effect{ID: "e2"}); err != nil || applied != (version == "2") {
				t.Errorf("the inbox, which came with schema 4, applied the message: %v, %v", applied, err)
			}
			if got, err := admin.Effects(ctx, opts.Schema); err != nil || len(got) != 2 || got[0] != effect {
				t.Errorf("effects %+v: %v", got, err)
			}
		})
	}
}

// restoreRedis runs the commands of a dump in a new namespace.
func restoreRedis(t *testing.T, name string) (url, namespace string) {
	t.Helper()
	url, namespace = redisServer.Need(t).DSN(), newNamespace()
	client, err := redis.NewClient(url, redis.Options{Namespace: namespace})
	must(t, err)
	defer client.Close()
	t.Cleanup(func() { must(t, redis.Drop(context.Background(), url, namespace)) })
	for line := range strings.Lines(strings.ReplaceAll(stored(t, name), "stored", namespace)) {
		var command []any
		must(t, json.Unmarshal([]byte(line), &command))
		must(t, client.Do(t.Context(), command...).Err())
	}
	return url, namespace
}

func TestStoredRedisKeysOpen(t *testing.T) {
	url, namespace := restoreRedis(t, "2a45bca/redis.jsonl")
	s, err := redis.Open(t.Context(), url, redis.Options{Namespace: namespace})
	must(t, err)
	defer s.Close()
	wantRecords(t, s, true)
	if got, err := redis.Effects(t.Context(), url, namespace); err != nil || len(got) != 1 || got[0] != effect {
		t.Errorf("effects %+v: %v", got, err)
	}
}

func TestStoredRedisTTLKeysOpen(t *testing.T) {
	url, namespace := restoreRedis(t, "2a45bca/redisttl.jsonl")
	s, err := redisttl.Open(t.Context(), url, redisttl.Options{Namespace: namespace, Window: 48 * time.Hour})
	must(t, err)
	defer s.Close()
	for id, want := range map[string]model.State{"live": model.Processing, effect.MessageID: model.Done} {
		if got, claimed, err := s.Begin(t.Context(), "billing", id, written, time.Hour); err != nil || claimed || got.State != want {
			t.Errorf("%s: %+v, claimed %v: %v", id, got, claimed, err)
		}
	}
}
