package dedup

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

// creditOnce marks the payment and credits it in one step.
const creditOnce = `return redis.call('INCRBY', KEYS[1], redis.call('SETNX', KEYS[2], 1))`

// consumeStream stands for your own consumer. After an error an entry stays pending, so XAUTOCLAIM finds it later.
func consumeStream(ctx context.Context, rdb *redis.Client, name string) {
	abandoned := &redis.XAutoClaimArgs{Stream: "payments", Group: "billing", Consumer: name, MinIdle: 5 * time.Minute, Start: "0"}
	unread := &redis.XReadGroupArgs{Streams: []string{"payments", ">"}, Group: "billing", Consumer: name, Block: -1}
	for ctx.Err() == nil {
		entries, _ := rdb.XAutoClaim(ctx, abandoned).Val()
		for _, stream := range rdb.XReadGroup(ctx, unread).Val() {
			entries = append(entries, stream.Messages...)
		}
		for _, entry := range entries {
			id := entry.Values["id"].(string)
			if rdb.Eval(ctx, creditOnce, []string{"credit:" + id, "credited:" + id}).Err() == nil {
				rdb.XAck(ctx, "payments", "billing", entry.ID)
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
}
