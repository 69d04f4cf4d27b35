package redisguard

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"
)

// waitOfGroup reads XREADGROUP, which takes entries as a pop does. Its options come in any order before STREAMS.
func waitOfGroup(c Command) *wait {
	var group, block int // where these options are
	at := 1
	for ; at < len(c) && c.Word(at) != "STREAMS"; at++ {
		switch c.Word(at) {
		case "GROUP":
			group = at
			at += 2
		case "BLOCK":
			block = at
		}
	}
	if group == 0 || block == 0 || at+1 >= len(c) {
		return nil
	}
	streams := c[at+1:]
	keys := streams[:len(streams)/2]
	readsOnlyNew := slices.Equal(streams[len(keys):], slices.Repeat(Command{">"}, len(keys)))
	milliseconds, err := strconv.ParseUint(c[block+1], 10, 63)
	if err != nil || !readsOnlyNew { // the server answers at once
		return nil
	}
	return &wait{
		seconds: float64(milliseconds) / 1000,
		atOnce:  slices.Concat(c[:block], c[block+2:]),
		isReady: func(ctx context.Context, db *redis.Client) (bool, error) {
			return slices.ContainsFunc(keys, func(key string) bool { return !isDrained(ctx, db, key, c[group+1]) }), nil
		},
	}
}

// isDrained reports whether the group has received every entry. It is false after an error, so that the client's own command
// runs and gets that error.
func isDrained(ctx context.Context, db *redis.Client, key, group string) bool {
	for _, info := range db.XInfoGroups(ctx, key).Val() {
		if info.Name == group {
			err := db.Do(ctx, "XREAD", "COUNT", 1, "STREAMS", key, info.LastDeliveredID).Err()
			return errors.Is(err, redis.Nil)
		}
	}
	return false
}
