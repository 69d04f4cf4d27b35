package redisguard

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/namespaces"
)

// usedDatabases returns those with keys; none if the user may not ask.
func (g *Guard) usedDatabases(ctx context.Context) (all []int) {
	for line := range strings.Lines(g.home.Info(ctx, "keyspace").Val()) {
		db := 0
		if _, err := fmt.Sscanf(line, "db%d:", &db); err == nil {
			all = append(all, db)
		}
	}
	return all
}

// removeKilledRuns deletes the keys of tests whose process is gone. A live one has a connection with its name, see package
// redisserver. Nothing is deleted if the server hides its clients.
func (g *Guard) removeKilledRuns(ctx context.Context) (err error) {
	var all []*redis.Client
	tests := map[string]bool{}
	for _, db := range g.usedDatabases(ctx) {
		c := g.newClient(db)
		defer c.Close()
		all = append(all, c)
		for fields := c.HScan(ctx, ledgerKey, 0, "test:*", 1000).Iterator(); fields.Next(ctx); {
			tests[strings.TrimPrefix(fields.Val(), "test:")] = true
		}
	}
	clients := g.home.ClientList(ctx).Val() // after the ledgers, so that it has each test that they have
	isAlive := func(process string) bool { return strings.Contains(clients, " name="+process) }
	for test := range tests {
		if process := namespaces.Owner(test); process == "" || isAlive(process) || !isAlive(namespaces.OfThisProcess()) {
			continue
		}
		for _, c := range all {
			kept, _, leaving := newOnServer(test, g.options.DB).leaveBy(ctx, c, "releaseKilled", false)
			g.noteKept(c.Options().DB, kept)
			err = errors.Join(err, leaving)
		}
	}
	return err
}

func (g *Guard) noteKept(db int, keys []string) {
	const mostShown = 10
	if len(keys) > 0 {
		const text = "database %d keeps %d of a killed run's keys, because another program may use them now: %.80q"
		g.Kept = append(g.Kept, fmt.Sprintf(text, db, len(keys), keys[:min(len(keys), mostShown)]))
	}
}
