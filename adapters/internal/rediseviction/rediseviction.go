// Package rediseviction warns of a Redis server that may evict the records of a dedup store.
package rediseviction

import (
	"context"
	"log/slog"
	"strings"

	goredis "github.com/redis/go-redis/v9"
)

// Keys says whether the keys of a store expire. The volatile policies evict only keys with a TTL.
type Keys int

// The kinds of keys.
const (
	WithoutTTL Keys = iota
	WithTTL
)

// Warn logs a warning for each master whose maxmemory-policy can evict such keys.
func Warn(ctx context.Context, client goredis.UniversalClient, keys Keys) {
	switch c := client.(type) {
	case *goredis.Client:
		warnOfServer(ctx, c, keys)
	case *goredis.ClusterClient:
		// An error means that the cluster cannot be reached, which the store's next call reports.
		_ = c.ForEachMaster(ctx, func(ctx context.Context, master *goredis.Client) error {
			warnOfServer(ctx, master, keys)
			return nil
		})
	}
}

// warnOfServer asks with INFO, because managed servers often refuse CONFIG. If the server refuses INFO too, the policy
// is unknown and nothing is logged.
func warnOfServer(ctx context.Context, server *goredis.Client, keys Keys) {
	_, rest, _ := strings.Cut(server.Info(ctx, "memory").Val(), "maxmemory_policy:")
	policy, _, _ := strings.Cut(rest, "\r\n")
	evicts := strings.HasPrefix(policy, "allkeys-")
	if strings.HasPrefix(policy, "volatile-") {
		evicts = keys == WithTTL
	}
	if evicts {
		slog.WarnContext(ctx, "effectonce: Redis may evict dedup records, and then duplicates are handled again; set the policy to noeviction",
			"server", server.Options().Addr, "maxmemory-policy", policy)
	}
}
