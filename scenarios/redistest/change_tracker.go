package redistest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// changeTracker knows which keys have changed since they were restored. It learns that from CLIENT TRACKING on a private server.
// The server also reports the keys of other logical databases, which only costs time. After any error the tracker knows nothing,
// and the kit works on all keys again. A nil tracker knows nothing either.
type changeTracker struct {
	client        *redis.Client
	invalidations *redis.PubSub
	timed         []string // saved keys that ageing changes

	mu    sync.Mutex
	names map[string]bool // nil: unknown
}

const minKeysToTrack = 100

func (k keys) trackChanges(ctx context.Context, saved []string) *changeTracker {
	if k.isGuarded || len(saved) < savedWidth*minKeysToTrack {
		return nil
	}
	t := &changeTracker{client: newTrackingClient(k.Client.Options()), names: map[string]bool{}}
	t.invalidations = t.client.Subscribe(ctx, "__redis__:invalidate")
	values, err := k.onKeys(ctx, expireScript, 0).StringSlice()
	for entry := range slices.Chunk(values, timedWidth) {
		t.timed = append(t.timed, entry[timedKey])
	}
	for entry := range slices.Chunk(saved, savedWidth) {
		if entry[savedTTL] != "0" || entry[savedFieldTTLs] != "" {
			t.timed = append(t.timed, entry[savedKey])
		}
	}
	_, isKnown := t.list(ctx)
	if err != nil || !isKnown {
		t.close()
		return nil
	}
	return t
}

// newTrackingClient returns a client whose connection hears of each changed key. The client refuses to connect a second time,
// because it would have missed the changes in between.
func newTrackingClient(o *redis.Options) *redis.Client {
	isFirst := true
	startTracking := func(ctx context.Context, c *redis.Conn) error {
		id, err := c.ClientID(ctx).Result()
		if err != nil || !isFirst {
			return errors.Join(err, errors.New("the connection has ended"))
		}
		isFirst = false
		return c.Process(ctx, redis.NewCmd(ctx, "CLIENT", "TRACKING", "ON", "REDIRECT", id, "BCAST"))
	}
	return redis.NewClient(&redis.Options{Addr: o.Addr, Username: o.Username, Password: o.Password, Protocol: 2, OnConnect: startTracking})
}

func (t *changeTracker) list(ctx context.Context) (names []string, isKnown bool) {
	if t == nil {
		return nil, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.names == nil || t.catchUp(ctx) != nil {
		t.names = nil
		return nil, false
	}
	for _, name := range t.timed {
		t.names[name] = true
	}
	return slices.Collect(maps.Keys(t.names)), true
}

// catchUp reads the invalidations that the server has sent so far: those before its reply to a PING. A flush is an error.
// The caller holds t.mu.
func (t *changeTracker) catchUp(ctx context.Context) error {
	if err := t.invalidations.Ping(ctx); err != nil {
		return err
	}
	for {
		received, err := t.invalidations.ReceiveTimeout(ctx, timeout.OfCall)
		if err != nil {
			return err
		}
		switch m := received.(type) {
		case *redis.Pong:
			return nil
		case *redis.Message:
			for _, name := range m.PayloadSlice {
				t.names[name] = true
			}
		}
	}
}

func (t *changeTracker) forget(ctx context.Context, restored []string) {
	t.list(ctx) // the restore has caused invalidations, too
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range restored {
		delete(t.names, name)
	}
}

func (t *changeTracker) close() {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.names = nil
	_ = t.invalidations.Close() // a broken connection is closed, too
	_ = t.client.Close()
}

func (k keys) restoreChanged(ctx context.Context, t *changeTracker, saved map[string][]string) (isKnown bool, err error) {
	k.only, isKnown = t.list(ctx)
	if !isKnown {
		return false, nil
	}
	var entries []string
	for _, name := range k.only {
		entries = append(entries, saved[name]...)
	}
	k.isNarrowed = true
	defer t.forget(ctx, k.only)
	return true, k.restore(ctx, entries)
}
