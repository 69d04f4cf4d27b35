package redisguard

//lint:file-ignore SA1019 the oldest go-redis that the kit supports has no other iterator

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/namespaces"
)

// usedDatabases returns the databases that have keys. It returns none if the user may not run INFO.
func (g *Guard) usedDatabases(ctx context.Context) (databases []int) {
	for line := range strings.Lines(g.home.Info(ctx, "keyspace").Val()) {
		db := 0
		if _, err := fmt.Sscanf(line, "db%d:", &db); err == nil {
			databases = append(databases, db)
		}
	}
	return databases
}

// removeKilledRuns deletes the keys of tests whose process is gone. A live process has a connection with its name; see package
// redisserver. Nothing is deleted if the server hides its clients.
func (g *Guard) removeKilledRuns(ctx context.Context) (err error) {
	var databases []*redis.Client
	tests := map[string]bool{}
	for _, db := range g.usedDatabases(ctx) {
		c := g.newClient(db)
		defer c.Close()
		databases = append(databases, c)
		fields := c.HScan(ctx, ledgerKey, 0, "test:*", 1000).Iterator()
		for fields.Next(ctx) {
			tests[strings.TrimPrefix(fields.Val(), "test:")] = true
		}
	}
	// The clients are listed after the ledgers are read. Otherwise a test that starts in between would look killed.
	clients := g.home.ClientList(ctx).Val()
	isAlive := func(process string) bool { return strings.Contains(clients, " name="+process) }
	for test := range tests {
		process := namespaces.Owner(test)
		if process == "" || isAlive(process) {
			continue
		}
		if !isAlive(namespaces.OfThisProcess()) {
			continue // the server hides its clients
		}
		for _, c := range databases {
			kept, _, leaveErr := newOnServer(test, g.options.DB).leaveBy(ctx, c, "releaseKilled", false)
			g.noteKept(c.Options().DB, kept)
			err = errors.Join(err, leaveErr)
		}
	}
	return err
}

func (g *Guard) noteKept(db int, keys []string) {
	const maxShown = 10
	if len(keys) > 0 {
		const text = "database %d keeps %d of a killed run's keys, because another program may use them now: %.80q"
		g.Kept = append(g.Kept, fmt.Sprintf(text, db, len(keys), keys[:min(len(keys), maxShown)]))
	}
}
