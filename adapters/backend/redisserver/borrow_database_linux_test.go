package redisserver

import (
	"errors"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

func TestKeysOfKilledRunGoAndLaterKeysStay(t *testing.T) {
	const owner = "effectonce_aaaaaaaaaaaa_"
	ctx := t.Context()
	s, err := Open(ctx, Options{Force: server.KindProcess})
	if errors.Is(err, server.ErrAbsent) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	b, err := Borrow(ctx, s.DSN(), owner+"1_1")
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	b.stop() // the run ended an hour ago
	<-b.stopped
	b.Eval(ctx, "redis.call('SET', KEYS[1], cmsgpack.pack(redis.call('TIME')[1] - 3600, {'done'}))", []string{b.Mark})
	b.MSet(ctx, "done", 1, "later", "text", "later number", 1)
	b.Do(ctx, "RESTORE", "claim", 0, b.Dump(ctx, "later").Val(), "IDLETIME", 3700)
	if err := b.Do(ctx, "ACL", "SETUSER", "default", "-info").Err(); err != nil { // as a managed Redis may do
		t.Fatal(err)
	}
	removed, err := returnDatabases(ctx, b.Client, owner)
	if left := b.Keys(ctx, "*").Val(); err != nil || removed != 2 || !slices.Equal(slices.Sorted(slices.Values(left)), []string{"later", "later number"}) {
		t.Errorf("removed %d, left %v, %v", removed, left, err)
	}
}
