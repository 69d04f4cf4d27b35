package redis

import (
	"context"
	"slices"
	"time"

	goredis "github.com/redis/go-redis/v9"
)

// This file has what a store needs while a cluster reshards or fails over.

const (
	completionRetryInterval = 100 * time.Millisecond
	// completionRetryTimeout applies if the context has no deadline.
	completionRetryTimeout = 5 * time.Second
)

// RunCompletion is [Script.Run] for a script that makes a message DONE. After a failed completion the handler runs
// again. So RunCompletion retries while a cluster reshards or fails over, as long as each error proves that the
// script did not run. It gives up when ctx ends, or after 5 s if ctx has no deadline.
func (s Script) RunCompletion(ctx context.Context, client goredis.UniversalClient, keys []string, args ...string) (any, error) {
	return retryWhileClusterChanges(ctx, client, func() (any, error) {
		return s.Run(ctx, client, keys, args...)
	})
}

// markDone is RunCompletion for a script whose keys are the record and, optionally, the index of DONE records. The
// script's arguments are now and then args.
//
// While a slot moves, Redis refuses a script unless all its keys exist on one node. A large slot can take longer to move
// than the caller waits, so markDone then writes the two keys one by one:
//
//   - The index comes first, so that a crash leaves no DONE record that Prune would miss.
//   - The script may then refuse the claim. The entry in the index is harmless, because Prune checks the record's state.
//   - GT keeps a stale owner from lowering the time of an entry, which would shorten the dedup window.
func (s *Store) markDone(ctx context.Context, script Script, record, index, now string, args ...string) (any, error) {
	args = append([]string{now}, args...)
	return retryWhileClusterChanges(ctx, s.client, func() (any, error) {
		reply, err := s.run(ctx, script, []string{record, index}, args...)
		if !isSlotMoving(err) {
			return reply, err
		}
		if _, err := s.send(ctx, 1, "zadd", index, "gt", now, record); err != nil {
			return nil, err
		}
		return s.run(ctx, script, []string{record}, args...)
	})
}

func retryWhileClusterChanges(ctx context.Context, client goredis.UniversalClient, try func() (any, error)) (any, error) {
	if _, isCluster := client.(*goredis.ClusterClient); !isCluster {
		return try()
	}
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		deadline = time.Now().Add(completionRetryTimeout)
	}
	for {
		reply, err := try()
		if !isClusterChanging(err) || time.Until(deadline) < completionRetryInterval {
			return reply, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(completionRetryInterval):
		}
	}
}

// isSlotMoving includes ASK, which the driver returns when it has used up its redirects.
func isSlotMoving(err error) bool {
	return goredis.HasErrorPrefix(err, "TRYAGAIN ") || goredis.HasErrorPrefix(err, "ASK ")
}

// isClusterChanging reports whether a command did not run, for a reason that ends with a resharding or a failover.
func isClusterChanging(err error) bool {
	if err == nil {
		return false
	}
	prefixes := []string{"MOVED ", "CLUSTERDOWN ", "LOADING ", "READONLY "}
	hasPrefix := func(prefix string) bool { return goredis.HasErrorPrefix(err, prefix) }
	return isSlotMoving(err) || isUnreachable(err) || slices.ContainsFunc(prefixes, hasPrefix)
}

// reloadSlotsAfter has a cluster client reload its map of slots, if the error of a command suggests a failover. A dead
// master cannot redirect its clients, and the driver's own reload can be a minute away. The driver reloads in the
// background, and limits the rate.
func reloadSlotsAfter(ctx context.Context, client goredis.UniversalClient, err error) {
	cluster, isCluster := client.(*goredis.ClusterClient)
	if !isCluster {
		return
	}
	if !isReply(err) || goredis.HasErrorPrefix(err, "CLUSTERDOWN ") {
		cluster.ReloadState(ctx)
	}
}
