package broken

import (
	"context"
	"fmt"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/model"
)

// RedisConsumer is a whole consumer on a [RedisTTL]. One script writes the effect together with DONE, if the claim is still
// its own. Its flaws are AcksFirst, EffectFirst and DeletesByKey.
type RedisConsumer struct {
	*RedisTTL
	Lease time.Duration
}

var effectScript = goredis.NewScript(`
local now = redis.call('GET', KEYS[1])
if now ~= 'PROCESSING ' .. ARGV[1] then return 'fenced' end
redis.call('RPUSH', KEYS[2], ARGV[3])
redis.call('SET', KEYS[1], 'DONE ' .. ARGV[1], 'PX', ARGV[2])
return 'ok'`)

func (c *RedisConsumer) ledger() string { return c.namespace + ":ledger" }

// Deliver handles one message.
func (c *RedisConsumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	claim, claimed, err := c.Begin(ctx, m.Consumer, m.ID, time.Now(), c.Lease)
	switch {
	case err != nil:
		return model.ResultInFlight, err
	case !claimed && claim.State == model.Done:
		return model.ResultDuplicate, nil
	case !claimed:
		return model.ResultInFlight, nil
	}
	row := ledgerRow(m)
	keys := []string{c.row(m.Consumer, m.ID), c.ledger()}
	switch c.flaw {
	case AcksFirst:
		if err := c.Complete(ctx, m.Consumer, m.ID, time.Now()); err != nil {
			return model.ResultInFlight, err
		}
		return model.ResultApplied, c.client.RPush(ctx, c.ledger(), row).Err()
	case EffectFirst:
		if err := c.client.RPush(ctx, c.ledger(), row).Err(); err != nil {
			return model.ResultInFlight, err
		}
		return model.ResultApplied, c.Complete(ctx, m.Consumer, m.ID, time.Now())
	case DeletesByKey: // a failed delivery deletes the claim, which may be another worker's by now
		if err := c.client.RPush(ctx, c.ledger(), row).Err(); err != nil {
			_ = c.client.Del(context.WithoutCancel(ctx), keys[0])
			return model.ResultInFlight, err
		}
		return model.ResultApplied, c.Complete(ctx, m.Consumer, m.ID, time.Now())
	}
	answer, err := effectScript.Run(ctx, c.client, keys, claim.Token, c.Window.Milliseconds(), row).Text()
	switch {
	case err != nil:
		return model.ResultInFlight, err
	case answer == "fenced":
		return model.ResultInFlight, nil
	}
	return model.ResultApplied, nil
}

func ledgerRow(m model.Message) string {
	return fmt.Sprintf("%d %d %d %s%s%s", len(m.Consumer), len(m.ID), m.Effect.Amount, m.Consumer, m.ID, m.Effect.ID)
}

// RedisLedger lists the effects of a namespace.
func RedisLedger(ctx context.Context, url, namespace string) ([]model.Applied, error) {
	options, err := goredis.ParseURL(url)
	if err != nil {
		return nil, err
	}
	client := goredis.NewClient(options)
	defer client.Close()
	rows, err := client.LRange(ctx, namespace+":ledger", 0, -1).Result()
	all := make([]model.Applied, 0, len(rows))
	for _, row := range rows {
		var consumer, id int
		var a model.Applied
		parts := strings.SplitN(row, " ", 4)
		if _, err := fmt.Sscan(strings.Join(parts[:3], " "), &consumer, &id, &a.Effect.Amount); err != nil {
			return nil, err
		}
		text := parts[3]
		a.Consumer, a.MessageID, a.Effect.ID = text[:consumer], text[consumer:consumer+id], text[consumer+id:]
		a.Effect.Account = "account"
		all = append(all, a)
	}
	return all, err
}
