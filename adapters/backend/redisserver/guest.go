package redisserver

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/namespaces"
)

// On an existing Redis, a run gives two signs of life: a key that expires unless the run renews it, and a connection with the
// run's name. The key survives a broken connection. The connection survives a process that is stopped, or too busy to renew
// the key. The keys of a run that gives neither are removed by the next run.

const (
	runsKey   = "effectonce:runs" // the set of all runs that may have left keys
	aliveFor  = 5 * time.Second
	scanCount = 1000
)

// redisGuest renews the signs of life of this process until leave.
type redisGuest struct {
	client *redis.Client
	run    string // OfThisProcess and the id of the guest
	stop   context.CancelFunc
	left   chan struct{}
}

// visitRedis makes this process a guest, and removes what killed runs left. The run goes on if that is impossible. It returns
// what to do at the end, and a note for the Description.
func visitRedis(ctx context.Context, opts *redis.Options) (leave func() error, note string) {
	if server.IsWorkerProcess() {
		return nil, ""
	}
	ctx, cancel := context.WithTimeout(ctx, server.CleanupLimit)
	defer cancel()
	g, err := newRedisGuest(ctx, opts, server.NewGuestID())
	if err != nil {
		return nil, server.NoteRemoved(0, "keys", server.WithoutSecrets(err, opts.Password))
	}
	n, err := g.removeKilledRuns(ctx)
	return g.leave, server.NoteRemoved(n, "keys", server.WithoutSecrets(err, opts.Password))
}

func aliveKey(run string) string { return "effectonce:alive:" + run }

func newRedisGuest(ctx context.Context, opts *redis.Options, id string) (*redisGuest, error) {
	o := *opts
	o.ClientName = namespaces.OfThisProcess()
	g := &redisGuest{client: withOneConnection(o), run: namespaces.OfThisProcess() + id, left: make(chan struct{})}
	if err := errors.Join(g.renew(ctx), g.client.SAdd(ctx, runsKey, g.run).Err()); err != nil {
		return nil, errors.Join(err, g.client.Close())
	}
	watch, stop := context.WithCancel(context.WithoutCancel(ctx))
	g.stop = stop
	go g.keepAlive(watch)
	return g, nil
}

func (g *redisGuest) renew(ctx context.Context) error {
	return g.client.Set(ctx, aliveKey(g.run), "", aliveFor).Err()
}

// keepAlive renews the key. At the end it ignores errors, because the next run removes what is left.
func (g *redisGuest) keepAlive(ctx context.Context) {
	defer close(g.left)
	tick := time.Tick(server.RenewEvery)
	for {
		select {
		case <-tick:
			_ = g.renew(ctx) // after an error the next attempt connects again
		case <-ctx.Done():
			ctx, cancel := context.WithTimeout(context.Background(), server.LeaveLimit)
			defer cancel()
			g.client.Del(ctx, aliveKey(g.run))
			g.client.SRem(ctx, runsKey, g.run)
			_ = g.client.Close()
			return
		}
	}
}

func (g *redisGuest) leave() error {
	g.stop()
	<-g.left
	return nil
}

// removeKilledRuns removes the keys of runs that no longer give a sign of life, and returns their number.
func (g *redisGuest) removeKilledRuns(ctx context.Context) (removed int, err error) {
	runs, err := g.client.SMembers(ctx, runsKey).Result()
	if err != nil {
		return 0, err
	}
	for _, run := range runs {
		owner := namespaces.Owner(run)
		if owner == "" || owner == namespaces.OfThisProcess() {
			continue
		}
		alive, err := g.alive(ctx, owner, run)
		if err != nil {
			return removed, err
		}
		if alive {
			continue
		}
		n, err := g.removeKeys(ctx, owner)
		if removed += n; err != nil {
			return removed, err
		}
		if err := g.client.SRem(ctx, runsKey, run).Err(); err != nil {
			return removed, err
		}
	}
	return removed, nil
}

// alive waits until the run's connection appears, or until its key has expired.
func (g *redisGuest) alive(ctx context.Context, owner, run string) (bool, error) {
	for {
		clients, err := g.client.ClientList(ctx).Result()
		if err != nil {
			return false, err
		}
		if !strings.Contains(clients, " name="+namespaces.OfThisProcess()) {
			return false, errors.New("the server does not list this run's own connection, so it hides which runs are alive")
		}
		if strings.Contains(clients, " name="+owner) {
			return true, nil
		}
		n, err := g.client.Exists(ctx, aliveKey(run)).Result()
		if err != nil || n == 0 {
			return false, err
		}
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-time.After(server.ReconnectEvery):
		}
	}
}

// removeKeys removes every key that contains a namespace of one process, and the keys of its handlers.
func (g *redisGuest) removeKeys(ctx context.Context, owner string) (removed int, err error) {
	if removed, err = returnDatabases(ctx, g.client, owner); err != nil {
		return removed, err
	}
	for cursor := uint64(0); ; {
		keys, next, err := g.client.Scan(ctx, cursor, "*"+owner+"*", scanCount).Result()
		if err != nil {
			return removed, err
		}
		if len(keys) > 0 {
			if err := g.client.Unlink(ctx, keys...).Err(); err != nil {
				return removed, err
			}
			removed += len(keys)
		}
		if next == 0 {
			return removed, nil
		}
		cursor = next
	}
}
