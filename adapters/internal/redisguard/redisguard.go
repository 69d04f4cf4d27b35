// Package redisguard refuses a Redis server that may lose the records of a dedup store.
package redisguard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	goredis "github.com/redis/go-redis/v9"
)

// Guard checks the servers of one store.
type Guard struct {
	// KeysExpire says that the store's keys have a TTL. The volatile policies evict only such keys.
	KeysExpire bool
	// The losses that the store's options accept.
	AllowEviction, AllowLossOnCrash bool

	passed atomic.Bool
}

// CheckOnce is Check until that has succeeded once.
func (g *Guard) CheckOnce(ctx context.Context, client goredis.UniversalClient) error {
	if g.passed.Load() {
		return nil
	}
	return g.Check(ctx, client)
}

// Check returns an error if a master may lose records, or does not answer.
func (g *Guard) Check(ctx context.Context, client goredis.UniversalClient) (err error) {
	if g.AllowEviction && g.AllowLossOnCrash {
		return nil
	}
	switch c := client.(type) {
	case *goredis.Client:
		err = g.checkServer(ctx, c)
	case *goredis.ClusterClient:
		err = c.ForEachShard(ctx, g.checkServer) // in newer drivers, ForEachMaster includes a master that has been replaced
	}
	if err == nil {
		g.passed.Store(true)
	}
	return err
}

// checkServer asks with INFO, because managed servers often refuse CONFIG. A server that hides a setting passes.
func (g *Guard) checkServer(ctx context.Context, server *goredis.Client) error {
	info := server.InfoMap(ctx)
	if IsForbidden(info.Err()) {
		return nil
	}
	if info.Err() != nil {
		return info.Err()
	}
	if info.Item("Cluster", "cluster_enabled") == "1" && info.Item("Replication", "role") == "slave" {
		return nil
	}
	if info.Item("Persistence", "loading") == "1" {
		return errors.New("the server is loading its data") // and reports no append-only file while it reads one
	}

	var losses []error
	policy := info.Item("Memory", "maxmemory_policy")
	hasLimit := info.Item("Memory", "maxmemory") != "0"
	if hasLimit && g.evictsKeys(policy) && !g.AllowEviction {
		losses = append(losses, fmt.Errorf("the server evicts dedup records when it is full, and then duplicates are handled again: "+
			"change its maxmemory-policy from %s to noeviction, or set Options.AllowEviction", policy))
	}
	if info.Item("Persistence", "aof_enabled") == "0" && !g.AllowLossOnCrash {
		losses = append(losses, errors.New("the server loses dedup records when it crashes, and then effects are lost or repeated: "+
			"change its appendonly from no to yes, or set Options.AllowLossOnCrash"))
	}
	return errors.Join(losses...)
}

func (g *Guard) evictsKeys(policy string) bool {
	if strings.HasPrefix(policy, "volatile-") {
		return g.KeysExpire
	}
	return strings.HasPrefix(policy, "allkeys-")
}

// IsForbidden reports whether the server has refused the command itself. An error of the network, or a refusal that hits every
// command, says nothing about it.
func IsForbidden(err error) bool {
	if _, isReply := errors.AsType[goredis.Error](err); !isReply {
		return false
	}
	ofEveryCommand := []string{"BUSY ", "LOADING ", "MASTERDOWN ", "NOAUTH ", "WRONGPASS ", "max number of clients"}
	return !slices.ContainsFunc(ofEveryCommand, func(prefix string) bool { return goredis.HasErrorPrefix(err, prefix) })
}
