package broken

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/model"
)

// RedisTTL is the most common store on Redis: SET NX with a TTL, which a completion prolongs. It is safe for concurrent use.
// Its flaws are those of [MemoryTTL].
type RedisTTL struct {
	*Redis
	// Window is how long a DONE record lives.
	Window time.Duration
}

// OpenRedisTTL opens a handle that connects to addr.
func OpenRedisTTL(url string, flaw Flaw, namespace, addr string, window time.Duration) (*RedisTTL, error) {
	r, err := OpenRedis(url, flaw, namespace, addr)
	return &RedisTTL{r, window}, err
}

// Begin claims a message with SET NX. The handle makes the token.
func (r *RedisTTL) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	key, token := r.row(consumer, id), fmt.Sprintf("%p-%d", r, time.Now().UnixNano())
	args := goredis.SetArgs{Mode: "NX", TTL: lease}
	switch r.flaw {
	case SecondsForMillis:
		args.TTL = time.Duration(lease.Milliseconds()) * time.Second
	case OneTTL:
		args.TTL = r.Window
	case CallersNow:
		args.TTL, args.ExpireAt = 0, now.Add(lease)
	}
	for {
		err := r.client.SetArgs(ctx, key, "PROCESSING "+token, args).Err()
		if err == nil {
			return model.Record{State: model.Processing, Attempts: 1, Token: token}, true, nil
		}
		if !errors.Is(err, goredis.Nil) {
			return model.Record{}, false, err
		}
		text, err := r.client.Get(ctx, key).Result()
		if !errors.Is(err, goredis.Nil) {
			state, token, _ := strings.Cut(text, " ")
			return model.Record{State: model.State(state), Attempts: 1, Token: token}, false, err
		}
		// The record expired between SET and GET. Neither has changed anything, so try again.
	}
}

var ttlScript = goredis.NewScript(`
local now = redis.call('GET', KEYS[1])
if not now then return 'not-found' end
local state, token = now:match('^(%u+) (.*)$')
if ARGV[2] ~= '' and ARGV[2] ~= token then return 'fenced' end
if ARGV[1] == 'complete' then
	if state == 'DONE' then return 'ok' end
	if ARGV[3] == 'keep' then redis.call('SET', KEYS[1], 'DONE ' .. token, 'KEEPTTL') return 'ok' end
	redis.call('SET', KEYS[1], 'DONE ' .. token, 'PX', ARGV[3])
elseif state == 'DONE' then return 'fenced'
elseif ARGV[1] == 'extend' then redis.call('PEXPIRE', KEYS[1], ARGV[3])
else redis.call('PEXPIREAT', KEYS[1], ARGV[3]) end
return 'ok'`)

func (r *RedisTTL) run(ctx context.Context, verb, consumer, id, token string, value any) error {
	answer, err := ttlScript.Run(ctx, r.client, []string{r.row(consumer, id)}, verb, token, value).Text()
	return scriptError(answer, err)
}

// token returns the token that a claim's record must have. The script accepts every record for an empty one.
func (r *RedisTTL) token(claim model.Record) string {
	switch {
	case r.flaw == DeletesByKey:
		return ""
	case claim.Token == "":
		return "none"
	}
	return claim.Token
}

// doneTTL returns the TTL of a DONE record, in milliseconds.
func (r *RedisTTL) doneTTL() any {
	if r.flaw == TTLKept {
		return "keep"
	}
	return r.Window.Milliseconds()
}

// Complete completes by key.
func (r *RedisTTL) Complete(ctx context.Context, consumer, id string, _ time.Time) error {
	return r.run(ctx, "complete", consumer, id, "", r.doneTTL())
}

// CompleteClaim completes by claim.
func (r *RedisTTL) CompleteClaim(ctx context.Context, consumer, id string, claim model.Record, _ time.Time) error {
	return r.run(ctx, "complete", consumer, id, r.token(claim), r.doneTTL())
}

// Release ends a claim early: its record expires at visibleAt.
func (r *RedisTTL) Release(ctx context.Context, consumer, id string, claim model.Record, _, visibleAt time.Time, _ string) error {
	return r.run(ctx, "release", consumer, id, r.token(claim), visibleAt.UnixMilli())
}

// Extend restarts the lease.
func (r *RedisTTL) Extend(ctx context.Context, consumer, id string, claim model.Record, _ time.Time, lease time.Duration) (model.Record, error) {
	if r.flaw == ExtendsShorter {
		lease = 20 * time.Millisecond
	}
	if err := r.run(ctx, "extend", consumer, id, r.token(claim), lease.Milliseconds()); err != nil {
		return model.Record{}, err
	}
	return model.Record{State: model.Processing, Attempts: 1, Token: claim.Token}, nil
}

// Prune removes nothing, because the records expire by themselves.
func (r *RedisTTL) Prune(context.Context, time.Time) (int, error) { return 0, nil }
