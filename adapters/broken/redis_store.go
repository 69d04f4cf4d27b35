package broken

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a [Redis]. KeysJoined and ReleasesByKey are two of them, too.
const (
	DriverRetries Flaw = "driver-retries"  // go-redis repeats a command whose reply was lost, as it does by default
	LockDeletes   Flaw = "released-by-key" // a completion deletes the record
	PruneByScore  Flaw = "prune-by-score"  // the index for Prune is sorted by claim time
	TokenRestarts Flaw = "token-restarts"  // the token is the number of attempts, which starts again after a prune
	TokenOfHandle Flaw = "token-of-handle" // each worker counts its own tokens, so that two claims can have the same
	WholeSeconds  Flaw = "whole-seconds"   // the lease is truncated to seconds
	OneCell       Flaw = "one-cell"        // Begin reports every existing record as DONE
	SetThenExpire Flaw = "set-then-expire" // one command claims, and another one sets the end of the lease
	IndexedAfter  Flaw = "indexed-after"   // DONE and its entry in the index are a pipeline instead of a transaction
	indexedLast   Flaw = "indexed-last"    // the same, after a counter for statistics
)

// Redis is a store on Redis with one hash for each message and one script for each call. It is safe for concurrent use.
type Redis struct {
	flaw      Flaw
	client    *goredis.Client
	namespace string

	mu     sync.Mutex
	claims map[string]int // of this handle, by row
}

// RedisContract describes [Redis]. Its scripts compute with microseconds, because numbers in Lua are doubles.
func RedisContract() model.Contract { return model.Contract{Precision: time.Microsecond} }

// OpenRedis opens a handle that connects to addr.
func OpenRedis(url string, flaw Flaw, namespace, addr string) (*Redis, error) {
	options, err := goredis.ParseURL(url)
	if err != nil {
		return nil, err
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return nil, err
	}
	options.Addr, options.MaxRetries = addr, -1
	if flaw == DriverRetries {
		options.MaxRetries = 0 // go-redis takes 0 for its default, 3
	}
	return &Redis{flaw: flaw, client: goredis.NewClient(options), namespace: namespace, claims: map[string]int{}}, nil
}

// Close closes the connections.
func (r *Redis) Close() error { return r.client.Close() }

func (r *Redis) row(consumer, id string) string {
	return r.namespace + ":row:" + joinedKey(r.flaw, consumer, id)
}

// index is the sorted set of DONE records, for Prune.
func (r *Redis) index() string { return r.namespace + ":done" }

// parseRecord reads the answer of a script: a flag and the fields of a record.
func parseRecord(answer any) (r model.Record, flag bool) {
	fields := answer.([]any)
	text := func(i int) string { return fmt.Sprint(fields[i]) }
	instant := func(i int) time.Time {
		us, _ := strconv.ParseInt(text(i), 10, 64)
		if us == 0 {
			return time.Time{}
		}
		return time.UnixMicro(us)
	}
	r.State, r.Token = model.State(text(1)), text(3)
	r.Attempts, _ = strconv.Atoi(text(2))
	r.LeaseUntil, r.UpdatedAt = instant(4), instant(5)
	return r, text(0) == "1"
}

var beginScript = goredis.NewScript(`
local function answer(claimed) local r = redis.call('HMGET', KEYS[1], 'state', 'attempts', 'token', 'until', 'updated')
	return {claimed, r[1], r[2], r[3], r[4], r[5]} end
local now, till = tonumber(ARGV[1]), tonumber(ARGV[1]) + tonumber(ARGV[2])
local r = redis.call('HMGET', KEYS[1], 'state', 'until', 'attempts')
if r[1] == 'DONE' or r[1] == 'PROCESSING' and now < tonumber(r[2]) then return answer(0) end
local attempts = r[1] and r[3] + 1 or 1
local token = ARGV[3] == 'attempts' and attempts or ARGV[3] ~= '' and ARGV[3] or redis.call('INCR', KEYS[2] .. ':token')
redis.call('HSET', KEYS[1], 'state', 'PROCESSING', 'attempts', attempts, 'token', token,
	'claimed', ARGV[1], 'until', string.format('%.0f', till), 'updated', ARGV[1])
return answer(1)`)

// completeScript completes by key if the token is empty.
var completeScript = goredis.NewScript(`
local r = redis.call('HMGET', KEYS[1], 'state', 'token', 'claimed')
if not r[1] then return 'not-found' end
if ARGV[2] ~= '' and ARGV[2] ~= r[2] then return 'fenced' end
if r[1] == 'DONE' then return 'ok' end
if ARGV[3] == 'delete' then redis.call('DEL', KEYS[1]) return 'ok' end
redis.call('HSET', KEYS[1], 'state', 'DONE', 'until', 0, 'updated', ARGV[1])
if ARGV[3] == 'later' then return 'ok' end
redis.call('ZADD', KEYS[2], ARGV[3] == 'claimed' and r[3] or ARGV[1], KEYS[1])
return 'ok'`)

var indexScript = goredis.NewScript(`
local r = redis.call('HMGET', KEYS[1], 'state', 'updated')
if r[1] == 'DONE' then redis.call('ZADD', KEYS[2], r[2], KEYS[1]) end
return 'ok'`)

var pruneScript = goredis.NewScript(`
local old = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', '(' .. ARGV[1])
for _, row in ipairs(old) do redis.call('DEL', row) redis.call('ZREM', KEYS[1], row) end
return #old`)

// releaseScript releases by key if the token is empty.
var releaseScript = goredis.NewScript(`
local r = redis.call('HMGET', KEYS[1], 'state', 'token')
if not r[1] then return 'not-found' end
if r[1] ~= 'PROCESSING' or ARGV[1] ~= '' and ARGV[1] ~= r[2] then return 'fenced' end
redis.call('HSET', KEYS[1], 'until', ARGV[2], 'updated', ARGV[3], 'reason', ARGV[4])
return 'ok'`)

// scriptError turns the answer of a script into an error.
func scriptError(answer string, err error) error {
	switch {
	case err != nil:
		return err
	case answer == "fenced":
		return model.ErrFenced
	case answer == "not-found":
		return model.ErrNotFound
	}
	return nil
}

// Begin claims a message.
func (r *Redis) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if r.flaw == TwoSteps || r.flaw == GetThenSet {
		return r.beginInTwoSteps(ctx, consumer, id, now, lease)
	}
	token, sent := "", lease
	switch r.flaw {
	case TokenRestarts:
		token = "attempts"
	case TokenOfHandle:
		token = r.nextOwnToken(r.row(consumer, id))
	case WholeSeconds:
		sent = lease.Truncate(time.Second)
	case SetThenExpire:
		sent = noExpiry
	}
	answer, err := beginScript.Run(ctx, r.client, []string{r.row(consumer, id), r.index()}, now.UnixMicro(), sent.Microseconds(), token).Result()
	if err != nil {
		return model.Record{}, false, err
	}
	record, claimed := parseRecord(answer)
	switch {
	case claimed && r.flaw == SetThenExpire:
		record.LeaseUntil = now.Add(lease)
		err = r.client.HSet(ctx, r.row(consumer, id), "until", record.LeaseUntil.UnixMicro()).Err()
	case !claimed && r.flaw == OneCell:
		record.State = model.Done
	}
	return record, claimed && err == nil, err
}

func (r *Redis) nextOwnToken(row string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.claims[row]++
	return strconv.Itoa(r.claims[row])
}

const noExpiry = 100 * 365 * 24 * time.Hour

// Complete completes by key.
func (r *Redis) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	return r.complete(ctx, consumer, id, now, "")
}

// CompleteClaim completes by claim.
func (r *Redis) CompleteClaim(ctx context.Context, consumer, id string, claim model.Record, now time.Time) error {
	if claim.Token == "" {
		return model.ErrFenced
	}
	return r.complete(ctx, consumer, id, now, claim.Token)
}

func (r *Redis) complete(ctx context.Context, consumer, id string, now time.Time, token string) error {
	variant, keys := "", []string{r.row(consumer, id), r.index()}
	switch r.flaw {
	case oneByOne, execAgain:
		return r.completeOneByOne(ctx, keys[0], keys[1], now, token)
	case IndexedAfter, indexedLast:
		var done *goredis.Cmd
		_, err := r.client.Pipelined(ctx, func(p goredis.Pipeliner) error {
			if r.flaw == indexedLast {
				p.Incr(ctx, r.namespace+":completions")
			}
			done = completeScript.Eval(ctx, p, keys, now.UnixMicro(), token, "later")
			return indexScript.Eval(ctx, p, keys).Err()
		})
		if err != nil {
			return err
		}
		return scriptError(done.Text())
	case LockDeletes:
		variant = "delete"
	case PruneByScore:
		variant = "claimed"
	}
	return scriptError(completeScript.Run(ctx, r.client, keys, now.UnixMicro(), token, variant).Text())
}

// Release ends a claim early. With ReleasesByKey, a stale owner releases the claim of its successor.
func (r *Redis) Release(ctx context.Context, consumer, id string, claim model.Record, now, visibleAt time.Time, reason string) error {
	token := claim.Token
	switch {
	case r.flaw == ReleasesByKey:
		token = ""
	case token == "":
		return model.ErrFenced
	}
	return scriptError(releaseScript.Run(ctx, r.client, []string{r.row(consumer, id)}, token, visibleAt.UnixMicro(), now.UnixMicro(), reason).Text())
}

// Prune removes old DONE records.
func (r *Redis) Prune(ctx context.Context, before time.Time) (int, error) {
	return pruneScript.Run(ctx, r.client, []string{r.index()}, before.UnixMicro()).Int()
}
